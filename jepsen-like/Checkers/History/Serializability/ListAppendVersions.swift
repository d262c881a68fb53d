import JSON

/// Infers the version order of each list and reports the anomalies that need no dependency graph.
///
/// A list only grows, so every read of a key is a prefix of the longest read. Appends that no read observed come after
/// all observed ones. No order is guessed for a key whose reads contradict each other.
struct ListAppendVersions {
    struct Key {
        /// The version order, as indexes into `history.appends`; -1 for a value that was never appended.
        var order: [Int32] = []
        /// The read that defines the order, and the last-invoked read that agrees with it. Both are indexes into
        /// `history.reads`, or -1 if there is none.
        var longestRead: Int32 = -1
        var lastRead: Int32 = -1
        /// The committed appends that no read observed.
        var unseen: [Int32] = []
        var isUsable = true
    }
    private(set) var history: ListAppendHistory
    private(set) var keys: [Key]
    /// For each transaction, whether it is known to have committed, because it was acknowledged or observed.
    private(set) var isCommitted: [Bool]
    /// The number of acknowledged appends that no read observed.
    private(set) var unseenCount = 0

    init(_ history: ListAppendHistory, _ result: inout CheckResult) {
        self.history = history
        keys = Array(repeating: Key(), count: history.keys.count)
        isCommitted = history.transactions.map { $0.outcome == .ok }
        for number in history.contradictory {
            let read = history.reads[number]
            result.addViolation(
                "internal: \(describe(read)) contradicts earlier operations of its own transaction\n    \(call(read))",
                events: events(read.transaction))
        }
        findLongestReads()
        for key in keys.indices where keys[key].longestRead >= 0 { order(key, &result) }
        for number in history.reads.indices { compare(number, &result) }
        findUnseen(&result)
    }

    // MARK: orders

    private mutating func findLongestReads() {
        for (number, read) in history.reads.enumerated() {
            let key = Int(read.key)
            let longest = keys[key].longestRead
            if longest < 0 || history.reads[Int(longest)].list.count < read.list.count {
                keys[key].longestRead = Int32(number)
            }
        }
    }

    private mutating func order(_ key: Int, _ result: inout CheckResult) {
        let read = history.reads[Int(keys[key].longestRead)]
        var order: [Int32] = []
        order.reserveCapacity(read.list.count)
        for (index, value) in read.list.enumerated() {
            let number = history.append(of: value, to: Int32(key))
            _ = isImpossible(value, number, in: read, &result)
            guard let number else {
                order.append(-1)
                continue
            }
            let append = history.appends[number]
            if append.version >= 0 {
                reportDuplicate(value, in: read, &result)
                keys[key].isUsable = false
            }
            if history.transactions[Int(append.transaction)].outcome == .unknown {
                isCommitted[Int(append.transaction)] = true
            }
            history.appends[number].version = Int32(index)
            order.append(Int32(number))
        }
        keys[key].order = order
        if keys[key].isUsable { checkContiguity(key, &result) }
    }

    private func reportDuplicate(
        _ value: JSONValue, in read: ListAppendHistory.Read, _ result: inout CheckResult
    ) {
        result.addViolation(
            "duplicate: \(describe(read)) has \(value.text) twice, which was appended once\n    \(call(read))",
            events: events(read.transaction))
    }

    /// Reports a value that was never appended (a phantom) or whose transaction failed (G1a).
    private func isImpossible(
        _ value: JSONValue, _ number: Int?, in read: ListAppendHistory.Read, _ result: inout CheckResult
    ) -> Bool {
        guard let number else {
            result.addViolation(
                "phantom: \(describe(read)) has \(value.text), which was never appended\n    \(call(read))",
                events: events(read.transaction))
            return true
        }
        let append = history.appends[number]
        guard history.transactions[Int(append.transaction)].outcome == .fail else { return false }
        result.addViolation(
            "G1a, aborted read: \(describe(read)) has \(value.text), whose transaction failed\n    \(call(read))"
                + "\n    \(call(append))",
            events: events(read.transaction) + events(append.transaction))
        return true
    }

    /// Checks that the appends of one transaction to one key are contiguous and in order.
    private func checkContiguity(_ key: Int, _ result: inout CheckResult) {
        var before: ListAppendHistory.Append?
        for number in keys[key].order {
            guard number >= 0 else {
                before = nil
                continue
            }
            let append = history.appends[Int(number)]
            defer { before = append }
            let follows =
                before.map { $0.transaction == append.transaction && $0.ordinal + 1 == append.ordinal } ?? false
            if follows || append.ordinal == 0 && before?.isLast != false { continue }
            let culprit = append.ordinal > 0 ? append : before ?? append
            result.addViolation(
                """
                G0, dirty write: the appends of one transaction to key \(history.keys[key].text) are not contiguous at \
                \(history.value(of: append).text)\n    \(call(culprit))
                """,
                events: events(culprit.transaction))
        }
    }

    // MARK: reads

    /// Returns the first index at which `list` differs from `longest`, or nil if it is a prefix.
    private func firstDifference(_ list: [JSONValue], _ longest: [JSONValue]) -> Int? {
        for index in list.indices {
            // Fast path: almost all elements are integers, and this loop dominates the running time.
            if case (.integer(let left), .integer(let right)) = (list[index], longest[index]) {
                if left != right { return index }
            } else if list[index] != longest[index] {
                return index
            }
        }
        return nil
    }

    private mutating func compare(_ number: Int, _ result: inout CheckResult) {
        let read = history.reads[number]
        let longest = history.reads[Int(keys[Int(read.key)].longestRead)]
        if let index = firstDifference(read.list, longest.list) {
            let value = read.list[index]
            if read.list[..<index].contains(value) {
                reportDuplicate(value, in: read, &result)
            } else if !isImpossible(value, history.append(of: value, to: read.key), in: read, &result) {
                result.addViolation(
                    """
                    incompatible order: \(describe(read)) is not a prefix of another read; they diverge at \
                    \(value.text)\n    \(call(read))\n    \(call(longest))
                    """,
                    events: events(read.transaction) + events(longest.transaction))
            }
            // A read that contradicts the version order must not produce dependency edges.
            history.discardRead(number)
            return
        }
        // Reads are in invocation order, so this is the latest one so far.
        keys[Int(read.key)].lastRead = Int32(number)
        guard read.externalCount > 0 else { return }
        let last = keys[Int(read.key)].order[Int(read.externalCount) - 1]
        guard last >= 0, !history.appends[Int(last)].isLast else { return }
        let append = history.appends[Int(last)]
        guard append.transaction != read.transaction else { return }
        result.addViolation(
            "G1b, intermediate read: \(describe(read)) ends with \(history.value(of: append).text), after which the same "
                + "transaction appended more\n    \(call(read))\n    \(call(append))",
            events: events(read.transaction) + events(append.transaction))
    }

    private mutating func findUnseen(_ result: inout CheckResult) {
        for (number, append) in history.appends.enumerated()
        where append.version < 0 && isCommitted[Int(append.transaction)] {
            keys[Int(append.key)].unseen.append(Int32(number))
            let writer = history.transactions[Int(append.transaction)]
            if writer.outcome == .ok { unseenCount += 1 }
            let last = keys[Int(append.key)].lastRead
            guard last >= 0, history.transactions[Int(history.reads[Int(last)].transaction)].invoked > writer.completed
            else { continue }
            let read = history.reads[Int(last)]
            result.addViolation(
                "lost append: \(history.value(of: append).text) was appended to key "
                    + "\(history.keys[Int(append.key)].text) and acknowledged, but a later read does not have it"
                    + "\n    \(call(append))\n    \(call(read))",
                events: events(append.transaction) + events(read.transaction))
        }
    }

    // MARK: explanations

    private func describe(_ read: ListAppendHistory.Read) -> String {
        "a read of key \(history.keys[Int(read.key)].text)"
    }
    private func call(_ read: ListAppendHistory.Read) -> String { history.calls[Int(read.transaction)].description }
    private func call(_ append: ListAppendHistory.Append) -> String {
        history.calls[Int(append.transaction)].description
    }
    private func events(_ transaction: Int32) -> [Int] {
        history.calls[Int(transaction)].eventPositions
    }
}
