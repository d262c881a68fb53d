/// A Raft message with its sender, receiver and the sender's term.
///
/// The set of messages is closed: the decoder rejects unknown kinds. Framing and transport are in `Raft/Wire`, and
/// messages must not depend on them.
public struct Message: Hashable, Sendable {
    public var from: NodeID
    public var to: NodeID
    public var term: Term
    /// Identifies the sender's data directory, or is zero if unspecified. A member that lost its directory, and with it
    /// its votes, restarts with a different incarnation, and its messages are ignored (bug 9 in
    /// Tests/bug-catalogue.md).
    public var incarnation: UInt64
    public var body: MessageBody

    public init(from: NodeID, to: NodeID, term: Term, incarnation: UInt64 = 0, body: MessageBody) {
        self.from = from
        self.to = to
        self.term = term
        self.incarnation = incarnation
        self.body = body
    }
}

/// The kind and content of a Raft message.
public enum MessageBody: Hashable, Sendable {
    /// Asks whether the receiver would grant a vote in `Message.term`, the sender's next term. It changes no state on
    /// either node (thesis §9.6).
    case preVoteRequest(VoteRequest)
    case preVoteReply(VoteReply)
    case voteRequest(VoteRequest)
    case voteReply(VoteReply)
    case append(AppendRequest)
    case appendReply(AppendReply)
    /// Keeps followers from campaigning, carries the commit index, and confirms leadership for reads by `round`.
    case heartbeat(Heartbeat)
    case heartbeatReply(HeartbeatReply)
    /// Proposals of a follower's clients, forwarded to the leader.
    case forward(ForwardRequest)
    /// Forwarded proposals that were rejected *before* being appended, so they are safe to retry.
    case forwardRefused(ForwardRefusal)
    /// A follower requests a read index (thesis §6.4). One `context` covers all reads waiting on that follower.
    case readRequest(ReadRequest)
    case readReply(ReadReply)
    /// One chunk of a state machine snapshot. The node handles it and reports the result to the core.
    case snapshotChunk(SnapshotChunk)
    case snapshotReply(SnapshotReply)
    /// The leader tells the receiver to campaign immediately (thesis §3.10). Before sending it, the leader gives up its
    /// leader lease and stops accepting proposals.
    case timeoutNow
    /// A follower forwards a request to transfer leadership to `target`, or to the best voter if nil.
    case transferRequest(target: NodeID?)
}

/// The arguments of a RequestVote or PreVote request.
public struct VoteRequest: Hashable, Sendable {
    /// The candidate's last log position.
    public var last: LogPosition
    /// Whether the leader requested this election, in which case followers ignore leader stickiness (thesis §4.2.3).
    public var isTransfer: Bool
    public init(last: LogPosition, isTransfer: Bool = false) {
        self.last = last
        self.isTransfer = isTransfer
    }
}

/// The response to a `VoteRequest`.
public struct VoteReply: Hashable, Sendable {
    public var granted: Bool
    /// Whether the sender has a committed configuration that removes the candidate. Ids are never reused, so one such
    /// response is final.
    public var isRemoved: Bool
    public init(granted: Bool, isRemoved: Bool = false) {
        self.granted = granted
        self.isRemoved = isRemoved
    }
}

/// The arguments of an AppendEntries request.
public struct AppendRequest: Hashable, Sendable {
    /// The position directly before `entries`. The follower's log must match it.
    public var previous: LogPosition
    /// Contiguous entries starting at `previous.index + 1`. An empty list is a probe.
    public var entries: [Entry]
    public var commit: LogIndex
    public init(previous: LogPosition, entries: [Entry], commit: LogIndex) {
        self.previous = previous
        self.entries = entries
        self.commit = commit
    }
}

/// The response to an `AppendRequest`.
public struct AppendReply: Hashable, Sendable {
    /// Whether the follower's log matched.
    public enum Result: Hashable, Sendable {
        /// The follower's log is durable and matches the leader's through this index. A follower that cannot keep up
        /// may acknowledge less than was sent, which bounds its memory (bug 72).
        case matched(LogIndex)
        /// The follower has no matching entry at `rejected`. `hint` tells the leader where to resume: the follower's
        /// term at that index (or at `lastIndex` if its log is shorter) and the first index of that term. This avoids
        /// probing one entry at a time (bug 23).
        case conflict(rejected: LogIndex, hint: LogPosition, lastIndex: LogIndex)
    }
    public var result: Result
    public init(result: Result) { self.result = result }
}

/// A checksum of one node's state machine at a log index. It must be equal on all replicas.
public struct StateChecksum: Hashable, Sendable {
    /// The applied index, or zero if there is no checksum.
    public var index: LogIndex
    /// The first eight bytes of the state digest at `index`.
    public var digestPrefix: UInt64
    public init(index: LogIndex, digestPrefix: UInt64) {
        self.index = index
        self.digestPrefix = digestPrefix
    }
    public init(index: LogIndex, digest: [UInt8]) {
        self.init(index: index, digestPrefix: digest.prefix(8).reversed().reduce(0) { $0 << 8 | UInt64($1) })
    }
    public static let none = StateChecksum(index: .zero, digestPrefix: 0)
}

/// The leader's periodic message to a follower.
public struct Heartbeat: Hashable, Sendable {
    /// The commit index, capped at the receiver's match index.
    public var commit: LogIndex
    /// The number of the leadership confirmation round. It increases within a term.
    public var round: UInt64
    /// The last index sent to the receiver at least one heartbeat interval ago, or zero if that index is acknowledged.
    /// A receiver that lacks it reports a conflict, because the append was lost.
    public var sent: LogIndex
    /// The checksum of the leader's applied state. `RaftNode` sets and compares it; the core ignores it.
    public var state: StateChecksum
    /// The highest index at which a majority of the voters is known to have the leader's state digest, or zero if
    /// unknown.
    public var majorityDigestIndex: LogIndex
    /// The members that do not respond to the leader, or nil if it does not report them. The core ignores it.
    public var silentMembers: [NodeID]?
    /// The members that respond but are not working. The core ignores it.
    public var stalledMembers: [StalledMember] = []
    /// The voters that respond to the leader, but cannot connect to each other. The core ignores it.
    public var disconnectedPairs: [NodePair] = []
    /// The index up to which the voters that lag let writes finish, or nil if all keep up. The core ignores it.
    public var laggingIndex: LogIndex?
    public init(
        commit: LogIndex, round: UInt64, sent: LogIndex = .zero, state: StateChecksum = .none,
        majorityDigestIndex: LogIndex = .zero
    ) {
        self.state = state
        self.majorityDigestIndex = majorityDigestIndex
        self.commit = commit
        self.round = round
        self.sent = sent
    }
}

/// A follower's response to a `Heartbeat`.
public struct HeartbeatReply: Hashable, Sendable {
    public var round: UInt64
    /// The highest feature level that the sender supports. The leader derives the cluster's level from these.
    public var featureLevelMax: UInt16
    /// Repeats `AppendReply.matched` in case that response was lost. Zero if there is nothing to report.
    public var matched: LogIndex
    /// Whether the sender accepts only essential entries (see `RaftCore.isEssential`), because apply is lagging or disk
    /// space is low.
    public var isRejectingEntries: Bool
    /// Whether the sender's disk is nearly full.
    public var storageIsLow: Bool
    /// How long the sender promises not to vote for another node, measured from when it handled the heartbeat. Zero
    /// means no promise. The leader lease relies on it.
    public var promiseNanoseconds: UInt64
    /// The sender's state checksum at the index in the heartbeat, or at an earlier index if it is behind. The core
    /// ignores it.
    public var state: StateChecksum
    public var work: WorkReport
    /// The nodes with which the sender cannot exchange messages. The core ignores it.
    public var disconnectedPeers: [NodeID] = []
    public init(
        round: UInt64, featureLevelMax: UInt16 = 0, matched: LogIndex = .zero, isRejectingEntries: Bool = false,
        storageIsLow: Bool = false, promiseNanoseconds: UInt64 = 0, state: StateChecksum = .none,
        work: WorkReport = WorkReport()
    ) {
        self.work = work
        self.state = state
        self.round = round
        self.featureLevelMax = featureLevelMax
        self.matched = matched
        self.isRejectingEntries = isRejectingEntries
        self.storageIsLow = storageIsLow
        self.promiseNanoseconds = promiseNanoseconds
    }
}

/// Proposals that a follower forwards to the leader.
public struct ForwardRequest: Hashable, Sendable {
    public var proposals: [Proposal]
    public init(proposals: [Proposal]) { self.proposals = proposals }
}

/// Forwarded proposals that the leader rejected without appending them.
public struct ForwardRefusal: Hashable, Sendable {
    public var proposals: [ProposalID]
    public var reason: RefusalReason
    public init(proposals: [ProposalID], reason: RefusalReason) {
        self.proposals = proposals
        self.reason = reason
    }
}

/// The reason why a proposal or read was rejected. Nothing was appended, so a retry cannot apply it twice.
public enum RefusalReason: UInt8, Sendable, CaseIterable {
    case noLeader = 1
    /// The receiving node is not the leader.
    case notLeader = 2
    /// Too many bytes are appended but not yet committed or applied.
    case overloaded = 3
    /// The node is stopping.
    case stopping = 4
    /// The entry is larger than `entryBytesMax`.
    case tooLarge = 5
    /// A leadership transfer is in progress.
    case transferring = 6
    /// The disk of the leader, or of too many voters to form a quorum, is nearly full.
    case diskFull = 7
    /// A membership change is in progress, or the leader has not committed an entry in its term yet.
    case changeUnderWay = 8
    /// The membership change is not valid for the active configuration.
    case invalidChange = 9
    /// The learner to promote has not caught up.
    case notCaughtUp = 10
    /// Too few voters of the new configuration are working, so the change would stall the cluster (bug 28).
    case quorumUnreachable = 11
    /// Leader lease reads are disabled in this cluster.
    case leasesOff = 12
}

/// A follower's request for a read index. The reply repeats `context`.
public struct ReadRequest: Hashable, Sendable {
    public var context: UInt64
    public init(context: UInt64) { self.context = context }
}

/// The response to a `ReadRequest`.
public struct ReadReply: Hashable, Sendable {
    public var context: UInt64
    /// The read index. nil if the sender is not the leader or lost leadership before confirming it; the read can be
    /// retried.
    public var index: LogIndex?
    public init(context: UInt64, index: LogIndex?) {
        self.context = context
        self.index = index
    }
}

/// One chunk of a snapshot file, with the metadata of the whole file.
public struct SnapshotChunk: Hashable, Sendable {
    /// Last log position the snapshot covers.
    public var position: LogPosition
    /// Distinguishes two snapshots of the same position.
    public var identifier: UInt64
    public var offsetBytes: UInt64
    public var totalBytes: UInt64
    /// CRC32C of `bytes`.
    public var checksum: UInt32
    /// SHA-256 of the whole file; the receiver verifies it before installing.
    public var fileDigest: [UInt8]
    /// The format version of the snapshot file. A receiver that cannot read it rejects the snapshot immediately.
    public var format: UInt16
    public var bytes: [UInt8]
    public init(
        position: LogPosition, identifier: UInt64, offsetBytes: UInt64, totalBytes: UInt64, checksum: UInt32,
        fileDigest: [UInt8], format: UInt16 = 1, bytes: [UInt8]
    ) {
        self.position = position
        self.identifier = identifier
        self.offsetBytes = offsetBytes
        self.totalBytes = totalBytes
        self.checksum = checksum
        self.fileDigest = fileDigest
        self.format = format
        self.bytes = bytes
    }
}

/// The receiver's progress or final result for a snapshot transfer.
public struct SnapshotReply: Hashable, Sendable {
    public var identifier: UInt64
    /// The offset of the next byte that the receiver expects. It equals the total size once all bytes are stored, which
    /// may be before the snapshot is `installed`.
    public var nextOffsetBytes: UInt64
    public var installed: Bool
    /// The receiver gave up on this snapshot (bad digest, disk error, or it no longer needs it).
    public var refused: Bool
    public init(identifier: UInt64, nextOffsetBytes: UInt64, installed: Bool, refused: Bool) {
        self.identifier = identifier
        self.nextOffsetBytes = nextOffsetBytes
        self.installed = installed
        self.refused = refused
    }
}
