/// A point-in-time copy of a core's state for status pages, metrics and tests.
public struct CoreStatus: Hashable, Sendable {
    /// The leader's view of one peer's replication progress.
    public struct Peer: Hashable, Sendable {
        public var peer: NodeID
        public var match: LogIndex
        public var next: LogIndex
        public var state: Progress.State
        public var inflightMessages: Int
        public var inflightBytes: Int
        /// Ticks since the peer last responded to this leader.
        public var silentTicks: Int
        /// Whether the peer is a non-voting member.
        public var isLearner: Bool
        /// Whether the peer would delay a commit by at most an election timeout. Always true for voters.
        public var isCaughtUp: Bool
        /// The highest feature level that the peer has announced to this leader, or zero if it has not announced one.
        public var featureLevelMax: UInt16
        public var storageIsLow: Bool
    }

    public var nodeID: NodeID
    public var role: Role
    public var term: Term
    public var leader: NodeID?
    /// The active configuration, which may be uncommitted.
    public var configuration: Configuration
    /// The log index of `configuration`, or zero for the initial configuration.
    public var configurationIndex: LogIndex
    /// Whether this node has been removed, or the configuration records a different data directory for its id.
    public var isExcluded: Bool
    /// Whether a leadership transfer is in progress.
    public var isTransferring: Bool
    /// Whether the leader lease was valid at the last clock reading, so that reads need no quorum round.
    public var leaderLeaseIsValid: Bool
    public var storageIsLow: Bool
    public var commit: LogIndex
    public var applied: LogIndex
    public var lastIndex: LogIndex
    /// The index of the first entry of the log's last term. On a leader, that is its own term.
    public var lastTermStart: LogIndex
    /// The log starts after this position.
    public var base: LogPosition
    public var durableIndex: LogIndex
    /// A leader lists every other member, in ascending order; other nodes list none.
    public var peers: [Peer]
    /// Leader only: removed members that still receive messages because they have not yet learned of their removal.
    public var departing: [NodeID]
    /// Ticks since the last message from the leader. Zero on the leader.
    public var ticksSinceLeaderHeard: Int
    /// Bytes appended but not known by this node to be committed.
    public var uncommittedBytes: Int
    /// Bytes committed but not yet applied.
    public var unappliedBytes: Int
    public var bytesInMemory: Int
    public var readsWaiting: Int
    /// The number of writes requested but not yet reported durable.
    public var writesPending: Int
    /// The number of messages dropped because no correct member would send them. A nonzero value should be
    /// investigated.
    public var ignoredMessages: UInt64
    /// What keeps this node from working, as far as it can tell itself.
    public var stall: Stall?
    /// Whether apply has made no progress at all for `CoreOptions.stallTicks`.
    public var isApplyHung = false
    /// The members that respond to the leader but are not working. `RaftNode` sets it.
    public var stalledMembers: [StalledMember] = []
    /// The members that do not respond to the leader. Nil without a leader, or if it does not report them. `RaftNode`
    /// sets it.
    public var silentMembers: [NodeID]?
    /// The voters that respond to the leader, but cannot connect to each other. `RaftNode` sets it.
    public var disconnectedPairs: [NodePair] = []
    /// The index up to which the voters that lag let writes finish, or nil if all keep up. `RaftNode` sets it.
    public var laggingIndex: LogIndex?
    /// Whether this follower has yet to apply what its leader had applied several seconds ago. `RaftNode` sets it.
    public var isFarBehind = false
}

extension RaftCore {
    /// The current term. Cheaper than building `status`.
    public var currentTerm: Term { hardState.term }

    /// Whether this node leads a cluster of one, has no work in progress, and counts ticks towards no timeout.
    public var isIdleAlone: Bool {
        role == .leader && peers.isEmpty && transfer == nil && pendingWrites.isEmpty && applied == log.lastIndex
            && nowTicks >= max(nextHandoverTicks, UInt64(options.electionTimeoutTicks))
    }

    /// Returns true if `peer` has not responded for so many election timeouts, or if this node is not the leader.
    public func isSilent(_ peer: NodeID, timeouts: Int = 1) -> Bool {
        guard let peerIndex = indexOfPeer(peer) else { return true }
        return peers[peerIndex].silentTicks >= timeouts * options.electionTimeoutTicks
    }

    public var status: CoreStatus {
        CoreStatus(
            nodeID: nodeID, role: role, term: hardState.term, leader: leader, configuration: configuration,
            configurationIndex: history.newestIndex, isExcluded: ownStatus.isRemoved || ownStatus.isDisplaced,
            isTransferring: transfer != nil, leaderLeaseIsValid: leaderLeaseIsValid, storageIsLow: storageIsLow,
            commit: commit, applied: applied, lastIndex: log.lastIndex,
            lastTermStart: log.firstIndex(ofTermAt: log.lastIndex), base: log.base, durableIndex: durableIndex,
            peers: peers.filter { $0.departure == nil }.map {
                CoreStatus.Peer(
                    peer: $0.peer, match: $0.match, next: $0.next, state: $0.state,
                    inflightMessages: $0.inflight.count, inflightBytes: $0.inflight.bytes,
                    silentTicks: $0.silentTicks, isLearner: $0.isLearner,
                    isCaughtUp: !$0.isLearner || $0.catchUp.isCaughtUp, featureLevelMax: $0.featureLevelMax,
                    storageIsLow: $0.storageIsLow)
            },
            departing: peers.filter { $0.departure != nil }.map(\.peer),
            ticksSinceLeaderHeard: role == .leader ? 0 : electionElapsedTicks,
            uncommittedBytes: log.bytes(after: commit, through: log.lastIndex),
            unappliedBytes: log.bytes(after: applied, through: commit),
            bytesInMemory: log.bytesInMemory, readsWaiting: reads.count, writesPending: pendingWrites.count,
            ignoredMessages: ignoredMessages, stall: ownStall,
            isApplyHung: work.apply.waitedTicks >= options.stallTicks)
    }
}
