/// Changes of one register whose place in the log is unknown, as explanations for values that nothing else explains.
///
/// Such a change may stand at any index above all that had ended when it began. Whether each answer can have one of its
/// own is asked by counting, which can be too lenient but never too strict.
struct UnknownChanges {
    private struct Swap: Hashable {
        var from: Int32
        var to: Int32
    }
    /// For each value, the lower bounds of all changes that lead to it, ascending.
    private var bounds: [Int32: [UInt64]] = [:]
    private var takenCounts: [Int32: Int] = [:]
    /// The lowest bound of the writes of a value, and of its swaps from a value that such changes can bring about.
    private var fromAnywhere: [Int32: UInt64] = [:]
    private var swaps: [Swap: UInt64] = [:]

    /// - Parameter earliest: of a call, the index above which it stands.
    init(_ steps: [RegisterHistory.Step], _ calls: [Call], _ earliest: [Int: UInt64]) {
        let open = steps.filter {
            ($0.isUnknown || calls[$0.call].index == nil) && $0.operation.kind != .read
        }
        for step in open {
            let bound = earliest[step.call] ?? 0
            let operation = step.operation
            bounds[operation.value, default: []].append(bound)
            if operation.kind == .write {
                fromAnywhere[operation.value] = min(fromAnywhere[operation.value] ?? .max, bound)
            } else {
                let swap = Swap(from: operation.expected, to: operation.value)
                swaps[swap] = min(swaps[swap] ?? .max, bound)
            }
        }
        for value in bounds.keys { bounds[value]?.sort() }
        for (swap, bound) in swaps {
            guard let source = bounds[swap.from]?.first else { continue }
            fromAnywhere[swap.to] = min(fromAnywhere[swap.to] ?? .max, max(bound, source))
        }
    }

    /// Uses up one change that leads to `value`.
    /// - Returns: the index above which it can stand at the earliest; nil when there is none left up to `last`.
    mutating func take(_ value: Int32, from old: Int32, upTo last: UInt64) -> UInt64? {
        let direct = swaps[Swap(from: old, to: value)] ?? .max
        let earliest = min(direct, fromAnywhere[value] ?? .max)
        guard earliest < last, let bounds = bounds[value] else { return nil }
        let taken = takenCounts[value] ?? 0
        // The answers come by ascending index, so the bounds can be used up in their order.
        guard taken < bounds.count, bounds[taken] < last else { return nil }
        takenCounts[value] = taken + 1
        return earliest
    }
}
