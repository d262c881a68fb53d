import JSON

/// One register, replayed in the order of the log.
///
/// The replay never continues from a value that was refuted.
struct IndexReplay {
    let history: RegisterHistory
    let calls: [Call]
    let title: String
    /// Indexes of all known changes of all registers, ascending.
    let taken: [UInt64]
    var unknown: UnknownChanges
    /// Answers that follow from changes without a known end alone.
    private(set) var explainedCount = 0

    init(history: RegisterHistory, calls: [Call], title: String, taken: [UInt64], unknown: UnknownChanges) {
        self.history = history
        self.calls = calls
        self.title = title
        self.taken = taken
        self.unknown = unknown
    }

    mutating func run(_ steps: [RegisterHistory.Step], _ judgement: inout Judgement) {
        let ordered = steps.filter { !$0.isUnknown && calls[$0.call].index != nil }
            .map { (index: calls[$0.call].index ?? 0, step: $0) }
            .sorted { left, right in
                // A read sees the change at its own index.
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
                    refute(step, value, source, &judgement)
                }
            }
            value = operation.value
            since = index
            source = step.call
        }
    }

    /// Whether changes without a known end can have made one value of another in this part of the log.
    private mutating func canBecome(_ value: Int32, from old: Int32, after first: UInt64, upTo last: UInt64) -> Bool {
        guard let earliest = unknown.take(value, from: old, upTo: last) else { return false }
        // It needs an index that no other change has; that of a swap which found the value is taken by the swap.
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

    private func refute(_ step: RegisterHistory.Step, _ value: Int32, _ source: Int?, _ judgement: inout Judgement) {
        var text = "\(title): \(calls[step.call]), but the log up to there makes it \(history.values[Int(value)].text)"
        if let source { text += "\n    \(calls[source])" }
        judgement.violated(text, events: calls[step.call].places + (source.map { calls[$0].places } ?? []))
    }
}
