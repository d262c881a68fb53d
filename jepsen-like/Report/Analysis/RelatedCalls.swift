import HistoryCheckers

/// Selects the calls that give context to a violation. The calls that the violation refers to are always included.
enum RelatedCalls {
    /// Selects the calls on the same key shortly before and after each named call, plus earlier calls with an unknown
    /// outcome. Those can take effect at any later time, so they often explain an anomaly.
    /// - Returns: The indices of the calls, sorted.
    static func calls(
        around named: [Int], in calls: [Call], before: Int = 4, after: Int = 3, pendingMax: Int = 6
    ) -> [Int] {
        guard let last = named.last else { return [] }
        var keys = Set(named.map { calls[$0].key })
        // A call without a key, such as a list, has nothing in common with the other calls without one.
        if keys.count > 1 { keys.remove(nil) }
        let related = calls.indices.filter { keys.contains(calls[$0].key) }
        var chosen = Set(named)
        for call in named {
            let position = related.partitioningIndex { $0 >= call }
            chosen.formUnion(related[max(0, position - before)..<min(related.count, position + after + 1)])
        }
        chosen.formUnion(related.filter { $0 < last && calls[$0].outcome == .unknown }.suffix(pendingMax))
        return chosen.sorted()
    }
}

extension [Int] {
    /// Finds by binary search the first index at which `belongs` is true. It must be false before that index and true
    /// from there on.
    func partitioningIndex(where belongs: (Int) -> Bool) -> Int {
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if belongs(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
