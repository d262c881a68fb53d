import Raft
import SimulationCheckers

/// The fixture that a scenario runs on: a cluster, blocking client operations, and their history.
///
/// Scenarios are checked against the same invariants and checkers as all other runs.
final class ScenarioFixture: @unchecked Sendable {
    // Sendable: only used on the simulation thread.
    private final class Box<Value>: @unchecked Sendable {
        // Sendable: only used on the simulation thread.
        var value: Value?
    }

    /// The default options: three nodes, a 10 ms tick, a 100 ms election timeout, and a reliable network.
    static var options: SimulatedCluster.Options {
        var options = SimulatedCluster.Options()
        options.core.heartbeatTicks = 1
        options.core.electionTimeoutTicks = 10
        options.core.tickNanoseconds = 10_000_000
        options.node.tickNanoseconds = 10_000_000
        options.driftPerMillionMax = 100
        return options
    }

    let cluster: SimulatedCluster
    let canonical = CanonicalLog()
    private(set) var history = History()
    private var outcome: RunOutcome
    /// The RNG for the scenario's own random choices.
    private(set) var rng: SplitMix64
    private var session: UInt64 = 0
    private var sequence: UInt32 = 0
    var trace: ((String) -> Void)?
    /// The number of messages sent, indexed by `MessageKind.rawValue`.
    private(set) var messages = [Int](repeating: 0, count: MessageKind.allCases.count)
    /// The bytes of all snapshot chunks that were sent, and the size of the last snapshot.
    private(set) var snapshotBytes = (sent: 0, size: 0)
    /// How many of the writes of `beginProbe` have been applied.
    private(set) var servedProbes = 0

    init(seed: UInt64, options: SimulatedCluster.Options) {
        outcome = RunOutcome(seed: seed, profile: .tiny)
        rng = SplitMix64(seed: seed)
        let log = canonical
        cluster = SimulatedCluster(seed: seed, options: options) { node, _ in
            RegisterMachineHost(limits: RegisterLimits(), node: node, log: log)
        }
        cluster.onMessage = { [unowned self] message in
            messages[Int(MessageKind(message.body).rawValue)] += 1
            guard case .snapshotChunk(let chunk) = message.body else { return }
            snapshotBytes = (snapshotBytes.sent + chunk.bytes.count, Int(chunk.totalBytes))
        }
        cluster.monitor.onChange = { [unowned self] node, before, after in
            guard let trace, before?.role != after.role || before?.term != after.term || before?.leader != after.leader
            else { return }
            let leader = after.leader?.description ?? "-"
            trace("\(now / 1_000) us \(node.id) \(after.role.rawValue) \(after.term) leader \(leader)")
        }
    }

    var now: UInt64 { cluster.time.nowNanoseconds }
    var electionTimeout: UInt64 {
        UInt64(cluster.options.core.electionTimeoutTicks) * cluster.options.core.tickNanoseconds
    }
    var nodes: [NodeID] { cluster.ids }
    func others(than node: NodeID) -> [NodeID] { cluster.ids.filter { $0 != node } }
    func term(of node: NodeID) -> Term { cluster.summary(node)?.term ?? .zero }
    func isLeader(_ node: NodeID) -> Bool { cluster.summary(node)?.role == .leader }

    func recordFinding(_ runClass: RunClass, _ text: String) {
        outcome.runClass = max(outcome.runClass, runClass)
        outcome.findings.append(text)
    }

    // MARK: Time

    func begin() throws {
        for id in cluster.ids { try cluster.start(id) }
        try wait("a leader", 100) { self.cluster.leader != nil }
        advance(timeouts: 2)
        let request = Request(client: 1, sequence: 0, action: .open)
        guard let leader = cluster.leader,
            let opened = propose(RegisterCommand.encode(request), on: leader, timeouts: 20)
        else { throw ScenarioError("no session") }
        session = opened.index
    }

    /// Runs the cluster for the given number of election timeouts.
    func advance(timeouts: Double) { cluster.run(forNanoseconds: UInt64(timeouts * Double(electionTimeout))) }

    func wait(_ goal: String, _ timeouts: UInt64, _ holds: () -> Bool) throws {
        guard cluster.run(forNanoseconds: timeouts * electionTimeout, until: holds) || holds() else {
            throw ScenarioError("\(goal) is not reached in \(timeouts) election timeouts")
        }
    }

    // MARK: Clients

    /// Proposes a command and waits for it. Returns nil if it is refused or times out.
    private func propose(_ command: [UInt8], on node: NodeID, timeouts: UInt64) -> Outcome? {
        let answer = Box<Outcome>()
        let isOver = Box<Bool>()
        cluster.raft(node)?.propose(command, timeoutNanoseconds: timeouts * electionTimeout) { result in
            if case .applied(_, let bytes) = result { answer.value = RegisterCommand.decodeOutcome(bytes) }
            isOver.value = true
        }
        cluster.run(forNanoseconds: (timeouts + 1) * electionTimeout) { isOver.value == true }
        return answer.value
    }

    /// Writes a key and waits for the result. Returns whether the write was applied in time.
    @discardableResult
    func write(_ key: UInt32 = 0, on node: NodeID, timeouts: UInt64 = 20, paddingBytes: Int = 0) -> Bool {
        sequence += 1
        let request = Request(
            client: 1, sequence: sequence, session: session, action: .write, key: key, value: sequence)
        let operation = history.invoke(
            Operation(
                client: 1, sequence: sequence, action: .write, key: key, value: sequence, expected: 0,
                node: node.rawValue), atNanoseconds: now)
        let command = RegisterCommand.encode(request, paddingBytes: paddingBytes)
        guard let outcome = propose(command, on: node, timeouts: timeouts) else { return false }
        history.succeed(
            operation, atNanoseconds: now, status: outcome.status, index: outcome.index, result: outcome.value)
        return true
    }

    /// Starts a write without waiting. The result is recorded in the history when it arrives.
    func beginWrite(_ key: UInt32 = 0, on node: NodeID) {
        sequence += 1
        let request = Request(
            client: 1, sequence: sequence, session: session, action: .write, key: key, value: sequence)
        let operation = history.invoke(
            Operation(
                client: 1, sequence: sequence, action: .write, key: key, value: sequence, expected: 0,
                node: node.rawValue), atNanoseconds: now)
        cluster.raft(node)?.propose(
            RegisterCommand.encode(request), timeoutNanoseconds: 20 * electionTimeout
        ) { [self] result in
            guard case .applied(_, let bytes) = result, let outcome = RegisterCommand.decodeOutcome(bytes) else {
                return
            }
            history.succeed(
                operation, atNanoseconds: now, status: outcome.status, index: outcome.index, result: outcome.value)
        }
    }

    /// Starts a write that only shows whether clients are served. It has no session, and therefore changes no register.
    func beginProbe(on node: NodeID) {
        let command = RegisterCommand.encode(Request(client: 2, sequence: 1, action: .write))
        cluster.raft(node)?.propose(command, timeoutNanoseconds: 20 * electionTimeout) { [self] result in
            if case .applied = result { servedProbes += 1 }
        }
    }

    /// Starts a read of `key` without waiting. The result or refusal is recorded in the history when it arrives.
    func beginRead(_ key: UInt32 = 0, on node: NodeID, isLeased: Bool, timeouts: UInt64 = 20) {
        let operation = history.invoke(
            Operation(
                client: 100 + UInt32(history.operations.count), action: .read, key: key,
                consistency: isLeased ? .lease : .linearizable, node: node.rawValue), atNanoseconds: now)
        let done: @Sendable (ReadResult) -> Void = { [self] result in
            guard case .ready = result, let machine = cluster.machine(node) as? RegisterMachine else {
                return history.fail(operation, atNanoseconds: now)
            }
            let reading = machine.read(key: key)
            trace?("\(now / 1_000) us \(node) reads \(reading.value)")
            history.succeed(
                operation, atNanoseconds: now, status: reading.isRetired ? .retired : .done,
                index: reading.applied.index.rawValue, result: reading.value, list: reading.list)
        }
        guard let raft = cluster.raft(node) else { return history.fail(operation, atNanoseconds: now) }
        if isLeased {
            raft.leaderLeaseRead(timeoutNanoseconds: timeouts * electionTimeout, done)
        } else {
            raft.readBarrier(timeoutNanoseconds: timeouts * electionTimeout, done)
        }
    }

    // MARK: Disks

    /// Flips a random bit within the first `bytes` bytes after the header of the node's oldest log segment.
    func damageLog(of node: NodeID, withinBytes bytes: Int) throws {
        let disk = cluster.node(node).disk
        guard let file = try disk.list().filter({ $0.hasSuffix(".log") }).min() else {
            throw ScenarioError("\(node) has no log file")
        }
        let offset = 4_096 + rng.next(below: bytes)
        guard disk.flipBit(in: file, atByte: offset, bit: rng.next(below: 8)) else {
            throw ScenarioError("\(file) of \(node) has no byte \(offset)")
        }
        trace?("\(now / 1_000) us a bit of \(file) of \(node) turns at byte \(offset)")
    }

    // MARK: Network

    func cut(_ from: NodeID, _ to: NodeID) { cluster.network.cut(from: from, to: to) }
    func isolate(_ node: NodeID) { cluster.network.isolate(node, from: cluster.ids) }
    func heal() { cluster.network.reconnectAll() }
    func sent(_ kind: MessageKind) -> Int { messages[Int(kind.rawValue)] }

    // MARK: Results

    func checkResults() {
        for violation in cluster.monitor.violations + canonical.violations { recordFinding(.correctness, violation) }
        for stop in cluster.stops { recordFinding(.correctness, "\(stop.node) stopped itself: \(stop.reason)") }
        for violation in RegisterChecker.check(history).violations { recordFinding(.correctness, violation) }
    }

    func finish() -> RunOutcome {
        outcome.virtualNanoseconds = now
        outcome.eventHash = cluster.time.eventHash
        outcome.events = cluster.time.eventCount
        outcome.leaders = cluster.monitor.leaderCount
        outcome.messages = cluster.network.deliveredCount
        // Running nodes and their timers form reference cycles, which would keep every log in memory.
        for id in nodes { cluster.node(id).end(.kill) }
        cluster.time.discardEvents()
        return outcome
    }
}
