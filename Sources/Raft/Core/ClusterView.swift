/// The state of one node as seen by the cross-node invariant checks (`jepsen-like/Checkers/Invariants`). For a crashed
/// node, this is the state on its disk.
public struct ClusterView: Sendable {
    public var nodeID: NodeID
    /// Changes with each restart. The commit index and term may be lower after a restart.
    public var incarnation: UInt64
    public var isRunning: Bool
    public var role: Role
    public var term: Term
    /// The vote in `term`, if it is durable. A vote that is not yet durable has not been sent and may be lost in a
    /// crash.
    public var vote: NodeID?
    public var commit: LogIndex
    public var applied: LogIndex
    /// The digest of the state machine at `applied`, or nil to skip the comparison.
    public var appliedDigest: UInt64?
    public var durableIndex: LogIndex
    public var log: LogTail
    public var configuration: Configuration
    /// The index of the log entry that contains `configuration`.
    public var configurationIndex: LogIndex

    public init(
        nodeID: NodeID, incarnation: UInt64, isRunning: Bool, role: Role, term: Term, vote: NodeID?, commit: LogIndex,
        applied: LogIndex, appliedDigest: UInt64?, durableIndex: LogIndex, log: LogTail, configuration: Configuration,
        configurationIndex: LogIndex = .zero
    ) {
        self.nodeID = nodeID
        self.incarnation = incarnation
        self.isRunning = isRunning
        self.role = role
        self.term = term
        self.vote = vote
        self.commit = commit
        self.applied = applied
        self.appliedDigest = appliedDigest
        self.durableIndex = durableIndex
        self.log = log
        self.configuration = configuration
        self.configurationIndex = configurationIndex
    }
}

extension RaftCore {
    /// Returns a view for `ClusterInvariants`. Release it before the next call to `step`, because it shares the log's
    /// storage.
    public func clusterView(incarnation: UInt64 = 0, applied: LogIndex, appliedDigest: UInt64? = nil) -> ClusterView {
        ClusterView(
            nodeID: nodeID, incarnation: incarnation, isRunning: true, role: role, term: hardState.term,
            vote: hardStateSequence <= durableSequence ? hardState.vote : nil, commit: commit, applied: applied,
            appliedDigest: appliedDigest, durableIndex: durableIndex, log: log, configuration: configuration,
            configurationIndex: history.newestIndex)
    }
}
