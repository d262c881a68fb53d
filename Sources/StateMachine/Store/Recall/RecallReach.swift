/// The namespaces whose memories a recall reads. Successors, later facts and neighbours are in the namespace of their
/// hit, so they add none.
///
/// A recall needs a commit only if the open transaction wrote within its reach, or if the word counts of that
/// transaction's texts are not in memory. Its response names the last acknowledged index, but its watch position is
/// that of the snapshot, so a watch misses nothing. `RecallHistoryRun` compares recalls with those of a store that
/// commits every entry.
public struct RecallReach: Sendable {
    let ranges: [NamespaceRange]

    /// Returns nil if the recall may read any namespace.
    /// - Parameter readable: the namespaces to which the caller's key is restricted. They all count, because the weights
    ///   of words come from them.
    public init?(_ query: RecallQuery, readable: NamespaceSet?) {
        guard query.ranking != .compat, query.namespace != nil || readable != nil else { return nil }
        var ranges = (RowFilter.ranges(of: query) ?? []) + (readable?.ranges ?? [])
        if let namespace = query.namespace {
            guard let last = namespace.utf8.last, last != UInt8(ascii: "/") else { return nil }
            // An empty result counts the memories below the namespace.
            if query.reach == .ancestors { ranges.append(NamespaceRange(root: namespace, isSubtree: true)) }
        }
        self.ranges = ranges
    }
}
