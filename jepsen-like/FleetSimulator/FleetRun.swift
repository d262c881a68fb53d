import API
import JSON
import Operations
import SimulationCheckers
import Synchronization

/// What a fleet promises. `docs/internals/fleet.md` lists the invariants behind these.
public enum FleetPromise: String, CaseIterable, Sendable {
    /// No two shards serve a namespace, and each move ends with one owner.
    case owner
    /// Each memory is linearizable, and a repeated or conditional write takes effect as promised.
    case history
    /// A gathered answer has each memory once, or names a missing shard. A memory is always found by its id.
    case coverage
    /// A key sees nothing outside its grants.
    case grants
    /// Copies that follow the shards' feeds become equal to the fleet.
    case feed
    /// A shard serves its own namespaces without the root.
    case independence
}

/// The result of one simulated fleet.
public struct FleetReport: Hashable, Sendable {
    /// The first violation of each broken promise.
    public var violations: [FleetPromise: String] = [:]
    public var requests = 0
    public var finishedMoves = 0
    public var milliseconds: Int64 = 0
}

/// Simulates three shards whose subtrees move while clients work, with lost, late and repeated messages and proposals.
///
/// Routing, gathering, the drivers of moves, the settings and the stores are the product's own. Every node drives moves,
/// as a former leader would.
public actor FleetRun {
    struct Node {
        var shard: SimulatedShard
        var operations: MemoryOperations
        var api: MemoryAPI
    }

    static let namespaces = ["east", "east/a", "east/b", "west/a", "west/b", "home"]
    private static let patterns = ["east", "east", "east/a", "west", "west/b"]
    private static let shardNames = ["s1", "s2", "s3"]
    private static let faultyMilliseconds: Int64 = 20_000
    /// After the faults have ended, everything must finish within this time.
    private static let settlingMilliseconds: Int64 = 60_000

    let scheduler: Scheduler
    let faults: Faults
    let nodes: [Node]
    let trace: (@Sendable (String) -> Void)?
    var clients = Clients()
    var report = FleetReport()
    private let shards: [SimulatedShard]
    private let network: SimulatedNetwork
    private let owners = OwnerWatch()
    private var deadline = Int64.max
    private var isOver = false

    /// Runs one seed on the calling thread. A seed always gives the same run.
    public static func perform(seed: UInt64, trace: (@Sendable (String) -> Void)? = nil) throws -> FleetReport {
        let scheduler = Scheduler(seed: seed)
        let run = try FleetRun(scheduler, trace: trace)
        let result = Mutex<FleetReport?>(nil)
        scheduler.spawn {
            let report = await run.perform()
            result.withLock { $0 = report }
        }
        scheduler.run()
        guard let report = result.withLock({ $0 }) else { fatalError("seed \(seed): a task waits for real time") }
        return report
    }

    private init(_ scheduler: Scheduler, trace: (@Sendable (String) -> Void)?) throws {
        let faults = Faults(scheduler)
        let network = SimulatedNetwork(faults)
        (self.scheduler, self.faults, self.network, self.trace) = (scheduler, faults, network, trace)
        shards = try zip(1..., Self.shardNames).map { [owners] identity, name in
            try SimulatedShard(name: name, identity: identity, faults: faults, didCommit: owners.check)
        }
        // Without timeouts, a node never sleeps on real time. It answers 503, and the client tries again.
        // Pages stay small and recalls touch nothing, because a node does such work on other threads.
        var options = OperationOptions(
            clockNanoseconds: { scheduler.nanoseconds }, random: { scheduler.next() }, writeTimeoutMilliseconds: 0,
            readTimeoutMilliseconds: 0)
        options.fleetTransport = network
        options.logger.logLevel = .critical
        nodes = shards.flatMap { shard in
            [true, false].map { isLeader in
                let service = SimulatedNode(shard: shard, isLeader: isLeader)
                let operations = MemoryOperations(service: service, options: options)
                let api = MemoryAPI(operations)
                network.nodes.withLock { $0[Self.address(shard.name, isLeader)] = .init(shard: shard.name, api: api) }
                return Node(shard: shard, operations: operations, api: api)
            }
        }
    }

    private static func address(_ shard: String, _ isLeader: Bool) -> String { "http://\(shard)-\(isLeader ? 1 : 2)" }

    var hasFaults: Bool { faults.state.withLock { $0.percent > 0 } }
    var hasTime: Bool { scheduler.milliseconds < deadline }

    func violate(_ promise: FleetPromise, _ text: String) {
        trace?("\(scheduler.milliseconds) ms: BROKEN \(promise): \(text)")
        report.violations[promise] = report.violations[promise] ?? "at \(scheduler.milliseconds) ms, \(text)"
    }

    private func perform() async -> FleetReport {
        deadline = Self.faultyMilliseconds + Self.settlingMilliseconds
        enterFleet()
        for node in nodes { scheduler.spawn { await self.runJobs(of: node) } }
        await prepareClients()
        faults.state.withLock { $0.percent = scheduler.pick([1, 2, 5]) }
        await withTaskGroup { group in
            group.addTask { await self.injectFaults() }
            group.addTask { await self.moveSubtrees() }
            for client in 0..<Clients.count { group.addTask { await self.work(as: client) } }
        }
        await checkLastMove()
        await checkFinalState()
        await checkWithoutRoot()
        if let text = owners.violation { violate(.owner, text) }
        isOver = true
        // The network and the nodes refer to each other.
        network.nodes.withLock { $0 = [:] }
        owners.watch([])
        report.finishedMoves = owners.handovers
        report.milliseconds = scheduler.milliseconds
        return report
    }

    private func enterFleet() {
        let listed = shards.map { shard in
            Shard(
                name: shard.name, number: UInt16(shard.identity), identity: shard.identity,
                addresses: [true, false].map { Self.address(shard.name, $0) })
        }
        for shard in shards {
            let state = FleetState(
                id: 1, secret: Array(repeating: 7, count: FleetState.secretBytes), shardName: shard.name,
                shards: listed, map: FleetMap(root: Self.shardNames[0]))
            let command = Command.fleet(.enter(EnterFleetCommand(state)))
            shard.catchUp(
                to: shard.commit(CommandEnvelope(timeNanoseconds: scheduler.nanoseconds, command: command)).index)
        }
        owners.watch(shards)
    }

    /// Does what a node does in the background: it applies the log, follows the root's settings and drives moves.
    private func runJobs(of node: Node) async {
        let newDriver = { MoveDriver(node.operations, pageItemsMax: self.scheduler.pick([4, 16, 32])) }
        var driver = newDriver()
        let isLeader = nodes.first { $0.shard === node.shard }?.operations === node.operations
        while !isOver {
            if !isLeader, !faults.strikes() { node.shard.catchUp(to: node.shard.lastIndex) }
            if let fleet = node.shard.leader.store.fleet(), !fleet.isRoot,
                let root = fleet.shard(named: fleet.map.root),
                scheduler.chance(percent: 5)
            {
                // A failed poll is repeated later, as on a real node.
                _ = try? await node.operations.pullSettings(from: root)
            }
            // A new leader knows nothing of the pass that the former one began.
            if faults.strikes(), scheduler.chance(percent: 20) { driver = newDriver() }
            if case .advanced = await driver.step(), isLeader || scheduler.chance(percent: 70) { continue }
            await scheduler.wait(upTo: isLeader ? 40 : 400)
        }
    }

    private func injectFaults() async {
        while scheduler.milliseconds < Self.faultyMilliseconds {
            await scheduler.wait(upTo: 4_000)
            faults.state.withLock { $0.stoppedShard = scheduler.pick(Self.shardNames) }
            await scheduler.wait(upTo: 700)
            faults.state.withLock { $0.stoppedShard = nil }
        }
        faults.state.withLock { $0.percent = 0 }
    }

    /// Begins one move after another, and tries to abort a third of them.
    private func moveSubtrees() async {
        while hasFaults {
            await scheduler.wait(upTo: 200)
            let move: JSONValue = [
                "pattern": .string(scheduler.pick(Self.patterns)), "to": .string(scheduler.pick(Self.shardNames)),
            ]
            let begun = await send("POST", "/fleet/v1/moves", move)
            guard let number = begun.json["number"]?.integerValue, scheduler.chance(percent: 33) else { continue }
            await scheduler.wait(upTo: scheduler.pick([200, 800, 2_000]))
            await send("DELETE", "/fleet/v1/moves/\(number)")
        }
    }

    /// Waits for the last move to end, and for every shard to have one map and no hidden rows.
    private func checkLastMove() async {
        // Late messages may still be under way.
        let quiet = scheduler.milliseconds + 8_000
        while hasTime {
            await scheduler.wait(upTo: 1_000)
            let states = shards.compactMap { $0.leader.store.fleet() }
            guard scheduler.milliseconds > quiet, states.allSatisfy({ $0.move == nil && $0.map == states[0].map })
            else { continue }
            if await send("GET", "/fleet/v1/status").json["move"] ?? .null == .null { return }
        }
        let states = shards.compactMap { $0.leader.store.fleet() }.map { "\($0), \($0.move.map { "\($0)" } ?? "idle")" }
        violate(.owner, "the last move does not end: \(states.joined(separator: "; "))")
    }

    private func checkWithoutRoot() async {
        guard hasTime, let map = shards[0].leader.store.fleet()?.map else { return }
        faults.state.withLock { $0.stoppedShard = map.root }
        for register in clients.registers where map.owner(of: register.namespace) != map.root {
            let node = scheduler.pick(nodes.filter { $0.shard.name != map.root })
            let statuses = [
                await send("POST", "/api/v1/memories", register.body(content: "0"), through: node).status,
                await send("GET", register.path, through: node).status,
                await send(
                    "GET", "/api/v1/recall?touch=false&context=register&namespace=\(register.namespace)", through: node
                )
                .status,
            ]
            // A recall also reads the ancestors of its namespace.
            let readsRoot = register.namespace.split(separator: "/").first.map { map.owner(of: String($0)) } == map.root
            guard statuses != [201, 200, readsRoot ? statuses[2] : 200] else { continue }
            violate(.independence, "a store, a get and a recall in \(register.namespace) got \(statuses)")
        }
    }
}

/// Checks after every commit that no two shards serve the same namespace.
private final class OwnerWatch: Sendable {
    private struct State {
        var shards: [SimulatedShard] = []
        var violation: String?
        var versions = Set<UInt64>()
    }

    private let state = Mutex(State())

    var violation: String? { state.withLock { $0.violation } }
    /// The number of moves that have changed a map.
    var handovers: Int { state.withLock { $0.versions.count { $0 > 0 } } }

    func watch(_ shards: [SimulatedShard]) { state.withLock { $0.shards = shards } }

    @Sendable func check() {
        state.withLock { state in
            let fleets = state.shards.compactMap { $0.leader.store.fleet() }
            state.versions.formUnion(fleets.map(\.map.version))
            for namespace in FleetRun.namespaces where state.violation == nil {
                let owners = fleets.filter { $0.owns(namespace) }.map(\.shardName)
                if owners.count > 1 { state.violation = "\(namespace) has the owners \(owners)" }
            }
        }
    }
}
