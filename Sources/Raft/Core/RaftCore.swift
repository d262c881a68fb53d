/// The Raft protocol (Ongaro's thesis, 2014) as a deterministic state machine: `step` takes inputs and returns effects.
///
/// This value holds all consensus state of one node. It must never do I/O, read a clock, block, log, or iterate over a
/// hashed collection. Time arrives as ticks, randomness comes from the seed, and storage is accessed through effects.
///
/// A step first handles all its inputs. Then `finish` commits, starts read rounds, sends appends and requests at most
/// one durable write. Passing many inputs at once therefore batches them into one write and one broadcast.
///
/// `package` members are read by the model checker. Only this module modifies them.
public struct RaftCore: Sendable {
    public let nodeID: NodeID
    public let options: CoreOptions
    /// The active configuration, which is the newest in the log whether or not it is committed.
    public internal(set) var configuration: Configuration
    package internal(set) var history: ConfigurationHistory
    package internal(set) var ownStatus = OwnStatus()

    // Persistent state (paper figure 2). `hardState.commit` is the last persisted hint, not the current commit index.
    package internal(set) var hardState: HardState
    package internal(set) var log: LogTail

    // Volatile state of every node.
    package internal(set) var role: Role = .follower
    package internal(set) var leader: NodeID?
    package internal(set) var commit: LogIndex
    package internal(set) var applied: LogIndex
    /// The highest index emitted in an `Effect.apply`.
    package internal(set) var applyIssued: LogIndex
    /// The highest index through which the current log is known to be durable on this node.
    package internal(set) var durableIndex: LogIndex

    // Time, in ticks.
    var nowTicks: UInt64 = 0
    package internal(set) var electionElapsedTicks = 0
    var electionDeadlineTicks = 0
    var heartbeatElapsedTicks = 0
    var quorumElapsedTicks = 0
    var work = OwnWork()
    /// Whether this node has campaigned, or granted a vote or pre-vote, and is waiting for the result.
    var awaitsElection = false
    var random: SplitMix64

    // Storage.
    package internal(set) var nextSequence: UInt64 = 1
    package internal(set) var durableSequence: UInt64 = 0
    /// The sequence number of the write with the newest term and vote. Outgoing messages wait until it is durable
    /// (invariants 3 and 9 in Invariants.swift).
    package internal(set) var hardStateSequence: UInt64 = 0
    var staged = StagedWrite()
    package internal(set) var pendingWrites: [PendingWrite] = []
    package internal(set) var held: [HeldMessage] = []

    // Follower.
    /// The highest index known to match the leader's log in this term.
    package internal(set) var verified: LogIndex = .zero
    /// The highest index acknowledged to the leader in this term.
    package internal(set) var acknowledged: LogIndex = .zero
    /// Whether entries were rejected because apply is lagging or the disk is full. The follower requests them again
    /// when it has capacity.
    package internal(set) var refusedForSpace = false
    package internal(set) var storageIsLow = false
    /// See `Input.stopping`.
    var isStopping = false
    /// See `Input.disconnected`.
    package private(set) var disconnectedPairs: [NodePair] = []
    /// How many more small entries this follower accepts although its disk space is low
    /// (`CoreOptions.graceEntriesMax`).
    package internal(set) var graceEntries = 0

    /// Whether this process started with an empty data directory and has not voted or campaigned since.
    var isFresh = false

    // Candidate.
    package internal(set) var granted: [NodeID] = []
    package internal(set) var refused: [NodeID] = []

    // Leader.
    /// The term that this node won. New entries get this term, even if the current term has risen since
    /// (bug 5 in Tests/bug-catalogue.md).
    package internal(set) var leaderTerm: Term = .zero
    package internal(set) var peers: [Progress] = []
    package internal(set) var commitCheckNeeded = false
    /// The forwarded proposals seen in this term, by origin.
    package internal(set) var seenProposals: [SeenProposals] = []
    package internal(set) var transfer: Transfer?
    var voterProbe: VoterProbe?
    /// The earliest tick for the next automatic leadership transfer.
    var nextHandoverTicks: UInt64 = 0
    var handoverFailures = 0
    /// Why this node last stopped leading or, while it leads, what it would report if it met a higher term now.
    public internal(set) var stepDownReason = StepDownReason.higherTerm
    /// The last log index at the previous heartbeat and at the latest one.
    var lastIndexAtPreviousHeartbeat: LogIndex = .zero
    var lastIndexAtLastHeartbeat: LogIndex = .zero

    package internal(set) var leaderLease = LeaderLeaseState()
    package internal(set) var reads: ReadQueue
    var ignoredMessages: UInt64 = 0
    var outbox: [Effect] = []
    var reported: ReportedState
    var configurationNeedsReport = true
    var reportedConfiguration: Configuration?
    var removalIsReported = false

    /// Creates a follower from the state recovered from disk.
    ///
    /// - Parameters:
    ///   - configuration: the initial configuration, used if `recovered` has none. Pass `none` for a node that is
    ///     waiting to join a cluster.
    ///   - seed: seeds election jitter and read request contexts. It must differ on every start of a node, or a late
    ///     response to the previous process could be mistaken for a response to this one.
    ///   - recovered: the state on disk. The process stops if it is inconsistent (invariants 3, 4, 5).
    public init(
        options: CoreOptions, nodeID: NodeID, configuration: Configuration, seed: UInt64, recovered: RecoveredState
    ) {
        if let problem = options.problem { fatalError("core options: \(problem)") }
        self.options = options
        self.nodeID = nodeID
        let base = recovered.configuration ?? LoggedConfiguration(index: .zero, configuration: configuration)
        self.configuration = base.configuration
        history = ConfigurationHistory(base: base)
        hardState = recovered.hardState
        log = LogTail(
            base: recovered.base, runs: recovered.termRuns, lastIndex: recovered.lastIndex, tail: recovered.tail)
        applied = recovered.applied
        applyIssued = recovered.applied
        // The persisted commit index may lag behind the applied index, and cannot exceed the log it was written with.
        commit = max(recovered.applied, min(recovered.hardState.commit, recovered.lastIndex))
        durableIndex = recovered.lastIndex
        isFresh = options.bootstrapsUnanimously && recovered.hardState.term == .zero && recovered.lastIndex == .zero
        random = SplitMix64(seed: seed)
        reads = ReadQueue(firstContext: random.next())
        reported = ReportedState(role: .follower, term: recovered.hardState.term, leader: nil)
        Invariant.require(
            .appliedCommitLastOrder, applied <= log.lastIndex, "applied \(applied), the log ends at \(log.last)")
        Invariant.require(
            .logIsContiguous, log.firstInMemory <= applied.next,
            "the tail starts at \(log.firstInMemory), after unapplied entries (applied \(applied))")
        if hardState.term < recovered.base.term {
            // The node crashed after installing a snapshot of a later term but before persisting that term. It sent
            // nothing in that term, so adopting it without a vote is safe. This does not apply to log entries of a
            // later term.
            hardState.term = recovered.base.term
            hardState.vote = nil
            stageHardState()
        }
        for entry in recovered.tail where entry.kind == .configuration && entry.index > base.index {
            enterConfiguration(entry)
        }
        _ = history.commit(through: commit)
        history.prune(through: applied)
        configurationChanged()
        randomizeElectionDeadline()
        checkInvariants()
    }

    /// Handles one input and appends the resulting actions to `effects`, in order.
    public mutating func step(_ input: Input, into effects: inout [Effect]) {
        handle(input)
        finish(into: &effects)
    }

    /// Handles several inputs as one step: one combined durable write, one append message per peer.
    public mutating func step(_ inputs: [Input], into effects: inout [Effect]) {
        for input in inputs { handle(input) }
        finish(into: &effects)
    }

    private mutating func handle(_ input: Input) {
        switch input {
        case .tick: tick()
        case .message(let message): receive(message)
        case .propose(let proposals): propose(proposals)
        case .read(let read): enqueueRead(read)
        case .leaderLeaseRead(let read): enqueueLeaderLeaseRead(read)
        case .clock(let nanoseconds): updateClock(nanoseconds)
        case .transferLeadership(let target): transferLeadership(to: target)
        case .stopping: beginStopping()
        case .storageLow(let isLow): storageChanged(isLow: isLow)
        case .disconnected(let pairs): disconnectedPairs = pairs
        case .persisted(let sequence): writeCompleted(sequence)
        case .applied(let index): applyCompleted(index)
        case .entriesLoaded(let peer, let from, let entries): entriesLoaded(peer: peer, from: from, entries: entries)
        case .snapshotSent(let peer, let position): snapshotSent(peer: peer, position: position)
        case .snapshotInstalled(let position, let configuration): snapshotInstalled(position, configuration)
        case .compacted(let through): compacted(through: through)
        }
    }

    private mutating func finish(into effects: inout [Effect]) {
        if role == .leader { lead() } else { requestReadIndex() }
        requestRejectedEntries()
        releaseLeaderLeaseReads()
        flushWrites()
        issueApply()
        reportChanges()
        checkInvariants()
        effects.append(contentsOf: outbox)
        outbox.removeAll(keepingCapacity: true)
    }

    /// Runs the leader's part of a step. The node may step down partway through.
    private mutating func lead() {
        if commitCheckNeeded { advanceLeaderCommit() }
        advanceVoterProbe()
        advanceMembership()
        guard role == .leader else { return }
        if transfer != nil { advanceTransfer() }
        confirmReads()
        extendLeaderLease()
        for peerIndex in peers.indices { replicate(toPeerAt: peerIndex) }
    }

    private mutating func reportChanges() {
        let state = ReportedState(role: role, term: hardState.term, leader: leader)
        if state != reported {
            reported = state
            outbox.append(.stateChanged(role: role, term: hardState.term, leader: leader))
        }
        if configurationNeedsReport {
            configurationNeedsReport = false
            if reportedConfiguration != configuration {
                reportedConfiguration = configuration
                // Emit this first, so that the transport knows the addresses for this step's messages.
                outbox.insert(.configurationChanged(configuration), at: 0)
            }
        }
        // A removed leader transfers leadership before reporting its removal.
        if ownStatus.isRemoved && !removalIsReported && role != .leader {
            removalIsReported = true
            outbox.append(.removedFromCluster)
        }
    }

    private mutating func tick() {
        nowTicks += 1
        tickOwnWork()
        if role == .leader { tickLeader() } else { tickElection() }
        tickReads()
    }

    // MARK: Shared helpers

    var term: Term { hardState.term }

    /// Whether the newest term and vote are on this node's disk.
    public var isTermDurable: Bool { hardStateSequence <= durableSequence }

    /// Advances the commit index, which never decreases (invariant 5).
    mutating func raiseCommit(to index: LogIndex) {
        guard index > commit else { return }
        Invariant.require(.appliedCommitLastOrder, index <= log.lastIndex, "commit \(index) beyond \(log.last)")
        commit = index
        if history.commit(through: index) {
            refreshOwnStatus()
        }
    }

    /// Emits the entries that are committed and locally durable for applying. Waiting for the local write ensures that
    /// the state machine is never ahead of the log after a crash. The term must be durable too. Otherwise, after a
    /// restart, a leader of an earlier term could be mistaken for `RollbackEvidence`:
    ///  1. n1 of five leads term 1 and replicates entry 5 to n2. n5 leads term 2 without it and is partitioned.
    ///  2. n1 leads term 3 and commits entry 5. n2 applies it and is killed before term 3 is on its disk.
    ///  3. n2 restarts in term 1 and hears from n5, which legitimately has a different entry 5 in term 2.
    private mutating func issueApply() {
        guard isTermDurable else { return }
        let through = min(commit, durableIndex)
        guard through > applyIssued else { return }
        outbox.append(.apply(log.entries(from: applyIssued.next, through: through)))
        applyIssued = through
    }

    private mutating func applyCompleted(_ index: LogIndex) {
        guard index > applied else { return }
        Invariant.require(
            .appliedCommitLastOrder, index <= applyIssued,
            "applied \(index), but entries were issued only through \(applyIssued)")
        applied = index
        history.prune(through: index)
        log.evict(through: min(applied, durableIndex), bytesMax: options.tailBytesMax)
    }

    private mutating func storageChanged(isLow: Bool) {
        if isLow != storageIsLow { graceEntries = isLow ? options.graceEntriesMax : 0 }
        storageIsLow = isLow
    }

    /// Picks a random election timeout from [T, 2T). Lower priority and low disk space each add T, so that a more
    /// suitable voter campaigns first.
    mutating func randomizeElectionDeadline() {
        electionDeadlineTicks = options.electionTimeoutTicks + random.next(below: options.electionTimeoutTicks)
        if ownStatus.hasLowerPriority { electionDeadlineTicks += options.electionTimeoutTicks }
        if storageIsLow { electionDeadlineTicks += options.electionTimeoutTicks }
    }

    func indexOfPeer(_ node: NodeID) -> Int? {
        for peerIndex in peers.indices where peers[peerIndex].peer == node { return peerIndex }
        return nil
    }
}

/// The state last reported to observers.
struct ReportedState: Hashable, Sendable {
    var role: Role
    var term: Term
    var leader: NodeID?
}
