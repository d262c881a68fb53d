import Client
import ClusterTools
import Foundation
import JSON
import LegacyPeer
import Testing

/// A real Mneme cluster federated with v0.6.3 nodes, all on free ports.
///
/// Tests read a peer's contents from the peer itself and never rely on Mneme's reports about it.
struct Mesh {
    struct Options {
        var nodes = 1
        var peers = 2
        /// The write quorum of Mneme: the number of stores, including Mneme, that must have a write.
        var quorum = 2
        /// The write quorum of the peers.
        var peerQuorum = 1
        /// Long enough for a peer to acknowledge on a busy machine.
        var timeoutMilliseconds = 5_000
        var catchUpSeconds = 30
        var arguments: [String] = []
        /// Adjusts the options of each peer before it starts.
        var configure: @Sendable (Int, inout LegacyNodeOptions) -> Void = { _, _ in }
        /// Pushes that each peer receives before Mneme starts.
        var initialPushes: [JSONValue] = []
    }

    let real: RealCluster
    let peers: [LegacyNode]
    var client: MemoryClient { real.client }
    var urls: [String] { real.cluster.endpoints.map { "http://\($0)" } }

    /// Runs `body` on a mesh whose peers know each other and the first node of the cluster. Their catch-up is off
    /// unless a test enables it.
    static func run(_ options: Options, _ body: (Mesh) async throws -> Void) async throws {
        let peers = (0..<options.peers).map { index in
            var settings = LegacyNodeOptions(port: 0)
            settings.quorumWrites = options.peerQuorum
            settings.catchupInterval = .zero
            settings.hostName = "peer-\(index)"
            options.configure(index, &settings)
            return LegacyNode(settings)
        }
        for peer in peers {
            try await peer.start()
            for push in options.initialPushes {
                #expect(try await peer.call("POST", "/api/v1/sync/push", push).status == 200)
            }
        }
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
        peers: [String], quorum: Int, timeoutMilliseconds: Int = 5_000, catchUpSeconds: Int = 30
    ) -> [String] {
        [
            "--quorum-writes", "\(quorum)", "--quorum-peers", peers.joined(separator: ","), "--quorum-timeout-ms",
            "\(timeoutMilliseconds)", "--catchup-interval-secs", "\(catchUpSeconds)",
        ]
    }
}

/// A node's response and its latency.
struct TimedReply {
    var status: Int
    var json: JSONValue
    var retryAfter: String?
    var duration: Duration
    var milliseconds: Int { Int(duration / .milliseconds(1)) }
    var id: String { json["id"]?.stringValue ?? "" }
}

extension MemoryClient {
    /// Sends a request once and returns the response, whatever its status.
    @discardableResult
    func callAPI(
        _ method: String, _ path: String, _ body: JSONValue? = nil, through index: Int = 0, agent: String? = nil
    ) async throws -> TimedReply {
        let start = ContinuousClock.now
        let response = try await sendOnce(
            ClientRequest(
                method: method, target: "/api/v1" + path, headers: agent.map { [.init("X-Agent-Id", $0)] } ?? [],
                body: body?.encoded()),
            to: index, timeoutMilliseconds: 30_000
        ).response
        let duration = ContinuousClock.now - start
        let json = response.bodyBytes.first == UInt8(ascii: "{") ? try JSONValue.parse(response.bodyBytes) : .null
        return TimedReply(
            status: response.status, json: json, retryAfter: response.header("Retry-After"), duration: duration)
    }

    /// Stores a memory with `POST /memories`, expects success and returns its id.
    @discardableResult
    func remember(
        _ title: String, _ content: String = "text", _ more: JSONObject = JSONObject(), through index: Int = 0,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> String {
        var body = more
        body["title"] = .string(title)
        body["content"] = .string(content)
        let reply = try await callAPI("POST", "/memories", .object(body), through: index)
        #expect(reply.status == 201, "\(reply.json.text)", sourceLocation: sourceLocation)
        return reply.id
    }

    /// Sends `POST /sync/push` as a v0.6.3 node would.
    @discardableResult
    func push(_ list: String, _ items: [JSONValue]) async throws -> TimedReply {
        var body: JSONObject = JSONObject([("sender_agent_id", "host:elsewhere"), ("memories", [])])
        body[list] = .array(items)
        let reply = try await callAPI("POST", "/sync/push", .object(body))
        #expect(reply.status == 200, "\(reply.json.text)")
        return reply
    }

    /// Returns all live memories by id, as peers read them from `GET /sync/since`.
    func allMemories(through index: Int = 0) async throws -> [String: MeshRow] {
        let reply = try await callAPI("GET", "/sync/since?limit=10000", through: index)
        let rows = (reply.json["memories"]?.arrayValue ?? []).map { MeshRow($0) }
        return Dictionary(rows.map { ($0.id, $0) }) { first, _ in first }
    }
}

/// The fields of a memory that must be equal in all stores.
struct MeshRow: Hashable, CustomStringConvertible {
    var id: String
    var namespace: String
    var title: String
    var content: String

    init(_ json: JSONValue) {
        func text(_ key: String) -> String { json[key]?.stringValue ?? "" }
        id = text("id")
        namespace = text("namespace")
        title = text("title")
        content = text("content")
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

extension LegacyNode {
    var rows: [String: MeshRow] {
        Dictionary(memories.map { ($0.id, MeshRow($0.json)) }) { first, _ in first }
    }

    /// Stores a memory with `POST /memories`, expects success and returns its id.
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

    /// The received pushes, with one element for each non-empty list in a push.
    var pushSummaries: [PushSummary] {
        receivedPushes.flatMap { call in
            (call.json.objectValue?.members ?? []).compactMap { member in
                guard let items = member.value.arrayValue, !items.isEmpty else { return nil }
                return PushSummary(list: member.key, count: items.count, key: call.header("Idempotency-Key"))
            }
        }
    }
}

struct PushSummary: Hashable {
    var list: String
    var count = 1
    var key: String?
}
