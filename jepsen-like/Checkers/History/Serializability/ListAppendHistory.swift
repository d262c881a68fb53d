import JSON

/// The transactions of a list-append workload, split into their appends and reads.
///
/// The input of `txn` is an array of `["append", key, value]` and `["r", key, null]`. The output is the same array with
/// the lists in place of the nulls. Other harnesses also write a read as `["r", key]`.
///
/// Keys are interned as small integers. This type only collects malformed and internally inconsistent transactions; it
/// reports nothing.
struct ListAppendHistory {
    /// The frequently used fields of a call, copied because `Call` is large.
    struct Transaction {
        var process: Int
        var invoked: Int
        var completed: Int
        var outcome: Call.Outcome
    }
    struct Append {
        /// The index of the transaction in `calls`.
        var transaction: Int32
        var key: Int32
        /// The index of the append among the micro-operations of its transaction.
        var position: Int32
        /// The number of earlier appends to the same key in its transaction.
        var ordinal: Int32
        /// Whether this is its transaction's last append to the key.
        var isLast = true
        /// The index in the key's version order; -1 if no read observed the append.
        var version: Int32 = -1
    }
    struct Read {
        var transaction: Int32
        var key: Int32
        /// The index of the read among the micro-operations of its transaction.
        var position: Int32
        /// The length of the list before the transaction's own appends. It is -1 if the transaction read the key
        /// earlier or the read is inconsistent.
        var externalCount: Int32
        var list: [JSONValue]
    }
    private struct Element: Hashable {
        var key: Int32
        var value: JSONValue
    }

    let calls: [Call]
    let transactions: [Transaction]
    /// The interned keys, indexed by number.
    private(set) var keys: [JSONValue] = []
    private(set) var reads: [Read] = []
    var appends: [Append] = []
    /// The indexes of the calls that are not well-formed list-append transactions.
    private(set) var unreadable: [Int] = []
    /// The first two transactions that append the same value to the same key.
    private(set) var repeated: (first: Int, second: Int)?
    /// The indexes in `reads` of the reads that contradict earlier operations of their own transaction.
    private(set) var contradictory: [Int] = []

    private var keyNumbers: [JSONValue: Int32] = [:]
    private var appendNumbers: [Element: Int32] = [:]

    init(_ calls: [Call]) {
        self.calls = calls
        transactions = calls.indices.map { number in
            Transaction(
                process: calls[number].process, invoked: calls[number].invoked, completed: calls[number].completed,
                outcome: calls[number].outcome)
        }
        appends.reserveCapacity(calls.count)
        reads.reserveCapacity(calls.count)
        appendNumbers.reserveCapacity(calls.count)
        for number in calls.indices where !add(number) { unreadable.append(number) }
    }

    func append(of value: JSONValue, to key: Int32) -> Int? {
        appendNumbers[Element(key: key, value: value)].map(Int.init)
    }
    func value(of append: Append) -> JSONValue {
        calls[Int(append.transaction)].input.arrayValue?[Int(append.position)].arrayValue?[2] ?? .null
    }

    /// Discards a read's evidence about the list before its transaction, so that it produces no dependency edges.
    mutating func discardRead(_ read: Int) { reads[read].externalCount = -1 }

    // MARK: reading

    /// Parses one transaction. Returns false if any part is malformed, but still records its appends, because other
    /// transactions may have observed them.
    private mutating func add(_ number: Int) -> Bool {
        guard calls[number].function == "txn", case .array(let inputs) = calls[number].input else { return false }
        let transaction = Int32(number)
        let isOK = transactions[number].outcome == .ok
        let outputs = isOK ? calls[number].output.arrayValue ?? [] : []
        let hasOutputs = isOK && outputs.count == inputs.count
        var isReadable = hasOutputs == isOK
        let (firstAppend, firstRead) = (appends.count, reads.count)
        for (position, operation) in inputs.enumerated() {
            guard case .array(let parts) = operation, case .string(let name)? = parts.first,
                parts.count == 3 || parts.count == 2 && name == "r"
            else {
                isReadable = false
                continue
            }
            let key = keyNumber(parts[1])
            if name == "append" {
                append(parts[2], key, transaction, position: Int32(position), from: firstAppend)
            } else if name != "r" {
                isReadable = false
            } else if hasOutputs {
                if let list = ListAppendHistory.list(in: outputs[position]) {
                    read(list, key, transaction, position: Int32(position), firstAppend, firstRead)
                } else {
                    isReadable = false
                }
            }
        }
        return isReadable
    }

    /// Returns the list that a read returned. A missing key reads as an empty list.
    private static func list(in operation: JSONValue) -> [JSONValue]? {
        guard case .array(let parts) = operation, parts.count == 3 else { return nil }
        switch parts[2] {
        case .array(let list): return list
        case .null: return []
        default: return nil
        }
    }

    private mutating func keyNumber(_ key: JSONValue) -> Int32 {
        if let number = keyNumbers[key] { return number }
        let number = Int32(keys.count)
        keys.append(key)
        keyNumbers[key] = number
        return number
    }

    private mutating func append(
        _ value: JSONValue, _ key: Int32, _ transaction: Int32, position: Int32, from firstAppend: Int
    ) {
        let number = appends.count
        var ordinal: Int32 = 0
        if let last = appends[firstAppend...].lastIndex(where: { $0.key == key }) {
            appends[last].isLast = false
            ordinal = appends[last].ordinal + 1
        }
        appends.append(Append(transaction: transaction, key: key, position: position, ordinal: ordinal))
        if let first = appendNumbers.updateValue(Int32(number), forKey: Element(key: key, value: value)) {
            repeated = repeated ?? (Int(appends[Int(first)].transaction), Int(transaction))
        }
    }

    /// Records a read and checks it against the earlier reads and appends of its transaction.
    private mutating func read(
        _ list: [JSONValue], _ key: Int32, _ transaction: Int32, position: Int32, _ firstAppend: Int, _ firstRead: Int
    ) {
        let earlier = reads[firstRead...].lastIndex { $0.key == key }
        let since = earlier.map { reads[$0].position } ?? -1
        let own = appends[firstAppend...].filter { $0.key == key && $0.position > since }
        let before = list.count - own.count
        var isConsistent = before >= 0
        if isConsistent {
            for (offset, append) in own.enumerated() where list[before + offset] != value(of: append) {
                isConsistent = false
            }
            if let earlier, !(before == reads[earlier].list.count && list.starts(with: reads[earlier].list)) {
                isConsistent = false
            }
        }
        if !isConsistent { contradictory.append(reads.count) }
        reads.append(
            Read(
                transaction: transaction, key: key, position: position,
                externalCount: earlier == nil && isConsistent ? Int32(before) : -1, list: list))
    }
}
