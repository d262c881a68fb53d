/// Checks the linearizability of append-only lists in linear time, using only the clients' observations.
///
/// Elements are unique and a list only grows, so every observation of a list must be a prefix of one order. That order
/// is derived from the longest read and the positions returned by appends. A history is linearizable exactly when the
/// order agrees with real time, where an append's level is its position and a read's level is the length it saw. The
/// check also finds Elle's incompatible-order, phantom, duplicate and aborted-read anomalies.
///
/// It does not use the log indexes that nodes report.
public enum ListChecker {
    public static func check(_ history: History) -> CheckerReport { check(history.operations) }

    public static func check(_ operations: [Operation]) -> CheckerReport {
        var result = CheckerReport()
        var keys: [UInt32: [Int]] = [:]
        for (number, operation) in operations.enumerated() {
            let isSeen = operation.action == .append || operation.action == .read && operation.end == .ok
            if isSeen, operation.end != .ok || operation.status == .done || operation.action == .append {
                keys[operation.key, default: []].append(number)
            }
        }
        for key in keys.keys.sorted() { check(key, keys[key] ?? [], operations, &result) }
        return result
    }

    private static func check(_ key: UInt32, _ numbers: [Int], _ operations: [Operation], _ result: inout CheckerReport)
    {
        var appends: [UInt32: Int] = [:]
        for number in numbers where operations[number].action == .append {
            let operation = operations[number]
            if let other = appends.updateValue(number, forKey: operation.value) {
                result.addViolation("list \(key): the history appends \(operation.value) twice: \(operations[other])")
            }
        }
        guard let order = versionOrder(key, numbers, operations, &result) else { return }
        var items: [RealTimeSweep.Item] = []
        for (position, value) in order.enumerated() {
            // A position that no client observed belongs to an append with an unknown result.
            guard let value else { continue }
            guard let number = appends[value], isPossible(operations[number]) else {
                let why = appends[value].map { operations[$0].description } ?? "nobody appended it"
                result.addViolation("list \(key): \(value) stands at place \(position + 1), but \(why)")
                continue
            }
            items.append(RealTimeSweep.Item(level: UInt64(position + 1), isChange: true, operation: number))
        }
        for number in numbers where operations[number].action == .read && operations[number].isOrdered {
            let level = UInt64(operations[number].list.count)
            items.append(RealTimeSweep.Item(level: level, isChange: false, operation: number))
        }
        RealTimeSweep.check(items, of: operations) { item, earlier in
            result.addViolation(
                "list \(key): \(operations[item.operation]) belongs at length \(item.level), yet before it began "
                    + "\(operations[earlier.operation]) had ended at length \(earlier.level)")
        }
        checkGaps(key, order, items, numbers.filter { operations[$0].action == .append }, operations, &result)
        checkStaleReads(key, numbers, appends, operations, &result)
    }

    /// Checks that each unobserved position can be filled by an open append that began before any operation at or above
    /// that position completed. Later positions have later deadlines, so it is enough to try the open appends in
    /// invocation order.
    private static func checkGaps(
        _ key: UInt32, _ order: [UInt32?], _ items: [RealTimeSweep.Item], _ appends: [Int],
        _ operations: [Operation], _ result: inout CheckerReport
    ) {
        let gaps = order.indices.filter { order[$0] == nil }
        guard !gaps.isEmpty else { return }
        let seen = Set(order.compactMap { $0 })
        let open = appends.filter { operations[$0].end == .open && !seen.contains(operations[$0].value) }
        var deadlines = [UInt32](repeating: .max, count: order.count + 1)
        for item in items {
            let level = Int(item.level)
            deadlines[level] = min(deadlines[level], operations[item.operation].completedOrder)
        }
        for level in stride(from: order.count - 1, through: 0, by: -1) {
            deadlines[level] = min(deadlines[level], deadlines[level + 1])
        }
        for (number, gap) in gaps.enumerated() {
            if number < open.count, operations[open[number]].invokedOrder < deadlines[gap + 1] { continue }
            result.addViolation(
                "list \(key): nothing can stand at place \(gap + 1): \(gaps.count) places below the last known one, "
                    + "\(order.count), were not seen, and of the appends without an answer \(open.count) are left")
            return
        }
    }

    /// Checks that no stale read saw an element whose append began after the read completed.
    private static func checkStaleReads(
        _ key: UInt32, _ numbers: [Int], _ appends: [UInt32: Int], _ operations: [Operation],
        _ result: inout CheckerReport
    ) {
        for number in numbers where operations[number].isStaleRead {
            let read = operations[number]
            for value in read.list {
                guard let append = appends[value], operations[append].invokedOrder > read.completedOrder
                else { continue }
                result.addViolation("list \(key): \(read) saw \(value) before \(operations[append])")
            }
        }
    }

    private static func isPossible(_ append: Operation) -> Bool {
        append.end == .open || append.end == .ok && append.status == .done
    }

    /// Returns the element at each position, with nil for unobserved positions. Returns nil if the observations
    /// contradict each other.
    private static func versionOrder(
        _ key: UInt32, _ numbers: [Int], _ operations: [Operation], _ result: inout CheckerReport
    ) -> [UInt32?]? {
        var longest: Int?
        for number in numbers where operations[number].action == .read {
            if operations[number].list.count > (longest.map { operations[$0].list.count } ?? 0) { longest = number }
        }
        var order: [UInt32?] = longest.map { operations[$0].list } ?? []
        var isConsistent = true
        if let longest, Set(operations[longest].list).count != operations[longest].list.count {
            result.addViolation("list \(key): \(operations[longest]) has an element twice: \(operations[longest].list)")
            isConsistent = false
        }
        for number in numbers where operations[number].action == .read && number != longest {
            let list = operations[number].list
            guard !list.isEmpty, let longest, !operations[longest].list.starts(with: list) else { continue }
            result.addViolation(
                "list \(key): incompatible orders: \(operations[number]) is no prefix of \(operations[longest]): "
                    + "\(list) and \(operations[longest].list)")
            isConsistent = false
        }
        var positions: [UInt32: Int] = [:]
        if let longest {
            for (position, value) in operations[longest].list.enumerated() { positions[value] = position + 1 }
        }
        for number in numbers {
            let append = operations[number]
            guard append.action == .append, append.end == .ok, append.status == .done else { continue }
            let position = Int(append.result)
            // A position beyond the longest read is plausible only up to the number of operations on this key.
            guard position > 0, position <= numbers.count else {
                result.addViolation("list \(key): \(append) was given an impossible place")
                isConsistent = false
                continue
            }
            if let seen = positions[append.value], seen != position {
                result.addViolation("list \(key): \(append), yet it was seen at place \(seen)")
                isConsistent = false
                continue
            }
            while order.count < position { order.append(nil) }
            if let existing = order[position - 1], existing != append.value {
                result.addViolation("list \(key): \(append), yet \(existing) was seen at that place")
                isConsistent = false
            }
            order[position - 1] = append.value
        }
        return isConsistent ? order : nil
    }
}
