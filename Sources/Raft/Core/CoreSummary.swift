/// The key fields of a core's state. The simulator compares them after every event, where building a full `CoreStatus`
/// would cost more than handling the event.
public struct CoreSummary: Hashable, Sendable {
    public var role: Role
    public var term: Term
    public var leader: NodeID?
    public var commit: LogIndex
    public var applied: LogIndex
    public var last: LogPosition
    public var base: LogIndex
    public var durableIndex: LogIndex
    public var firstInMemory: LogIndex
    /// The log index of the active configuration.
    public var configurationIndex: LogIndex
}

extension RaftCore {
    /// Returns the summary. It changes nothing, but is `mutating` so that a caller that stores the core in a class does
    /// not copy the whole core.
    public mutating func summary() -> CoreSummary {
        CoreSummary(
            role: role, term: hardState.term, leader: leader, commit: commit, applied: applied, last: log.last,
            base: log.base.index, durableIndex: durableIndex, firstInMemory: log.firstInMemory,
            configurationIndex: history.newestIndex)
    }

    /// Returns `clusterView` at the applied index. It is `mutating` only to avoid a copy, like `summary`.
    public mutating func viewInPlace(incarnation: UInt64) -> ClusterView {
        clusterView(incarnation: incarnation, applied: applied)
    }
}
