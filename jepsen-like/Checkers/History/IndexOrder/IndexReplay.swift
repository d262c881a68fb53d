import JSON

/// Replays the operations of one register in log order.
///
/// After a violation, the replay continues from the value that the operation reported, not from the contradicted one.
struct IndexReplay {
    let history: RegisterHistory
    let calls: [Call]
    let title: String
    /// The indexes of all acknowledged writes to all registers, in ascending order.
    let taken: [UInt64]
    var unknown: IndeterminateWrites
    /// The number of responses that only an indeterminate write explains.
    private(set) var explainedCount = 0

    init(history: RegisterHistory, calls: [Call], title: String, taken: [UInt64], unknown: IndeterminateWrites) {
        self.history = history
        self.calls = calls
        self.title = title
        self.taken = taken
        self.unknown = unknown
    }

    mutating func run(_ steps: [RegisterHistory.Step], _ result: inout CheckResult) {
        let ordered = steps.filter { !$0.isUnknown && calls[$0.call].index != nil }
            .map { (index: calls[$0.call].index ?? 0, step: $0) }
            .sorted { left, right in
                // A read observes the write at its own index, so it sorts after that write.
                (left.index, left.step.operation.kind == .read ? 1 : 0, left.step.call)
                    < (right.index, right.step.operation.kind == .read ? 1 : 0, right.step.call)
            }
        var value: Int32 = 0
        var since: UInt64 = 0
        var source: Int?
        for (index, step) in ordered {
            let operation = step.operation
            let found = operation.kind == .swap ? operation.expected : operation.value
            if operation.kind != .write, found != value {
                if canBecome(found, from: value, after: since, upTo: index) {
                    explainedCount += 1
                } else {
                    reportMismatch(step, value, source, &result)
                }
            }
            value = operation.value
            since = index
            source = step.call
        }
    }

    /// Whether indeterminate writes can have changed `old` to `value` in the given range of the log.
    private mutating func canBecome(_ value: Int32, from old: Int32, after first: UInt64, upTo last: UInt64) -> Bool {
        guard let earliest = unknown.take(value, from: old, upTo: last) else { return false }
        // The write needs an unused index. A compare-and-set that observed the value occupies its own index.
        let start = max(first, earliest)
        return last > start && UInt64(takenCount(upTo: last) - takenCount(upTo: start)) < last - start
    }

    private func takenCount(upTo index: UInt64) -> Int {
        var (low, high) = (0, taken.count)
        while low < high {
            let middle = (low + high) / 2
            if taken[middle] <= index { low = middle + 1 } else { high = middle }
        }
        return low
    }

    private func reportMismatch(
        _ step: RegisterHistory.Step, _ value: Int32, _ source: Int?, _ result: inout CheckResult
    ) {
        var text =
            """
            \(title): \(calls[step.call]), but replaying the log up to that index gives \
            \(history.values[Int(value)].text)
            """
        if let source { text += "\n    \(calls[source])" }
        result.addViolation(
            text, events: calls[step.call].eventPositions + (source.map { calls[$0].eventPositions } ?? []))
    }
}
