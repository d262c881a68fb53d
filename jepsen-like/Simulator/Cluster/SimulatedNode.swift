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
        var lanes: [VirtualLane]
        var logLane: VirtualLane { lanes[1] }
        var applyLane: VirtualLane { lanes[2] }
    }

    public let id: NodeID
    public let disk: MemoryDisk
    public let clock: VirtualClock
    public let load: LaneLoad
    public let home: any MachineHome
    private(set) var running: Running?
    public private(set) var isPaused = false
    /// The error that made the last start fail, or nil if it succeeded.
    public private(set) var refusal: String?
    /// The number of start attempts so far.
    public private(set) var startCount: UInt64 = 0
    /// The state left by the last process: its term and the durable part of its log.
    var lastView: ClusterView?
    /// The state of a directory that was lost. Leaders may still count the entries that it acknowledged.
    private(set) var viewBeforeWipe: ClusterView?
    var lastGlance: CoreGlance?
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
    /// Whether the node runs an older build, which has feature level 0 and the previous message layout.
    public var isOlderBuild = false
    /// Whether a committed configuration has removed this node.
    public private(set) var wasRemoved = false
    var runs = NodeRuns()
    private var random: SplitMix64
    private var fate: UnsyncedFate?

    init(id: NodeID, home: any MachineHome, disk: MemoryDisk, clock: VirtualClock, load: LaneLoad, random: SplitMix64) {
        self.id = id
        self.home = home
        self.disk = disk
        self.clock = clock
        self.load = load
        self.random = random
    }

    public var isRunning: Bool { running != nil }

    /// Starts a process on this machine.
    /// - Throws: Any error that would prevent a real node from starting. The node stays down.
    func start(in cluster: SimulatedCluster, watch: ClusterWatch) throws {
        guard running == nil else { return }
        startCount += 1
        refusal = nil
        do {
            try open(in: cluster, watch: watch)
        } catch {
            refusal = "\(error)"
            while runs.histories.count < startCount { runs.histories.append(nil) }
            // Close the files that the failed start left open, so that the next start cannot use them.
            end(.kill)
            throw error
        }
    }

    private func open(in cluster: SimulatedCluster, watch: ClusterWatch) throws {
        let options = cluster.options
        var core = options.core
        if isOlderBuild { core.featureLevelMax = 0 }
        try WriteAheadLog.removeSpares(disk: disk)
        let machine = try home.open(featureLevelMax: core.featureLevelMax)
        let observed = WatchedMachine(machine)
        var rng = SplitMix64(seed: random.next())
        let identity = try LogIdentity.readOrFound(
            disk: disk, clusterID: [UInt8](repeating: 7, count: 16), nodeID: id, random: { rng.next() })
        let log = logOptions(options.log)
        core.incarnation = identity.incarnation
        let started = try NodeRecovery.open(disk: disk, identity: identity, logOptions: log, machine: observed)
        let run = try RunCounter.next(disk: disk, incarnation: identity.incarnation)
        try beginRun(incarnation: identity.incarnation)
        let kinds: [VirtualTime.Kind] = [.core, .log, .apply, .background]
        let lanes = kinds.map { VirtualLane(time: cluster.time, kind: $0, node: id, load: load) }
        let transport = VirtualTransport(network: cluster.network, start: startCount)
        let node = RaftNode(
            started: started, nodeID: id, configuration: cluster.founding(for: id), coreOptions: core,
            options: options.node,
            lanes: RaftNode.Lanes(core: lanes[0], log: lanes[1], apply: lanes[2], background: lanes[3]),
            clock: clock, transport: transport, machine: observed, seed: random.next(), run: run,
            gauges: NodeGauges(), observers: observers(watch),
            fail: { [unowned cluster, id] reason in cluster.stopped(id, reason) })
        running = Running(node: node, machine: machine, transport: transport, lanes: lanes)
        lastView = nil
        lastGlance = nil
        configurationIsStale = true
        observed.tell = { [unowned self, unowned watch] moment in watch.moment(moment, on: self) }
        observed.changed = { [unowned self, unowned watch] position in watch.applied(position, on: self) }
        lanes[0].observe = { [unowned self, unowned watch] in watch.coreRan(on: self) }
        cluster.network.attach(id) { [unowned node] in node.receive([$0]) }
        isPaused = false
        node.start()
        watch.coreRan(on: self)
    }

    private func observers(_ monitor: ClusterWatch) -> RaftNode.Observers {
        RaftNode.Observers(
            configurationChanged: { [unowned self, unowned monitor] _ in
                configurationIsStale = true
                monitor.moment(.configurationAppended, on: self)
            },
            configurationCommitted: { [unowned self, unowned monitor] _ in
                monitor.moment(.configurationCommitted, on: self)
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
    func end(_ end: EndOfProcess, fate chosen: UnsyncedFate? = nil) {
        if let running {
            var view = view(of: running.node)
            view.isRunning = false
            lastView = view
            running.transport.end()
            for lane in running.lanes { lane.end() }
            running.node.abandon()
        }
        running = nil
        isPaused = false
        // If the disk already lost power during an operation, the crash must be a power loss.
        if end == .kill, !disk.isPowerLost {
            disk.processKill()
            home.end(.kill)
        } else {
            disk.powerLoss(chosen ?? drawFate())
            home.end(.powerLoss)
        }
    }

    /// Returns this node's view for the cluster invariants. A node that lost its directory has forgotten its votes, so
    /// other nodes must ignore its messages. Its vote is left out because voting again is not a violation.
    func view(of raft: RaftNode) -> ClusterView {
        var view = raft.clusterViewOnCoreLane(incarnation: startCount)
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
        for lane in running.lanes { lane.pause() }
    }

    func resume() {
        guard isPaused, let running else { return }
        isPaused = false
        for lane in running.lanes { lane.resume() }
    }

    /// Ends all stalls of this node.
    func unstall() {
        for lane in running?.lanes ?? [] { lane.unstall() }
    }

    /// Empties the data directory. The node must be down.
    func wipe() {
        precondition(running == nil, "only the directory of a node that is down is wiped")
        disk.wipe()
        home.wipe()
        viewBeforeWipe = lastView
        lastView = nil
        isDamaged = true
    }

    /// Replaces the data directory with an earlier copy. The node must be down. Leaders may still count the entries
    /// that the replaced directory acknowledged.
    func putBack(_ copy: DirectoryCopy) {
        precondition(running == nil, "only the directory of a node that is down is replaced")
        disk.putBack(copy.disk)
        copy.putBackMachine()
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
