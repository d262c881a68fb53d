import Synchronization

@testable import API
@testable import HTTPServer
@testable import Operations

/// Connects the HTTP APIs of in-process clusters, and injects faults between them.
final class TestNetwork: FleetTransport {
    /// What happens to one request.
    enum Fate {
        case delivered, refused
        /// The request takes effect, and its sender does not learn that.
        case answerLost
    }

    typealias Interceptor = @Sendable (ShardRequest, _ address: String) async -> Fate

    private struct State {
        var nodes: [String: MemoryAPI] = [:]
        var stopped = Set<String>()
        var sent: [(request: ShardRequest, address: String)] = []
        var interceptor: Interceptor?
    }

    private let state = Mutex(State())

    /// The requests that were delivered.
    var sent: [(request: ShardRequest, address: String)] { state.withLock { $0.sent } }

    /// Nil frees the address.
    func listen(_ api: MemoryAPI?, at address: String) { state.withLock { $0.nodes[address] = api } }
    func clearSent() { state.withLock { $0.sent = [] } }
    /// Calls `interceptor` before each delivery.
    func intercept(_ interceptor: Interceptor?) { state.withLock { $0.interceptor = interceptor } }
    fileprivate func stop(_ address: String) { state.withLock { _ = $0.stopped.insert(address) } }
    fileprivate func start(_ address: String) { state.withLock { _ = $0.stopped.remove(address) } }
    fileprivate func close() { state.withLock { $0 = State() } }

    func send(
        _ request: ShardRequest, to destination: String, at addresses: [String]
    ) async throws(ShardFailure) -> ShardResponse {
        for address in addresses {
            let fate = await state.withLock({ $0.interceptor })?(request, address) ?? .delivered
            let node = state.withLock { $0.stopped.contains(address) ? nil : $0.nodes[address] }
            guard let node, fate != .refused else { continue }
            state.withLock { $0.sent.append((request, address)) }
            let response = await Self.deliver(request, to: node)
            if fate == .answerLost { throw .broken("the answer was lost") }
            if response.header(ShardResponse.wrongNodeHeader) == nil { return response }
        }
        throw .notSent("connection refused")
    }

    private static func deliver(_ request: ShardRequest, to node: MemoryAPI) async -> ShardResponse {
        let parts = request.target.splitOnce("?")
        var received = APIRequest(
            method: request.method, path: parts?.before ?? request.target, rawQuery: parts?.after,
            headers: APIHeaders(request.headers.map { ($0.name, $0.value) }), body: request.body)
        received.source = RequestSource(address: "127.0.0.1")
        let answer = await node.respond(to: received)
        var response = ShardResponse(
            status: answer.status, headers: answer.headers.fields.map { ($0.name.lowercased(), $0.value) },
            body: answer.body)
        if let stream = answer.stream {
            response.stream = { sink in try await stream(BodyWriter { try await sink(Array($0)) }) }
        }
        return response
    }
}

/// Clusters of one in-process node each, named `s1`, `s2` and so on, at `http://s1`, `http://s2` and so on.
final class TestFleet: @unchecked Sendable {
    let network = TestNetwork()
    let names: [String]
    /// Never changes after `init`.
    private let clusters: [String: APIFixture]

    /// Creates clusters that can reach each other, and are in no fleet.
    /// - Parameter levels: The feature levels of the stores into which a saved log is to be replayed.
    init(
        unjoined count: Int, embedding: EmbeddingService? = nil, levels: [String: UInt16] = [:],
        configure: (_ shard: String, inout OperationOptions) -> Void = { _, _ in }
    ) throws {
        names = (1...count).map { "s\($0)" }
        var clusters: [String: APIFixture] = [:]
        for (index, name) in names.enumerated() {
            let cluster = try APIFixture(
                featureLevel: levels[name] ?? FeatureLevel.max, identity: UInt64(index + 1), embedding: embedding
            ) { [network] in
                $0.fleetTransport = network
                configure(name, &$0)
            }
            network.listen(cluster.api, at: Self.address(of: name))
            clusters[name] = cluster
        }
        self.clusters = clusters
    }

    /// Creates a fleet whose root is `s1`.
    /// - Parameter placements: The shard of each subtree.
    convenience init(
        shards count: Int, placing placements: [String: String] = [:], embedding: EmbeddingService? = nil,
        configure: (_ shard: String, inout OperationOptions) -> Void = { _, _ in }
    ) async throws {
        try self.init(unjoined: count, embedding: embedding, configure: configure)
        let shards = names.enumerated().map { index, name in
            Shard(
                name: name, number: UInt16(index + 1), identity: UInt64(index + 1), addresses: [Self.address(of: name)])
        }
        var map = FleetMap(root: "s1")
        for (pattern, shard) in placements.sorted(by: { $0.key < $1.key }) {
            map = map.moving(try Subtree(pattern: pattern), to: shard, move: map.version + 1)
        }
        for name in names {
            let secret = [UInt8](repeating: 7, count: FleetState.secretBytes)
            let state = FleetState(
                id: 1, secret: secret, shardName: name, shards: shards, map: map, isUpgraded: true)
            try await apply(.fleet(.enter(EnterFleetCommand(state))), on: name)
        }
    }

    deinit { network.close() }

    static func address(of shard: String) -> String { "http://\(shard)" }

    subscript(shard: String) -> APIFixture {
        guard let cluster = clusters[shard] else { preconditionFailure("the fleet has no shard \(shard)") }
        return cluster
    }

    func node(_ shard: String) -> KeyedNode { KeyedNode(self[shard]) }

    /// Makes a shard refuse connections from the others.
    func stop(_ shard: String) { network.stop(Self.address(of: shard)) }
    func start(_ shard: String) { network.start(Self.address(of: shard)) }

    /// Makes a shard report a feature level below `FeatureLevel.min`, or its own again.
    func setOutdated(_ shard: String, _ isOutdated: Bool = true) {
        self[shard].service.reportedLevel.withLock { $0 = isOutdated ? FeatureLevel.min - 1 : nil }
    }

    func advance(seconds: Int64) { for name in names { self[name].clock.advance(seconds: seconds) } }

    /// Gives a subtree to a shard by changing maps. It moves no rows.
    /// - Parameter shards: The shards that learn of it. The default is all.
    func place(_ pattern: String, on shard: String, telling shards: [String]? = nil) async throws {
        let maps = names.compactMap { self[$0].service.fleet()?.map }
        guard let map = maps.max(by: { $0.version < $1.version }) else { preconditionFailure("no fleet was founded") }
        let next = map.moving(try Subtree(pattern: pattern), to: shard, move: map.version + 1)
        for name in shards ?? names { try await apply(.fleet(.adopt(AdoptSettingsCommand(map: next))), on: name) }
    }

    /// Stores a memory without asking whether another shard has its id.
    func store(id: String, in namespace: String) async throws {
        let store = StoreCommand(
            id: id, tier: .long, namespace: namespace, title: id, content: "lantern", tags: [], priority: 5,
            confidence: 1, source: "api", at: self["s1"].operations.now().text, expiresAt: nil, metadata: "{}")
        try await apply(.store(store), on: self["s1"].operations.fleetView.fleetMap()?.owner(of: namespace) ?? "s1")
    }

    /// Applies a command on one shard, as its own node would propose it.
    func apply(_ command: Command, on shard: String) async throws {
        let operations = self[shard].operations
        let committed = try await operations.submit(command, .fleet, needs: .admin, at: operations.now())
        if case .refused = committed.outcome { throw operations.refusal(committed) }
    }
}
