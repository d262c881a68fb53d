import API
import JSON
import Operations
import Synchronization

/// Simulates three shards whose subtrees move while clients work, with lost, late and repeated messages and proposals.
///
/// Routing, gathering, the drivers of moves, the settings and the stores are the product's own. Every node drives moves,
/// as a former leader would.
public actor FleetRun {
    struct Node {
        var service: SimulatedNode
        var operations: MemoryOperations
        var api: MemoryAPI

        var shard: SimulatedShard { service.shard }

        init(_ service: SimulatedNode, _ options: OperationOptions) {
            self.service = service
            operations = MemoryOperations(service: service, options: options)
            api = MemoryAPI(operations)
        }
    }

    struct Answer {
        var status: Int
        var json: JSONValue
        var version: Int?
        /// The shard that served the request.
        var shard: String

        var memories: [JSONValue] { json["memories"]?.arrayValue ?? [] }
    }

    static let namespaces = ["east", "east/a", "east/b", "west/a", "west/b", "home"]
    static let shardNames = ["s1", "s2", "s3"]
    /// After the clients' time, everything must finish within this time.
    private static let settlingMilliseconds: Int64 = 60_000

    let scheduler: Scheduler
    let faults: Faults
    let shards: [SimulatedShard]
    let nodes: [Node]
    let owners = OwnerWatch()
    var clients = Clients()
    var report = FleetReport()
    private let workload: FleetWorkload
    private let workMilliseconds: Int64
    private let modelClock = ModelClock()
    private let network: SimulatedNetwork
    private let trace: (@Sendable (String) -> Void)?
    private var isOver = false

    /// Runs one seed on the calling thread. A seed always gives the same run.
    /// - Parameter seconds: How long the clients work, in virtual time.
    public static func perform(
        _ workload: FleetWorkload, seed: UInt64, seconds: Int? = nil, trace: (@Sendable (String) -> Void)? = nil
    ) throws -> FleetReport {
        let scheduler = Scheduler(seed: seed)
        if workload == .operators { return try scheduler.run(OperatorRun(scheduler, trace: trace).perform) }
        let run = try FleetRun(workload, seconds: seconds ?? (workload == .model ? 12 : 20), scheduler, trace: trace)
        return try scheduler.run(run.perform)
    }

    private init(
        _ workload: FleetWorkload, seconds: Int, _ scheduler: Scheduler, trace: (@Sendable (String) -> Void)?
    ) throws {
        let faults = Faults(scheduler)
        let network = SimulatedNetwork(faults)
        (self.scheduler, self.faults, self.network, self.trace) = (scheduler, faults, network, trace)
        (self.workload, workMilliseconds) = (workload, Int64(seconds) * 1_000)
        shards = try zip(1..., Self.shardNames).map { [owners] identity, name in
            try SimulatedShard(name: name, identity: identity, faults: faults, didCommit: owners.check)
        }
        nodes = shards.flatMap { [modelClock] shard in
            [true, false].map { isLeader in
                var options = Self.options(on: scheduler)
                options.fleetTransport = network
                if workload == .faults { options.sharedIndex = Self.arbitraryIndex(on: scheduler) }
                if workload == .model { modelClock.drive(&options) { shard.identity } }
                let node = Node(SimulatedNode(shard: shard, isLeader: isLeader), options)
                network.nodes.withLock {
                    $0[Self.address(shard.name, isLeader)] = .init(shard: shard.name, api: node.api)
                }
                return node
            }
        }
    }

    /// Without timeouts, a node never sleeps on real time. It answers 503, and the client tries again.
    static func options(on scheduler: Scheduler) -> OperationOptions {
        var options = OperationOptions(
            clockNanoseconds: { scheduler.nanoseconds }, random: { scheduler.next() }, writeTimeoutMilliseconds: 0,
            readTimeoutMilliseconds: 0)
        options.logger.logLevel = .critical
        return options
    }

    /// Returns a fake shared index that answers with a random namespace, ignoring contents and grants. Some nodes
    /// never reach it.
    private static func arbitraryIndex(on scheduler: Scheduler) -> SharedIndexClient {
        let isDown = scheduler.chance(percent: 25)
        return SharedIndexClient(shardsMax: 1) { (_) throws(SharedIndexClient.Failure) in
            if isDown { throw .init("it is down") }
            let identities = shardNames.indices.map { "000000000000000\($0 + 1)" }
            let answer: JSONValue = [
                "namespaces": [.string(scheduler.pick(namespaces))], "searched": .strings(identities),
            ]
            return answer.encoded()
        }
    }

    private static func address(_ shard: String, _ isLeader: Bool) -> String { "http://\(shard)-\(isLeader ? 1 : 2)" }

    var isWorking: Bool { scheduler.milliseconds < workMilliseconds }
    var hasTime: Bool { scheduler.milliseconds < workMilliseconds + Self.settlingMilliseconds }
    /// What each shard's leader knows about the fleet.
    var states: [FleetState] { shards.compactMap { $0.leader.store.fleet() } }

    func violate(_ promise: FleetPromise, _ text: String) {
        trace?("\(scheduler.milliseconds) ms: BROKEN \(promise): \(text)")
        report.violations[promise] = report.violations[promise] ?? "at \(scheduler.milliseconds) ms, \(text)"
    }

    private func perform() async throws -> FleetReport {
        defer {
            isOver = true
            // The network and the nodes refer to each other.
            network.nodes.withLock { $0 = [:] }
            owners.watch([])
            faults.end()
        }
        enterFleet()
        for node in nodes { scheduler.spawn { await self.runJobs(of: node) } }
        if workload == .faults {
            await prepareClients()
            faults.state.withLock { $0.percent = scheduler.pick([1, 2, 5]) }
            let work = (0..<Clients.count).map { client -> Faults.Action in { await self.work(as: client) } }
            await whileSubtreesMove(work + [{ @Sendable in await self.stopShards() }])
            await checkFinalState()
            await checkIndependence()
        } else {
            let model = try ModelClient(self, scheduler, modelClock)
            await whileSubtreesMove([{ await model.work() }])
            await model.checkFinalState()
        }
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
                shards: listed, map: FleetMap(root: Self.shardNames[0]), isUpgraded: true)
            let command = Command.fleet(.enter(EnterFleetCommand(state)))
            shard.catchUp(
                to: shard.commit(CommandEnvelope(timeNanoseconds: scheduler.nanoseconds, command: command)).index)
        }
        owners.watch(shards)
    }

    /// Does what a node does in the background: it applies the log, follows the root's settings and drives moves.
    private func runJobs(of node: Node) async {
        let newDriver = { MoveDriver(node.operations, pageItemsMax: self.scheduler.pick([8, 32, 64])) }
        var driver = newDriver()
        let isLeader = node.service.isLeader
        while !isOver {
            if !isLeader, !faults.strikes() { node.shard.catchUp(to: node.shard.lastIndex) }
            if let fleet = node.shard.leader.store.fleet(), !fleet.isRoot,
                let root = fleet.shard(named: fleet.map.root),
                scheduler.chance(percent: 5)
            {
                // A failed poll is repeated later, as on a real node.
                _ = try? await FleetCoordinator(node.operations).pullSettings(from: root)
            }
            // A new leader knows nothing of the pass that the former one began.
            if faults.strikes(), scheduler.chance(percent: 20) { driver = newDriver() }
            if case .advanced = await driver.step(), isLeader || scheduler.chance(percent: 70) { continue }
            await scheduler.wait(upTo: isLeader ? 40 : 400)
        }
    }

    private func stopShards() async {
        while isWorking {
            await scheduler.wait(upTo: 4_000)
            faults.stop([scheduler.pick(Self.shardNames)], silently: scheduler.chance(percent: 30))
            await scheduler.wait(upTo: 700)
            faults.stop([])
        }
    }

    // MARK: Requests

    @discardableResult
    func send(
        _ method: String, _ target: String, _ body: JSONValue? = nil, headers: [(String, String)] = [],
        key: String? = nil, through given: Node? = nil
    ) async -> Answer {
        let node = given ?? scheduler.pick(nodes)
        let credential = (key ?? clients.administratorKey).map { [("x-api-key", $0)] } ?? []
        let response = await node.api.respond(
            method, target, headers: [("content-type", "application/json")] + credential + headers,
            body: body?.encoded() ?? [])
        report.requests += 1
        let text = String(decoding: response.body.prefix(200), as: UTF8.self)
        trace?("\(scheduler.milliseconds) ms: \(node.shard.name) \(method) \(target): \(response.status) \(text)")
        // The status says enough about a body that is not JSON.
        let json = (try? JSONValue.parse(response.body)) ?? .null
        return Answer(
            status: response.status, json: json,
            version: response.header("etag").flatMap { Int($0.filter(\.isNumber)) },
            shard: response.header(ShardEnvelope.shardHeader) ?? node.shard.name)
    }

    /// Sends a request through random nodes until it gets another answer than 503.
    func insist(
        _ method: String, _ target: String, _ body: JSONValue? = nil, headers: [(String, String)] = []
    ) async -> Answer {
        while true {
            let answer = await send(method, target, body, headers: headers)
            guard answer.status == 503 else { return answer }
            guard hasTime else {
                violate(.history, "\(method) \(target) is never accepted")
                return answer
            }
            // A long pause lets a move and other writes happen before the next attempt.
            await scheduler.wait(upTo: workload == .model ? 50 : scheduler.pick([20, 20, 200, 1_500]))
        }
    }
}
