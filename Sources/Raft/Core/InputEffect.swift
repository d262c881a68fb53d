// The core's interface to the outside: the events it receives (`Input`) and the actions it requests (`Effect`).
//
// Storage is asynchronous, as in etcd-io/raft (thesis §10.2.1). The core requests a write and is later notified of its
// completion by sequence number. Messages that depend on the write are held in the core until then.

/// An event passed to the core.
public enum Input: Hashable, Sendable {
    /// One unit of logical time has passed.
    case tick
    case message(Message)
    /// Proposals of this node's own clients. Followers forward them.
    case propose([Proposal])
    /// A linearizable read from a local client, identified by a `ReadID`.
    case read(ReadID)
    /// A read that is served under the leader lease if the lease is valid (thesis §6.4.1), and otherwise like `read`.
    case leaderLeaseRead(ReadID)
    /// The monotonic time, including time spent suspended. Pass it first among the inputs to `RaftCore.step`, but read
    /// the clock after the others arrived: the leader lease is checked against this time, so no read request may have
    /// arrived later. A node without leader lease reads can omit it.
    case clock(nanoseconds: UInt64)
    /// Transfers leadership to `target`, or to the best voter if nil. Followers forward the request. There is no
    /// response; the caller observes the status.
    case transferLeadership(target: NodeID?)
    /// The process will end soon. The node hands over leadership if it has it, and accepts no transfer.
    case stopping
    /// Disk space has become low (true) or recovered (false). While it is low, the node rejects new entries but still
    /// votes and handles messages.
    case storageLow(Bool)
    /// The voters that respond to this leader, but cannot connect to each other. It affects only the choice of a successor.
    case disconnected([NodePair])
    /// The write `sequence` of `Effect.persist` and all before it are durable.
    case persisted(sequence: UInt64)
    /// The state machine has applied all entries through this index.
    case applied(LogIndex)
    /// The result of `Effect.loadEntries`: one or more contiguous entries from the requested index. nil means that they
    /// have been compacted, so the peer needs a snapshot.
    case entriesLoaded(peer: NodeID, from: LogIndex, entries: [Entry]?)
    /// The result of `Effect.sendSnapshot`. `position` is the snapshot that the peer installed, or nil if sending
    /// failed.
    case snapshotSent(peer: NodeID, position: LogPosition?)
    /// A snapshot from the leader has been verified and durably installed in the state machine. The core keeps its log
    /// if it matches the snapshot, and otherwise requests a log reset (invariant 14 in Invariants.swift).
    case snapshotInstalled(position: LogPosition, configuration: LoggedConfiguration?)
    /// The durable log has been compacted and now starts after `through`.
    case compacted(through: LogPosition)
}

/// Identifies a local read until it completes.
public struct ReadID: RawRepresentable, Hashable, Comparable, Sendable {
    public var rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

/// An action that the core requests from the node, in order. The node must not reorder `persist`, `apply` or `send`
/// effects within their kind.
public enum Effect: Hashable, Sendable {
    /// Send the message immediately. The core holds back messages that depend on a write until the write is durable.
    case send(Message)
    /// Write this durably, in order, then report `Input.persisted(sequence:)`. One sync may cover several requests.
    case persist(PersistRequest)
    /// These entries are committed: apply them, in order. Contiguous with the previous `apply`.
    case apply([Entry])
    /// These local reads can be served as soon as the state machine has applied `index`.
    case readReady(reads: [ReadID], index: LogIndex)
    /// These local reads were rejected.
    case readRefused(reads: [ReadID], reason: RefusalReason)
    /// These local proposals were rejected and have not been appended to any log.
    case proposalsRefused(proposals: [ProposalID], reason: RefusalReason)
    /// Read entries from the durable log for a peer that lags behind the in-memory tail.
    case loadEntries(peer: NodeID, from: LogIndex, bytesMax: Int)
    /// The peer needs entries that the log no longer has: send it a snapshot of the state machine.
    case sendSnapshot(peer: NodeID)
    /// The role, term or known leader changed. Reports the new values to observers.
    case stateChanged(role: Role, term: Term, leader: NodeID?)
    /// The active configuration changed by an append, a truncation or a snapshot; connect to these members. This is the
    /// first effect of its step. A leader keeps sending to removed members for a while (`CoreStatus.departing`), so
    /// their links must stay open.
    case configurationChanged(Configuration)
    /// A committed configuration has removed this node, so it may stop. It no longer votes or campaigns.
    case removedFromCluster
    /// Some node's disk was rolled back. The node must stop immediately and report it, and must ignore later effects.
    case rollbackDetected(RollbackEvidence)
}

/// One durable write. Its parts are optional and are applied in this order: log reset, truncation, entries, hard state.
public struct PersistRequest: Hashable, Sendable {
    /// Increases by one with each request.
    public var sequence: UInt64
    public var hardState: HardState?
    /// Drop every entry with an index at or above this before appending.
    public var truncateFrom: LogIndex?
    /// Drop the whole log; the next entry has index `resetTo.index + 1` (snapshot installed).
    public var resetTo: LogPosition?
    public var entries: [Entry]

    public init(
        sequence: UInt64, hardState: HardState? = nil, truncateFrom: LogIndex? = nil, resetTo: LogPosition? = nil,
        entries: [Entry] = []
    ) {
        self.sequence = sequence
        self.hardState = hardState
        self.truncateFrom = truncateFrom
        self.resetTo = resetTo
        self.entries = entries
    }
}
