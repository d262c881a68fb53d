/// The configurations in this node's log, from the last applied one to the newest.
///
/// The newest is active whether or not it is committed (thesis §4.1; bug 25 in Tests/bug-catalogue.md). The
/// earlier ones are needed to roll back when the log is truncated, possibly by several configurations (bugs 29, 31,
/// 32). The list is never empty and must not contain a configuration whose entry has been truncated.
package struct ConfigurationHistory: Hashable, Sendable {
    /// Sorted by index. The first item is the configuration at startup, from the last snapshot, or the last one
    /// applied.
    package private(set) var items: [LoggedConfiguration]
    private var committedOffset = 0

    init(base: LoggedConfiguration) { items = [base] }

    var newest: LoggedConfiguration { items[items.count - 1] }
    var newestIndex: LogIndex { items[items.count - 1].index }
    /// The last configuration at or below the commit index.
    package var committed: LoggedConfiguration { items[committedOffset] }
    /// The number of configurations after the committed one.
    var uncommittedCount: Int { items.count - 1 - committedOffset }

    /// Returns true if `node` is a voter in the committed configuration or any later one.
    func isVoterSinceCommitted(_ node: NodeID) -> Bool {
        for item in items[committedOffset...] where item.configuration.isVoter(node) { return true }
        return false
    }

    mutating func append(_ item: LoggedConfiguration) {
        Invariant.require(
            .configurationIsSound, item.index > newestIndex,
            "configuration at \(item.index) after the one at \(newestIndex)")
        items.append(item)
    }

    /// Removes the configurations at or after `index`. Returns true if the active configuration changed.
    mutating func truncate(from index: LogIndex) -> Bool {
        let before = items.count
        while items.count - 1 > committedOffset && newestIndex >= index { items.removeLast() }
        return items.count < before
    }

    /// Records that the commit index has reached `index`. Returns true if the committed configuration changed.
    mutating func commit(through index: LogIndex) -> Bool {
        let before = committedOffset
        while committedOffset + 1 < items.count && items[committedOffset + 1].index <= index { committedOffset += 1 }
        return committedOffset != before
    }

    /// Drops all applied configurations except the last, because applied entries cannot be truncated.
    mutating func prune(through applied: LogIndex) {
        while committedOffset > 0 && items[1].index <= applied {
            items.removeFirst()
            committedOffset -= 1
        }
    }

    /// Adopts the configuration of a snapshot that covers the log through `position`. Later configurations are kept
    /// only if the log is kept (bugs 29, 30).
    /// - Parameter snapshot: nil if the snapshot covers no configuration entry.
    mutating func install(_ snapshot: LoggedConfiguration?, position: LogIndex, logSurvives: Bool) {
        var base = committed
        var survivors: [LoggedConfiguration] = []
        if logSurvives {
            for item in items {
                if item.index <= position { base = item } else { survivors.append(item) }
            }
        }
        if let snapshot {
            base = snapshot
            survivors.removeAll { $0.index <= snapshot.index }
        }
        items = [base] + survivors
        committedOffset = 0
    }
}
