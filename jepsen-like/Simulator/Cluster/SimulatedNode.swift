import Raft

/// One simulated machine: a disk and clocks that survive crashes, and at most one running process.
///
/// When a process ends, all of its pending work is discarded.
public final class SimulatedNode: @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    struct Running {
        var node: RaftNode
        var machine: any ReplicatedStateMachine
        var transport: VirtualTransport
        var queues: [VirtualQueue]
        var logQueue: VirtualQueue { queues[1] }
        var applyQueue: VirtualQueue { queues[2] }
    }

    public let id: NodeID
    public let disk: MemoryDisk
    public let clock: VirtualClock
    public let latency: QueueLatency
    public let host: any StateMachineHost
    private(set) var running: Running?
    public private(set) var isPaused = false
    /// The error that made the last start fail, or nil if it succeeded.
    public private(set) var startError: String?
    /// The number of start attempts so far.
    public private(set) var startCount: UInt64 = 0
    /// The state left by the last process: its term and the durable part of its log.
    var lastView: ClusterView?
    /// The state of a directory that was lost. Leaders may still count the entries that it acknowledged.
    private(set) var viewBeforeWipe: ClusterView?
    var lastSummary: CoreSummary?
    /// Whether the directory was wiped, or damaged in a way that a restart cannot repair.
    public private(set) var isDamaged = false
    var firstAppendTerm: Term = .zero
    /// The configuration in effect on this node, or the one in effect when its last process ended.
    var configuration: LoggedConfiguration?
    /// The newest configuration that any process of this node knew to be committed.
    var committedConfiguration: LoggedConfiguration?
    var configurationIsStale = true
    /// The time at which `configuration` took effect on this node.
    var configurationAtNanoseconds: UInt64 = 0
    /// Whether the node runs an older build, which has feature level 0.
    public var isOlderBuild = false
    /// Whether a committed configuration has removed this node.
    public private(set) var wasRemoved = false
    var runs = NodeRuns()
    private var random: SplitMix64
    private var fate: UnsyncedFate?

    init(
        id: NodeID, host: any StateMachineHost, disk: MemoryDisk, clock: VirtualClock, latency: QueueLatency,
        random: SplitMix64
    ) {
        self.id = id
        self.host = host
        self.disk = disk
        self.clock = clock
        self.latency = latency
        self.random = random
    }

    public var isRunning: Bool { running != nil }

    /// Starts a process on this machine.
    /// - Throws: Any error that would prevent a real node from starting. The node stays down.
    func start(in cluster: SimulatedCluster, monitor: ClusterMonitor) throws {
        guard running == nil else { return }
        startCount += 1
        startError = nil
        do {
            try open(in: cluster, monitor: monitor)
        } catch {
            startError = "\(error)"
            while runs.histories.count < startCount { runs.histories.append(nil) }
            // Close the files that the failed start left open, so that the next start cannot use them.
            end(.kill)
            throw error
        }
    }

    private func open(in cluster: SimulatedCluster, monitor: ClusterMonitor) throws {
        let options = cluster.options
        var core = options.core
        if isOlderBuild {
            core.featureLevelMin = 0
            core.featureLevelMax = 0
        }
        try WriteAheadLog.removeSpares(disk: disk)
        let machine = try host.open(featureLevelMax: core.featureLevelMax)
        let observed = ObservedStateMachine(machine)
        var rng = SplitMix64(seed: random.next())
        let identity = try LogIdentity.readOrCreate(
            disk: disk, clusterID: [UInt8](repeating: 7, count: 16), nodeID: id, random: { rng.next() })
        let log = logOptions(options.log)
        core.incarnation = identity.incarnation
        let started = try NodeRecovery.open(disk: disk, identity: identity, logOptions: log, machine: observed)
        let run = try RunCounter.next(disk: disk, incarnation: identity.incarnation)
        try beginRun(incarnation: identity.incarnation)
        let kinds: [VirtualTime.Kind] = [.core, .log, .apply, .background]
        let lanes = kinds.map { VirtualQueue(time: cluster.time, kind: $0, node: id, latency: latency) }
        let transport = VirtualTransport(network: cluster.network, node: id, start: startCount)
        let node = RaftNode(
            started: started, nodeID: id, configuration: cluster.initialConfiguration(for: id), coreOptions: core,
            options: options.node,
            queues: RaftNode.Queues(core: lanes[0], log: lanes[1], apply: lanes[2], background: lanes[3]),
            clock: clock, transport: transport, machine: observed, seed: random.next(), run: run,
            gauges: NodeGauges(), observers: observers(monitor),
            fail: { [unowned cluster, id] reason in cluster.stopped(id, reason) })
        running = Running(node: node, machine: machine, transport: transport, queues: lanes)
        lastView = nil
        lastSummary = nil
        configurationIsStale = true
        observed.onEvent = { [unowned self, unowned monitor] moment in monitor.report(moment, on: self) }
        observed.onPositionChange = { [unowned self, unowned monitor] position in monitor.applied(position, on: self) }
        lanes[0].afterTask = { [unowned self, unowned monitor] in monitor.coreDidRun(on: self) }
        lanes[1].willSync = { [unowned node] in node.statusOnCoreQueue.writesPending > 0 }
        cluster.network.attach(id) { [unowned node] in node.receive([$0]) }
        isPaused = false
        node.start()
        monitor.coreDidRun(on: self)
    }

    private func observers(_ monitor: ClusterMonitor) -> RaftNode.Observers {
        RaftNode.Observers(
            configurationChanged: { [unowned self, unowned monitor] _ in
                configurationIsStale = true
                monitor.report(.configurationAppended, on: self)
            },
            configurationCommitted: { [unowned self, unowned monitor] _ in
                monitor.report(.configurationCommitted, on: self)
            },
            removed: { [unowned self] in wasRemoved = true })
    }

    private func logOptions(_ base: LogOptions) -> LogOptions {
        let salts = SaltSource(seed: random.next())
        var options = base
        options.makeSalt = { salts.next() }
        return options
    }

    /// Ends the process. After a power loss, `fate` determines which unsynced data survives. If it is nil, it is drawn
    /// at random.
    func end(_ end: CrashKind, fate chosen: UnsyncedFate? = nil) {
        if let running {
            var view = view(of: running.node)
            view.isRunning = false
            lastView = view
            running.transport.end()
            for lane in running.queues { lane.end() }
            running.node.abandon()
        }
        running = nil
        isPaused = false
        // If the disk already lost power during an operation, the crash must be a power loss.
        if end == .kill, !disk.isPowerLost {
            disk.processKill()
            host.end(.kill)
        } else {
            disk.powerLoss(chosen ?? drawFate())
            host.end(.powerLoss)
        }
    }

    /// Returns this node's view for the cluster invariants. A node that lost its directory has forgotten its votes, so
    /// other nodes must ignore its messages. Its vote is left out because voting again is not a violation.
    func view(of raft: RaftNode) -> ClusterView {
        var view = raft.clusterViewOnCoreQueue(incarnation: startCount)
        if isDamaged { view.vote = nil }
        return view
    }

    private func drawFate() -> UnsyncedFate {
        switch random.next(below: 10) {
        case 0: .kept
        case 1, 2: .lost
        default: .torn(seed: random.next())
        }
    }

    func pause() {
        guard !isPaused, let running else { return }
        isPaused = true
        for lane in running.queues { lane.pause() }
    }

    func resume() {
        guard isPaused, let running else { return }
        isPaused = false
        for lane in running.queues { lane.resume() }
    }

    /// Ends all stalls of this node.
    func unstall() {
        for lane in running?.queues ?? [] { lane.unstall() }
    }

    /// Empties the data directory. The node must be down.
    func wipe() {
        precondition(running == nil, "only the directory of a node that is down is wiped")
        disk.wipe()
        host.wipe()
        viewBeforeWipe = lastView
        lastView = nil
        isDamaged = true
    }

    /// Replaces the data directory with an earlier copy. The node must be down. Leaders may still count the entries
    /// that the replaced directory acknowledged.
    func restore(_ copy: DirectoryCopy) {
        precondition(running == nil, "only the directory of a node that is down is replaced")
        disk.restore(copy.disk)
        copy.restoreStateMachine()
        viewBeforeWipe = lastView
        lastView = nil
        isDamaged = true
    }

    func drawMark() -> UInt64 { random.next() | 1 }

    func markDamaged() { isDamaged = true }
}

/// Generates log segment salts deterministically from a seed.
private final class SaltSource: @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    private var random: SplitMix64
    init(seed: UInt64) { random = SplitMix64(seed: seed) }
    func next() -> UInt64 { random.next() }
}
