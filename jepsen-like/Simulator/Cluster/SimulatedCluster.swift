import Raft

/// Runs complete nodes (Raft core, log, serial queues, snapshots, state machine) in one process on virtual time.
///
/// A node that halts itself is reported as a failure, unless an injected fault explains it.
public final class SimulatedCluster: @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    /// The cluster size, the options of every node, and the simulated hardware.
    public struct Options {
        public var nodeCount = 3
        public var core = CoreOptions()
        public var node = NodeOptions()
        public var log = LogOptions()
        public var network = NetworkModel()
        /// The maximum time that a disk task waits in its queue.
        public var diskNanosecondsMax: UInt64 = 2_000_000
        public var applyNanosecondsMax: UInt64 = 200_000
        public var processorNanosecondsMax: UInt64 = 10_000
        public var hasSlowDiskTail = false
        /// The maximum clock drift in parts per million. Each node draws its own drift, fast or slow.
        public var driftPerMillionMax: UInt64 = 0
        /// The initial members that start with an older build.
        public var olderBuilds: [NodeID] = []
        public init() {
            core.heartbeatTicks = 2
            core.electionTimeoutTicks = 10
            log.recordBytesMax = 32 << 10
            log.batchBytesMax = 64 << 10
            node.checkpointBytes = 16 << 10
            node.compactionKeepEntries = 20
            node.snapshotChunkBytes = 1 << 10
            log.segmentBytes = 64 << 10
        }
    }

    /// A node that halted itself, and the reason it gave.
    public struct Stop: Sendable {
        public var node: NodeID
        public var reason: String
    }

    public let time = VirtualTime()
    public let network: VirtualNetwork
    public let options: Options
    public let streams: RandomStreams
    /// The IDs of all nodes ever added, in ascending order.
    public private(set) var ids: [NodeID] = []
    public private(set) var stops: [Stop] = []
    public private(set) lazy var monitor = ClusterMonitor(cluster: self)
    private var nodes: [SimulatedNode?]
    private let initialVoters: [NodeID]
    private let makeHost: (NodeID, MemoryDisk) -> any StateMachineHost
    /// Called when a node halts itself, after its process has ended.
    var onStop: (NodeID, String) -> Void = { _, _ in }
    /// Called for every message that a node sends.
    var onMessage: (RaftMessage) -> Void = { _ in }

    /// Creates the initial members without starting them. `makeHost` is called once per node to create the storage of
    /// its state machine.
    public init(seed: UInt64, options: Options, makeHost: @escaping (NodeID, MemoryDisk) -> any StateMachineHost) {
        self.streams = RandomStreams(seed: seed)
        self.network = VirtualNetwork(time: time, model: options.network, random: streams.stream(.network))
        self.options = options
        self.makeHost = makeHost
        self.initialVoters = (1...options.nodeCount).map { NodeID(UInt64($0)) }
        self.nodes = Array(repeating: nil, count: Int(VirtualNetwork.nodeIDMax) + 1)
        network.onSend = { [unowned self] in sent($0) }
        network.isAccepted = { [unowned self] message, start in
            isAccepted(from: message.from, to: message.to, incarnation: message.incarnation, start: start)
        }
        for id in initialVoters {
            addNode(id)
            node(id).isOlderBuild = options.olderBuilds.contains(id)
        }
    }

    /// Returns the configuration that a node bootstraps with. Initial members know each other. A node that joins later,
    /// or that lost its directory, has none until a leader sends one, because a cluster is bootstrapped only once.
    func initialConfiguration(for id: NodeID) -> Configuration {
        initialVoters.contains(id) && !node(id).isDamaged ? Configuration(voters: initialVoters) : .none
    }

    public func addNode(_ id: NodeID) {
        let drift = options.driftPerMillionMax
        var rng = streams.stream(.clock, id.rawValue)
        let clock = VirtualClock(
            time: time, node: id, bootNanoseconds: rng.between(0, 1 << 40),
            driftPerMillion: Int64(rng.between(0, 2 * drift)) - Int64(drift))
        let load = QueueLatency(
            random: streams.stream(.load, id.rawValue), processorNanosecondsMax: options.processorNanosecondsMax,
            applyNanosecondsMax: options.applyNanosecondsMax, diskNanosecondsMax: options.diskNanosecondsMax)
        load.hasSlowDiskTail = options.hasSlowDiskTail
        let disk = MemoryDisk(path: "\(id)")
        nodes[Int(id.rawValue)] = SimulatedNode(
            id: id, host: makeHost(id, disk), disk: disk, clock: clock, latency: load,
            random: streams.stream(.node, id.rawValue))
        ids.append(id)
    }

    public func node(_ id: NodeID) -> SimulatedNode {
        guard let node = nodes[Int(id.rawValue)] else { preconditionFailure("there is no \(id)") }
        return node
    }

    // MARK: Starting and stopping

    public func start(_ id: NodeID) throws {
        try node(id).start(in: self, monitor: monitor)
        connect(id)
    }

    public func crash(_ id: NodeID, _ end: CrashKind = .powerLoss, fate: UnsyncedFate? = nil) {
        network.detach(id)
        node(id).end(end, fate: fate)
    }

    func stopped(_ id: NodeID, _ reason: String) {
        stops.append(Stop(node: id, reason: reason))
        crash(id, stops.count % 2 == 0 ? .kill : .powerLoss)
        onStop(id, reason)
    }

    /// Shuts a node down gracefully, then ends its process. `done` runs once the node has stopped.
    public func stop(_ id: NodeID, done: @escaping @Sendable () -> Void) {
        guard let running = node(id).running else { return }
        running.node.stop { [self] in
            crash(id, .kill)
            done()
        }
    }

    /// The kind of work that a stall delays.
    public enum Stall: Sendable { case log, apply, everything }

    /// Delays all newly submitted work of the given kind on a node until `nanoseconds` have passed.
    public func stall(_ id: NodeID, _ kind: Stall, forNanoseconds nanoseconds: UInt64) {
        guard let running = node(id).running else { return }
        if kind != .apply { running.logQueue.stall(forNanoseconds: nanoseconds) }
        if kind != .log { running.applyQueue.stall(forNanoseconds: nanoseconds) }
        if kind == .everything { running.queues[3].stall(forNanoseconds: nanoseconds) }
    }

    // MARK: Inspection

    public func isRunning(_ id: NodeID) -> Bool { node(id).isRunning }
    public func raft(_ id: NodeID) -> RaftNode? { node(id).running?.node }
    public func machine(_ id: NodeID) -> (any ReplicatedStateMachine)? { node(id).running?.machine }
    public func status(_ id: NodeID) -> CoreStatus? { raft(id)?.statusOnCoreQueue }
    public func summary(_ id: NodeID) -> CoreSummary? { node(id).isRunning ? node(id).lastSummary : nil }
    public func gauges(_ id: NodeID) -> NodeGauges.Values? { raft(id)?.gauges.current }

    /// The running leader with the highest term, if any.
    public var leader: NodeID? {
        var best: (id: NodeID, term: Term)?
        for id in ids {
            guard let current = summary(id), current.role == .leader else { continue }
            if best.map({ $0.term < current.term }) ?? true { best = (id, current.term) }
        }
        return best?.id
    }

    /// Returns the views of all nodes for invariant checking. A running node contributes its current state, and a
    /// stopped node the state it left on disk. A node that lost its directory contributes its state from before the
    /// loss, because other nodes ignore its later messages. If such a node is leader, its current state is included
    /// too.
    func views() -> [ClusterView] {
        var views: [ClusterView] = []
        for id in ids {
            let node = node(id)
            if let lost = node.viewBeforeWipe {
                views.append(lost)
                if node.lastSummary?.role != .leader { continue }
            }
            if let running = node.running {
                views.append(node.view(of: running.node))
            } else if let last = node.lastView {
                views.append(last)
            }
        }
        return views
    }

    /// Performs the connection handshake. Like a real node, a starting node checks with every reachable peer before it
    /// sends Raft messages to any of them.
    private func connect(_ id: NodeID) {
        let started = node(id)
        for other in ids where other != id && isRunning(other) {
            guard started.isRunning else { return }
            guard !network.isCut(from: id, to: other), !network.isCut(from: other, to: id) else { continue }
            let peer = node(other)
            guard
                isAccepted(from: id, to: other, incarnation: started.runs.incarnation, start: started.startCount)
            else { return }
            _ = isAccepted(from: other, to: id, incarnation: peer.runs.incarnation, start: peer.startCount)
        }
    }

    /// Returns whether the receiver accepts the sender. A sender that turns out to run on an outdated copy of its
    /// directory halts.
    private func isAccepted(from: NodeID, to: NodeID, incarnation: UInt64, start: UInt64) -> Bool {
        let sender = node(from)
        guard let finding = node(to).checkHandshake(from: sender, incarnation: incarnation, start: start) else {
            return true
        }
        if sender.isRunning, sender.startCount == start { stopped(sender.id, "\(finding)") }
        return false
    }

    private func sent(_ message: RaftMessage) {
        onMessage(message)
        switch message.body {
        case .voteReply(let reply) where reply.granted: monitor.report(.grantedVote, on: node(message.from))
        case .timeoutNow: monitor.report(.timeoutNowSent, on: node(message.from))
        default: break
        }
    }

    @discardableResult
    public func run(forNanoseconds duration: UInt64, until isDone: () -> Bool = { false }) -> Bool {
        time.run(forNanoseconds: duration, until: isDone)
    }
}
