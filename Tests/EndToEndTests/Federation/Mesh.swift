import Client
import ClusterTools
import Foundation
import JSON
import LegacyPeer
import Testing

/// Real Mneme nodes beside nodes of v0.6.3 that know them, on free ports.
///
/// Tests ask the peers themselves what they hold, and never rely on what Mneme says about them.
struct Mesh {
    struct Options {
        var nodes = 1
        var peers = 2
        /// Stores that must have a write of Mneme, itself included.
        var quorum = 2
        /// The same for writes of the peers.
        var peerQuorum = 1
        var timeoutMilliseconds = 1_000
        var catchUpSeconds = 30
        var arguments: [String] = []
        /// Done to each peer before it starts.
        var configure: @Sendable (Int, inout FormerPeerOptions) -> Void = { _, _ in }
    }

    let real: RealCluster
    let peers: [FormerPeer]
    var client: MemoryClient { real.client }
    var urls: [String] { real.cluster.endpoints.map { "http://\($0)" } }

    /// The peers know each other and the first node of the cluster; no peer catches up unless a test says so.
    static func run(_ options: Options, _ body: (Mesh) async throws -> Void) async throws {
        let peers = (0..<options.peers).map { place in
            var settings = FormerPeerOptions(port: 0)
            settings.quorumWrites = options.peerQuorum
            settings.catchupInterval = .zero
            settings.hostName = "peer-\(place)"
            options.configure(place, &settings)
            return FormerPeer(settings)
        }
        for peer in peers { try await peer.start() }
        let arguments = arguments(
            peers: peers.map(\.url), quorum: options.quorum, timeoutMilliseconds: options.timeoutMilliseconds,
            catchUpSeconds: options.catchUpSeconds)
        let outcome: Result<Void, any Error>
        do {
            outcome = .success(
                try await RealCluster.run(nodes: options.nodes, serveArguments: arguments + options.arguments) { real in
                    let mesh = Mesh(real: real, peers: peers)
                    for peer in peers {
                        try peer.setPeers([mesh.urls[0]] + peers.map(\.url).filter { $0 != peer.url })
                    }
                    try await body(mesh)
                })
        } catch {
            outcome = .failure(error)
        }
        for peer in peers { await peer.stop() }
        try outcome.get()
    }

    static func arguments(
        peers: [String], quorum: Int, timeoutMilliseconds: Int = 1_000, catchUpSeconds: Int = 30
    ) -> [String] {
        [
            "--quorum-writes", "\(quorum)", "--quorum-peers", peers.joined(separator: ","), "--quorum-timeout-ms",
            "\(timeoutMilliseconds)", "--catchup-interval-secs", "\(catchUpSeconds)",
        ]
    }
}

extension Trait where Self == ConditionTrait {
    /// For what takes more than some seconds.
    static var onlyInMesh: Self {
        .enabled(if: ProcessInfo.processInfo.environment["MNEME_MESH"] != nil, "slow: `make mesh` runs it")
    }
}

/// Prints what `make mesh` measures; other runs have no use for it.
func measured(_ text: @autoclosure () -> String) {
    if ProcessInfo.processInfo.environment["MNEME_MESH"] != nil { print(text()) }
}

/// What a node answered, and how long it took.
struct TimedReply {
    var status: Int
    var json: JSONValue
    var retryAfter: String?
    var duration: Duration
    var milliseconds: Int { Int(duration / .milliseconds(1)) }
    var id: String { json["id"]?.stringValue ?? "" }
}

extension MemoryClient {
    /// Any request, once; whatever is answered is an answer.
    @discardableResult
    func ask(
        _ method: String, _ path: String, _ body: JSONValue? = nil, through place: Int = 0, agent: String? = nil
    ) async throws -> TimedReply {
        let start = ContinuousClock.now
        let response = try await sendOnce(
            ClientRequest(
                method: method, target: "/api/v1" + path, headers: agent.map { [.init("X-Agent-Id", $0)] } ?? [],
                body: body?.encoded()),
            to: place, timeoutMilliseconds: 30_000
        ).response
        let duration = ContinuousClock.now - start
        let json = response.bodyBytes.first == UInt8(ascii: "{") ? try JSONValue.parse(response.bodyBytes) : .null
        return TimedReply(
            status: response.status, json: json, retryAfter: response.header("Retry-After"), duration: duration)
    }

    /// `POST /memories`, as a client that expects success.
    @discardableResult
    func remember(
        _ title: String, _ content: String = "text", _ more: JSONObject = JSONObject(), through place: Int = 0,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> String {
        var body = more
        body["title"] = .string(title)
        body["content"] = .string(content)
        let reply = try await ask("POST", "/memories", .object(body), through: place)
        #expect(reply.status == 201, "\(reply.json.text)", sourceLocation: sourceLocation)
        return reply.id
    }

    /// `POST /sync/push` as a node of v0.6.3 sends it.
    @discardableResult
    func push(_ list: String, _ items: [JSONValue]) async throws -> TimedReply {
        var body: JSONObject = JSONObject([("sender_agent_id", "host:elsewhere"), ("memories", [])])
        body[list] = .array(items)
        let reply = try await ask("POST", "/sync/push", .object(body))
        #expect(reply.status == 200, "\(reply.json.text)")
        return reply
    }

    /// All live memories by id, as peers are shown them.
    func allMemories(through place: Int = 0) async throws -> [String: MeshRow] {
        let reply = try await ask("GET", "/sync/since?limit=10000", through: place)
        let rows = (reply.json["memories"]?.arrayValue ?? []).map { MeshRow($0) }
        return Dictionary(rows.map { ($0.id, $0) }) { first, _ in first }
    }
}

/// What two stores have to agree on about a memory.
struct MeshRow: Hashable, CustomStringConvertible {
    var id: String
    var namespace: String
    var title: String
    var content: String

    init(_ json: JSONValue) {
        func text(_ key: String) -> String { json[key]?.stringValue ?? "" }
        (id, namespace, title, content) = (text("id"), text("namespace"), text("title"), text("content"))
    }
    var description: String { "\(id) \(namespace)/\(title): \(content.prefix(20))" }

    /// One element of `memories` in a push.
    static func pushed(
        _ id: String, title: String? = nil, content: String = "text", at time: String = "2026-05-20T10:00:00.250+00:00"
    ) -> JSONValue {
        [
            "id": .string(id), "tier": "long", "namespace": "global", "title": .string(title ?? "title of \(id)"),
            "content": .string(content), "tags": [], "priority": 5, "confidence": 1.0, "source": "api",
            "access_count": 0, "created_at": .string(time), "updated_at": .string(time), "metadata": [:],
        ]
    }
}

extension FormerPeer {
    var rows: [String: MeshRow] {
        Dictionary(memories.map { ($0.id, MeshRow($0.json)) }) { first, _ in first }
    }

    /// `POST /memories`, as a client that expects success.
    @discardableResult
    func remember(_ title: String, _ content: String = "text", _ more: JSONObject = JSONObject()) async throws -> String
    {
        var body = more
        body["title"] = .string(title)
        body["content"] = .string(content)
        let reply = try await call("POST", "/api/v1/memories", .object(body))
        #expect(reply.status == 201, "\(reply.text)")
        return reply.json["id"]?.stringValue ?? ""
    }

    /// The pushes that came, each as the list it filled and its key.
    var heard: [HeardPush] {
        receivedPushes.flatMap { call in
            (call.json.objectValue?.members ?? []).compactMap { member in
                guard let items = member.value.arrayValue, !items.isEmpty else { return nil }
                return HeardPush(list: member.key, count: items.count, key: call.header("Idempotency-Key"))
            }
        }
    }
}

struct HeardPush: Hashable {
    var list: String
    var count = 1
    var key: String?
}

/// Asks again and again until it is so, and fails after the deadline.
/// - Returns: how long it took.
@discardableResult
func eventually(
    _ what: String, within limit: Duration = .seconds(30), sourceLocation: SourceLocation = #_sourceLocation,
    _ holds: () async throws -> Bool
) async throws -> Duration {
    let start = ContinuousClock.now
    while try await !holds() {
        guard ContinuousClock.now < start + limit else {
            Issue.record("not within \(limit): \(what)", sourceLocation: sourceLocation)
            throw CancellationError()
        }
        try await Task.sleep(for: .milliseconds(20))
    }
    return ContinuousClock.now - start
}
