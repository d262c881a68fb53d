import HTTPServer
import Operations
import Synchronization

/// A move between shards, as a step of a sequence.
struct SubtreeMove {
    var pattern: String
    var target: String
    /// The move rests after this many steps of every driver, so that requests meet its hidden rows.
    var rounds: Int
}

/// A fleet of three one-node shards in this process. Its moves advance only between requests.
final class Shards {
    private final class Network: FleetTransport {
        let nodes = Mutex<[String: SingleStore]>([:])

        func send(
            _ request: ShardRequest, to destination: String, at addresses: [String]
        ) async throws(ShardFailure) -> ShardResponse {
            guard let node = nodes.withLock({ $0[addresses[0]] }) else { throw .notSent("the run has ended") }
            do {
                let reply = try await node.send(
                    request.method, request.target, headers: request.headers, body: request.body)
                return ShardResponse(
                    status: reply.status, headers: reply.headers.fields.map { ($0.name.lowercased(), $0.value) },
                    body: reply.body)
            } catch { throw .broken("\(error)") }
        }
    }

    static let names = ["s1", "s2", "s3"]
    static let roundsMax = 200

    let nodes: [SingleStore]
    private(set) var isMoving = false
    private let network = Network()
    private let root: Shard
    private var drivers: [MoveDriver]

    init(options: (_ shard: String) -> OperationOptions) throws {
        // An id ends with its shard's number, as a hint. With zero, the ids equal those of one store.
        let listed = zip(Self.names, UInt64(1)...).map {
            Shard(name: $0, number: 0, identity: $1, addresses: ["http://\($0)"])
        }
        root = listed[0]
        nodes = try listed.map { [network] shard in
            var options = options(shard.name)
            options.fleetTransport = network
            // A request that would wait for the move gets 503 at once.
            options.writeTimeoutMilliseconds = 0
            let node = try SingleStore(identity: shard.identity, options: options)
            let state = FleetState(
                id: 1, secret: Array(repeating: 7, count: FleetState.secretBytes), shardName: shard.name,
                shards: listed, map: FleetMap(root: listed[0].name), isUpgraded: true)
            _ = try node.local.commit(
                CommandEnvelope(timeNanoseconds: options.clockNanoseconds(), command: .fleet(.enter(.init(state)))))
            network.nodes.withLock { $0[shard.addresses[0]] = node }
            return node
        }
        drivers = nodes.map { MoveDriver($0.operations) }
    }

    // The network and the nodes refer to each other.
    deinit { network.nodes.withLock { $0 = [:] } }

    var map: FleetMap? { nodes[0].local.fleet()?.map }

    /// Completes the previous move, and begins this one. The fleet may refuse or abort it.
    func begin(_ move: SubtreeMove) async throws {
        try await finishMove()
        let request = Request(
            "move", "POST", "/fleet/v1/moves", ["pattern": .string(move.pattern), "to": .string(move.target)])
        let reply = try await nodes[0].send(request.with("x-api-key", Agent.root.secret))
        guard reply.status < 300 || reply.status == 409 else { throw Violation("a move cannot begin", reply.text) }
        isMoving = reply.status < 300
        try await drive(rounds: move.rounds)
    }

    func finishMove() async throws { try await drive(rounds: Self.roundsMax) }

    /// It never stops while the subtree is frozen, or before the root knows of a release.
    private func drive(rounds: Int) async throws {
        var mayRest: Bool {
            nodes.compactMap { $0.local.fleet() }.allSatisfy {
                $0.move?.phase != .frozen && $0.map.version <= map?.version ?? 0
            }
        }
        var round = 0
        while isMoving, round < rounds || !mayRest {
            (round, isMoving) = (round + 1, false)
            guard round < Self.roundsMax else { throw Violation("a move does not end", "") }
            for index in drivers.indices {
                switch await drivers[index].step() {
                case .idle: break
                case .advanced, .waiting: isMoving = true
                case .failed(let error): throw Violation("a step of a move fails", "\(error)")
                }
            }
        }
        for node in nodes where node.local.fleet()?.settingsVersion != nodes[0].local.fleet()?.settingsVersion {
            _ = try await FleetCoordinator(node.operations).pullSettings(from: root)
        }
    }
}
