import Synchronization

/// Drives a `RaftCore`: passes it inputs, executes its effects and completes client requests.
///
/// It owns the core, log writer, applier and snapshot transfers. Only the core queue accesses the core, and it must not
/// block on I/O. A turn (one wakeup of that queue) handles everything that has arrived, as one batch.
///
/// The path of a write, with the queue in brackets:
/// 1. [caller] `propose` compresses the command, registers a waiter and puts the proposal in the mailbox.
/// 2. [core] The leader appends it and emits `persist` and `send` together. A follower forwards it.
/// 3. [log] One sync covers all queued requests, and the completion is posted to the mailbox.
/// 4. [core] Once the entry is durable on a majority, the core emits `apply`.
/// 5. [apply] The batch is applied in one transaction, and the waiter with the entry's proposal id is completed.
public final class RaftNode: @unchecked Sendable {
    // Sendable: `core`, `effects`, `sender`, `receiver` and the other private variables are accessed only on
    // `queues.core` (asserted in `turn`). All other properties are immutable and Sendable.

    /// The serial queues on which a node runs.
    public struct Queues: Sendable {
        public var core: any SerialQueue
        public var log: any SerialQueue
        public var apply: any SerialQueue
        /// Copies, reads and writes snapshot files.
        public var background: any SerialQueue
        public init(core: any SerialQueue, log: any SerialQueue, apply: any SerialQueue, background: any SerialQueue) {
            self.core = core
            self.log = log
            self.apply = apply
            self.background = background
        }
    }

    /// After this many ticks without work, a sole member ticks only once per housekeeping interval.
    private static let idleTicksMin = 3

    let nodeID: NodeID
    let queues: Queues
    let clock: any Clock
    let transport: any Transport
    let machine: any ReplicatedStateMachine
    let options: NodeOptions
    let waiters: Waiters
    let mailbox = Mailbox()
    let committedLevel = Atomic<UInt16>(0)
    let statusCell: Mutex<PublishedStatus>
    let voterWaiters = Mutex<[VoterWaiter]>([])
    public let gauges: NodeGauges
    let observers: Observers
    let fail: @Sendable (String) -> Void
    /// The committed configuration at startup, which `start` reports to the observers.
    private let committedAtStart: Configuration
    private let hasFullSegmentAtStart: Bool
    private(set) var logWriter: LogWriter
    private(set) var applier: Applier
    private let compactionFloor: CompactionFloor
    private let eventSink: CoreEventSink

    var core: RaftCore
    var sender: SnapshotSender
    var receiver = SnapshotReceiver()
    var comparison = StateComparison()
    /// The leader's last heartbeat, for the members that it reports as not working.
    private(set) var lastHeartbeat: (term: Term, body: Heartbeat)?
    /// On the leader, each follower's last heartbeat reply.
    private(set) var lastReplies: [NodeID: HeartbeatReply] = [:]
    /// On the leader, when each follower was last silent for an election timeout.
    var lastSilenceNanoseconds: [NodeID: UInt64] = [:]
    var pace = Pace()
    /// On the leader, the index up to which no write waits for a minority any longer.
    var appliedByMajority = DelayedIndex(delayNanoseconds: Pace.patienceNanoseconds)
    /// On a follower, the index below which it is far behind.
    var appliedByLeader = DelayedIndex(delayNanoseconds: RaftNode.farBehindNanoseconds)
    var nextReclaimNanoseconds: UInt64 = 0
    private var nextHousekeepingNanoseconds: UInt64 = 0
    var commitAtSnapshotRefusal = LogIndex.zero
    var inputs: [Input] = []
    private var effects: [Effect] = []
    private var logWork: [LogWriter.Work] = []
    private var applyWork: [Applier.Work] = []
    /// Nil if no work is held back.
    private var unawaited: UnawaitedWork?
    /// The local and the forwarded proposals that wait while `isGathering`.
    var proposals: [Proposal] = []
    var forwards: [RaftMessage] = []
    var largeProposals = LargeProposalQueue()
    private var stopped = false
    private var idleTicks = 0
    /// Identifies the valid tick timer, because a slow one cannot be cancelled.
    private var tickTimer: UInt64 = 0
    private var lastRole: Role = .follower
    private var lastTerm: Term = .zero
    private var lastLeader: NodeID?
    /// The sender and term of the last append or heartbeat in this turn.
    private var claimedLeader: (node: NodeID, term: Term)?
    /// The time of the last contact with a leader or, as the leader, with a quorum.
    var contactNanoseconds: UInt64 = 0
    /// Building the status is expensive, so it is published at most once per turn, after a tick or a state change.
    private var statusChanged = true

    /// - Parameters:
    ///   - started: the result of `NodeRecovery.open`.
    ///   - configuration: the initial configuration, used if the disk has none. Pass `.none` for a joining node.
    ///   - coreOptions: its `incarnation` must be that of the log's identity.
    ///   - run: the number of this process start, from `RunCounter`.
    ///   - fail: called once, on any queue, when the node must stop, such as after a failed write or a corrupt entry.
    public init(
        started: RecoveredNode, nodeID: NodeID, configuration: Configuration, coreOptions: CoreOptions,
        options: NodeOptions, queues: Queues, clock: any Clock, transport: any Transport,
        machine: any ReplicatedStateMachine, seed: UInt64, run: UInt32, gauges: NodeGauges,
        observers: Observers = Observers(), fail: @escaping @Sendable (String) -> Void
    ) {
        self.nodeID = nodeID
        self.queues = queues
        self.clock = clock
        self.transport = transport
        self.machine = machine
        self.options = options
        self.gauges = gauges
        self.observers = observers
        self.fail = fail
        self.committedAtStart = started.recovered.configuration?.configuration ?? configuration
        self.waiters = Waiters(
            node: nodeID, run: run, countMax: options.waitersMax, bytesMax: options.waitersBytesMax,
            applied: started.recovered.applied)
        self.unawaited = options.holdsUnawaitedWork ? UnawaitedWork() : nil
        self.lastTerm = started.recovered.hardState.term
        self.core = RaftCore(
            options: coreOptions, nodeID: nodeID, configuration: configuration, seed: seed,
            recovered: started.recovered)
        self.sender = SnapshotSender(
            firstIdentifier: UInt64(run) << 32 | 1, limits: SnapshotSender.Limits(options))
        self.statusCell = Mutex(PublishedStatus(core: core.status, contactNanoseconds: 0))
        self.hasFullSegmentAtStart = started.wal.segmentCount > 1
        let sink = CoreEventSink(mailbox: mailbox)
        self.eventSink = sink
        self.logWriter = LogWriter(
            wal: started.wal, serialQueue: queues.log, background: queues.background, gauges: gauges,
            stateMachineSpace: { machine.diskSpace() }, report: { sink.put(.input($0)) }, fail: fail)
        let writer = logWriter
        let floor = CompactionFloor(keepEntries: options.compactionKeepEntries)
        self.compactionFloor = floor
        self.applier = Applier(
            machine: machine, serialQueue: queues.apply, clock: clock, options: options, waiters: waiters,
            gauges: gauges,
            callbacks: Applier.Callbacks(
                applied: { sink.put(.input(.applied($0)), canWait: options.holdsUnawaitedWork) },
                snapshot: { sink.put(.snapshot($0)) },
                checkpointed: {
                    writer.submit([.compact(floor.compactionRange(checkpoint: $0.index), checkpoint: $0)])
                },
                fail: fail, diskSpaceChanged: { writer.submit([.checkStorage]) }))
        sink.attach(self)
    }

    /// Starts the tick timer. Messages may be delivered from now on.
    public func start() {
        queues.log.submit { [logWriter] in logWriter.prepareSpare() }
        // The count of bytes until the next checkpoint begins at zero, so short runs would never compact the log.
        if hasFullSegmentAtStart { applier.submit([.checkpoint]) }
        queues.core.submit { [self] in committed(committedAtStart) }
        scheduleTick(after: options.tickNanoseconds, timer: 0)
    }

    /// Delivers a batch of messages from other nodes. Thread-safe.
    public func receive(_ messages: [RaftMessage]) {
        put(.messages(messages))
    }

    /// Stops ticking and completes every waiter. `done` runs once the log and apply queues have finished their work.
    public func stop(_ done: @escaping @Sendable () -> Void) {
        queues.core.submit { [self] in
            unawaited = nil
            flush()
            stopped = true
            waiters.stop()
            logWriter.submit([
                .finish { [self] in
                    applier.submit([
                        .finish { [self] in
                            abandon()
                            done()
                        }
                    ])
                }
            ])
        }
    }

    /// Breaks the node's reference cycle. The simulator calls it for a node that crashed without `stop`.
    public func abandon() { eventSink.close() }

    func put(_ event: NodeEvent) {
        if mailbox.put({ $0.events.append(event) }) { wake() }
    }

    func wake() {
        queues.core.submit { [self] in turn() }
    }

    /// Adds a client request with a deferred wakeup. A caller can add many requests before the core queue wakes, so
    /// that they share one sync and one round of messages.
    func gather(_ add: (inout Mailbox.Batch) -> Void) {
        if mailbox.gather(add) { queues.core.submitAfterTurn { [self] in turn() } }
    }

    private func scheduleTick(after nanoseconds: UInt64, timer: UInt64) {
        clock.after(nanoseconds: nanoseconds, on: queues.core) { [self] in
            guard !stopped, timer == tickTimer else { return }
            let now = clock.monotonicNanoseconds()
            waiters.expire(nowNanoseconds: now)
            if now >= nextHousekeepingNanoseconds {
                nextHousekeepingNanoseconds = now + options.housekeepingIntervalNanoseconds
                applyWork.append(.housekeeping)
            }
            put(.input(.tick))
            put(.snapshot(.tick(nowNanoseconds: now)))
            idleTicks = isIdle ? idleTicks + 1 : 0
            let pause = idleTicks < Self.idleTicksMin ? 0 : options.housekeepingIntervalNanoseconds
            scheduleTick(after: max(pause, options.tickNanoseconds), timer: timer)
        }
    }

    private var isIdle: Bool { core.isIdleAlone && sender.isIdle && waiters.count == 0 }

    /// Returns to the normal tick if a turn had work or has left some. A read that was answered at once needs no tick.
    private func resumeTicks(after batch: Mailbox.Batch) {
        guard idleTicks > 0, !isIdle || !batch.proposals.isEmpty || !batch.events.allSatisfy(\.isTick) else { return }
        guard exchange(&idleTicks, with: 0) >= Self.idleTicksMin else { return }
        tickTimer += 1
        scheduleTick(after: options.tickNanoseconds, timer: tickTimer)
    }

    /// Handles everything in the mailbox in as few core steps as possible, to share one write and one broadcast.
    private func turn() {
        queues.core.assertCurrent()
        let batch = mailbox.take()
        guard !stopped else { return }
        // Read the clock after taking the batch, so that every leader lease read was requested before this time.
        if core.options.leaderLeaseReads { inputs.append(.clock(nanoseconds: clock.monotonicNanoseconds())) }
        for event in batch.events { handle(event) }
        for read in batch.reads { inputs.append(.read(read)) }
        for read in batch.leaderLeaseReads { inputs.append(.leaderLeaseRead(read)) }
        proposals += batch.proposals
        // An acknowledgement among the inputs may end the gathering.
        if isGathering { stepCore() }
        if !isGathering || batch.events.contains(where: \.isTick) { stepWithProposals() }
        recordLeaderContact()
        flush()
        resumeTicks(after: batch)
    }

    private func handle(_ event: NodeEvent) {
        switch event {
        case .input(let input):
            if input == .tick {
                statusChanged = true
                for notice in unawaited?.tick() ?? [] { transport.send(notice) }
                recordProgress()
                let pairs = core.role == .leader ? reportedPairs : []
                if pairs != core.disconnectedPairs { inputs.append(.disconnected(pairs)) }
            }
            if case .storageLow(let isLow) = input { handleDiskSpaceChange(isLow) }
            inputs.append(input)
        case .messages(let messages):
            for message in messages { receive(message) }
        case .snapshot(let event):
            handle(event)
            compactionFloor.hold(sender.heldIndex)
        case .conditional(let proposal):
            append(proposal)
        }
    }

    /// Notifies the observers. If space is low, also requests a checkpoint so that the log can be compacted.
    private func handleDiskSpaceChange(_ isLow: Bool) {
        if isLow { applyWork.append(.checkpoint) }
        if let space = gauges.current.storage { observers.storageChanged(space) }
    }

    private func receive(_ message: RaftMessage) {
        if case .forward = message.body { forwards.append(message) } else { inputs.append(.message(message)) }
        switch message.body {
        case .snapshotChunk(let chunk):
            stepCore()
            received(chunk, message)
        case .snapshotReply(let reply):
            stepCore()
            received(reply, message)
        case .heartbeat(let heartbeat):
            claimedLeader = (message.from, message.term)
            if message.term >= lastHeartbeat?.term ?? .zero, core.acceptsSender(of: message) {
                lastHeartbeat = (message.term, heartbeat)
            }
            compare(heartbeat, of: message)
        case .heartbeatReply(let reply):
            if message.term == core.currentTerm, core.acceptsSender(of: message) { lastReplies[message.from] = reply }
            compare(reply, of: message)
        case .append:
            claimedLeader = (message.from, message.term)
        case .forward, .readRequest:
            if let notice = unawaited?.recordRequest(from: message.from) { transport.send(notice) }
        case .preVoteRequest, .preVoteReply, .voteRequest, .voteReply, .appendReply, .forwardRefused, .readReply,
            .timeoutNow, .transferRequest:
            break
        }
    }

    /// Records leader contact if this turn's append or heartbeat came from the leader that the core recognizes.
    private func recordLeaderContact() {
        guard let (node, term) = claimedLeader else { return }
        claimedLeader = nil
        if node == lastLeader, term == lastTerm { contactNanoseconds = clock.monotonicNanoseconds() }
    }

    /// Steps the core with the pending inputs followed by `input`. Call it only during a turn.
    func step(_ input: Input) {
        inputs.append(input)
        stepCore()
    }

    func stepCore() {
        guard !inputs.isEmpty else { return }
        core.step(inputs, into: &effects)
        inputs.removeAll(keepingCapacity: true)
        // An effect (a finished snapshot transfer) can step the core again, so iterate over a separate array.
        var pending: [Effect] = []
        swap(&pending, &effects)
        for effect in pending { carryOut(effect) }
    }

    private func carryOut(_ effect: Effect) {
        switch effect {
        case .send(let message):
            if unawaited?.holds(message) != true { transport.send(addingStateChecksum(message)) }
        case .persist(let request):
            logWork.append(.persist(request))
        case .apply(let entries):
            for entry in entries where entry.kind == .configuration { committed(entry) }
            pace.recordCommitted(entries)
            applyWork.append(.entries(entries))
        case .readReady(let reads, let index):
            if waiters.readReady(reads, index: index) { applyWork.append(.hurry) }
        case .readRefused(let reads, let reason):
            waiters.readRefused(reads, reason: reason)
        case .proposalsRefused(let proposals, let reason):
            waiters.proposalsRefused(proposals, reason: reason)
        case .loadEntries(let peer, let from, let bytesMax):
            logWork.append(.load(peer: peer, from: from, through: core.status.lastIndex, bytesMax: bytesMax))
        case .sendSnapshot(let peer):
            perform(
                sender.start(peer: peer, log: logBounds, nowNanoseconds: clock.monotonicNanoseconds()))
            compactionFloor.hold(sender.heldIndex)
        case .stateChanged(let role, let term, let leader):
            if role == .leader, lastRole != .leader { gauges.update { $0.elections += 1 } }
            if role != .leader, lastRole == .leader {
                for notice in unawaited?.releaseNotices() ?? [] { transport.send(notice) }
                perform(sender.abandonAll(nowNanoseconds: clock.monotonicNanoseconds()))
            }
            compactionFloor.hold(sender.heldIndex)
            lastReplies = [:]
            pace.forgetVoters()
            largeProposals.forgetAppends()
            lastRole = role
            lastTerm = term
            lastLeader = leader
            statusChanged = true
        case .configurationChanged(let configuration):
            statusChanged = true
            observers.configurationChanged(configuration)
        case .removedFromCluster:
            statusChanged = true
            observers.removed()
        case .rollbackDetected(let contradiction):
            halt(because: contradiction)
        }
    }

    /// Submits this turn's work to the other queues, once per queue.
    private func flush() {
        if !logWork.isEmpty {
            logWriter.submit(logWork)
            logWork.removeAll(keepingCapacity: true)
        }
        if !applyWork.isEmpty, unawaited?.holds(applyWork, isAwaited: waiters.count > 0) != true {
            applier.submit(applyWork)
            applyWork.removeAll(keepingCapacity: true)
        }
        transport.flush()
        if statusChanged {
            statusChanged = false
            publishStatus()
        }
    }
}
