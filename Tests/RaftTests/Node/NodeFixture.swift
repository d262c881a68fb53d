import Testing

@testable import Raft
@testable import Simulator

/// Runs a few whole nodes on virtual time, over a network that drops messages only for the nodes in `cut`.
///
/// It is for testing what a node reports to its callers, where the simulator's random faults would interfere.
final class NodeFixture: @unchecked Sendable {
    // Sendable: used only on the thread that runs virtual time.
    final class Host: @unchecked Sendable {
        // Sendable: used only on the thread that runs virtual time.
        let id: NodeID
        let disk = MemoryDisk()
        let storage = ListMachine.Storage()
        var node: RaftNode?
        var machine: ListMachine?
        var effective: [Configuration] = []
        var committed: [Configuration] = []
        var removedCount = 0
        var failures: [String] = []
        var run: UInt32 = 0
        init(id: NodeID) { self.id = id }
    }
    private final class FixtureTransport: Transport, @unchecked Sendable {
        // Sendable: used only on the thread that runs virtual time.
        weak var fixture: NodeFixture?
        init(fixture: NodeFixture) { self.fixture = fixture }
        func send(_ message: RaftMessage) { fixture?.deliver(message) }
        func flush() {}
    }

    private static let logOptions: LogOptions = {
        var options = LogOptions()
        options.segmentBytes = 64 << 10
        options.recordBytesMax = 32 << 10
        options.batchBytesMax = 64 << 10
        return options
    }()

    let time = VirtualTime()
    let initialConfiguration: Configuration
    var core = CoreOptions(heartbeatTicks: 2, electionTimeoutTicks: 10)
    var nodeOptions = NodeOptions()
    var cut: Set<NodeID> = []
    var onSend: (RaftMessage) -> Void = { _ in }
    private(set) var sentCount = 0
    private(set) var hosts: [NodeID: Host] = [:]

    init(initialConfiguration: Configuration) { self.initialConfiguration = initialConfiguration }

    /// Starts a node, reusing the disk and state of its previous run if there was one.
    func start(_ id: UInt64, initialConfiguration: Configuration? = nil) throws {
        let host = hosts[NodeID(id)] ?? Host(id: NodeID(id))
        hosts[host.id] = host
        host.run += 1
        let machine = ListMachine(storage: host.storage)
        var options = core
        options.incarnation = 1_000 + id
        let identity = LogIdentity(
            clusterID: [UInt8](repeating: 7, count: 16), nodeID: host.id, incarnation: options.incarnation)
        let started = try NodeRecovery.open(
            disk: host.disk, identity: identity, logOptions: Self.logOptions, machine: machine)
        let makeQueue = { [time] in VirtualQueue(time: time, delayNanosecondsMax: 1_000) }
        let node = RaftNode(
            started: started, nodeID: host.id, configuration: initialConfiguration ?? self.initialConfiguration,
            coreOptions: options,
            options: nodeOptions,
            queues: RaftNode.Queues(core: makeQueue(), log: makeQueue(), apply: makeQueue(), background: makeQueue()),
            clock: VirtualClock(time: time, node: host.id), transport: FixtureTransport(fixture: self),
            machine: machine,
            seed: id &* 977 &+ UInt64(host.run), run: host.run, gauges: NodeGauges(),
            observers: RaftNode.Observers(
                configurationChanged: { host.effective.append($0) },
                configurationCommitted: { host.committed.append($0) },
                removed: { host.removedCount += 1 }),
            fail: { host.failures.append($0) })
        host.node = node
        host.machine = machine
        node.start()
    }

    /// Stops a node cleanly. Its state machine keeps its contents.
    func stop(_ id: UInt64) {
        let host = hosts[NodeID(id)]
        let done = ResultRecorder<Bool>()
        host?.node?.stop { done.callback("stopped")(true) }
        time.run(forNanoseconds: 1_000_000_000) { !done.all.isEmpty }
        host?.machine?.surviveKill()
        host?.node = nil
    }

    func node(_ id: UInt64) throws -> RaftNode { try #require(hosts[NodeID(id)]?.node) }
    func host(_ id: UInt64) throws -> Host { try #require(hosts[NodeID(id)]) }

    /// The leader with the highest term.
    var leader: UInt64? {
        let leading = hosts.values.compactMap { $0.node?.statusOnCoreQueue }.filter { $0.role == .leader }
        return leading.max { $0.term < $1.term }?.nodeID.rawValue
    }

    @discardableResult
    func run(_ milliseconds: UInt64 = 10_000, until isDone: () -> Bool = { false }) -> Bool {
        time.run(forNanoseconds: milliseconds * 1_000_000, until: isDone)
    }

    /// Runs until there is a leader and every connected node has applied its whole log.
    func runUntilSettled() throws -> UInt64 {
        let settled = run {
            guard let leader, let status = hosts[NodeID(leader)]?.node?.statusOnCoreQueue else { return false }
            return hosts.values.allSatisfy { host in
                guard let node = host.node, !cut.contains(host.id) else { return true }
                let other = node.statusOnCoreQueue
                return other.leader == status.nodeID && other.applied == status.lastIndex
            }
        }
        try #require(settled, "no leader in time")
        return try #require(leader)
    }

    private func deliver(_ message: RaftMessage) {
        sentCount += 1
        onSend(message)
        guard !cut.contains(message.from), !cut.contains(message.to) else { return }
        time.schedule(afterNanoseconds: 200_000) { [self] in
            guard !cut.contains(message.from), !cut.contains(message.to) else { return }
            hosts[message.to]?.node?.receive([message])
        }
    }

    /// Proposes a membership change and runs until it has a result.
    func change(_ change: MembershipChange, on id: UInt64) throws -> ProposalResult? {
        let results = ResultRecorder<ProposalResult>()
        try node(id).changeMembership(change, timeoutNanoseconds: 5_000_000_000, results.callback("change"))
        run { !results.all.isEmpty }
        return results.all.first?.value
    }
}
