/// The writes to one register whose log index is unknown, used to explain otherwise impossible values.
///
/// Such a write may have any index above those of the calls that completed before its invocation. Counting decides
/// whether each response can be assigned its own write, which may be too lenient but is never too strict.
struct IndeterminateWrites {
    private struct Swap: Hashable {
        var from: Int32
        var to: Int32
    }
    /// For each value, the lower index bounds of all writes that produce it, in ascending order.
    private var bounds: [Int32: [UInt64]] = [:]
    private var takenCounts: [Int32: Int] = [:]
    /// For each value, the lowest bound among its plain writes and the compare-and-sets that reach it from another
    /// indeterminately written value.
    private var fromAnywhere: [Int32: UInt64] = [:]
    private var swaps: [Swap: UInt64] = [:]

    /// - Parameter earliest: for each call, an exclusive lower bound on its index.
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

    /// Consumes one write that produces `value`.
    /// - Returns: an exclusive lower bound on its index, or nil if no such write remains up to index `last`.
    mutating func take(_ value: Int32, from old: Int32, upTo last: UInt64) -> UInt64? {
        let direct = swaps[Swap(from: old, to: value)] ?? .max
        let earliest = min(direct, fromAnywhere[value] ?? .max)
        guard earliest < last, let bounds = bounds[value] else { return nil }
        let taken = takenCounts[value] ?? 0
        // Responses arrive in index order, so the bounds can be consumed in order.
        guard taken < bounds.count, bounds[taken] < last else { return nil }
        takenCounts[value] = taken + 1
        return earliest
    }
}
