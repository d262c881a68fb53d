/// A core shows this much of itself to the checks that compare several nodes (`jepsen-like/Checkers/Invariants`).
///
/// One node as the checker sees it. For a crashed node: what its disk holds.
public struct ClusterView: Sendable {
    public var nodeID: NodeID
    /// Another number after each restart; commit and term may then be lower than before.
    public var incarnation: UInt64
    public var isRunning: Bool
    public var role: Role
    public var term: Term
    /// The vote in `term` if it is durable; one that a crash can still take back was never told and binds nobody.
    public var vote: NodeID?
    public var commit: LogIndex
    public var applied: LogIndex
    /// Digest of the state machine at `applied`; nil when not to be compared.
    public var appliedDigest: UInt64?
    public var durableIndex: LogIndex
    public var log: LogTail
    public var configuration: Configuration
    /// Index of the entry that brought it.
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
    /// This core for `ClusterInvariants`. Do not keep it across the next step: it shares the log's storage.
    public func clusterView(incarnation: UInt64 = 0, applied: LogIndex, appliedDigest: UInt64? = nil) -> ClusterView {
        ClusterView(
            nodeID: nodeID, incarnation: incarnation, isRunning: true, role: role, term: hardState.term,
            vote: hardStateSequence <= durableSequence ? hardState.vote : nil, commit: commit, applied: applied,
            appliedDigest: appliedDigest, durableIndex: durableIndex, log: log, configuration: configuration,
            configurationIndex: history.newestIndex)
    }
}
