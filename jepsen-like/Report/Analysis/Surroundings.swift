import HistoryCheckers

/// The calls that one needs to see beside those that a violation names.
///
/// The named calls are always included.
enum Surroundings {
    /// Calls on the same thing shortly before and after each named one, and those before it whose end nobody knows:
    /// these may take effect at any later time, so they are the usual suspects.
    /// - Returns: numbers of calls, ascending.
    static func calls(
        around named: [Int], in calls: [Call], before: Int = 4, after: Int = 3, pendingMax: Int = 6
    ) -> [Int] {
        guard let last = named.last else { return [] }
        let keys = Set(named.map { calls[$0].key })
        let related = calls.indices.filter { keys.contains(calls[$0].key) }
        var chosen = Set(named)
        for call in named {
            let place = related.partitioningIndex { $0 >= call }
            chosen.formUnion(related[max(0, place - before)..<min(related.count, place + after + 1)])
        }
        chosen.formUnion(related.filter { $0 < last && calls[$0].outcome == .unknown }.suffix(pendingMax))
        return chosen.sorted()
    }
}

extension [Int] {
    /// The first place from which on `belongs` holds, in a list where it fails before and holds after.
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
