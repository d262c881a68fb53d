import Client
import ClusterTools
import Foundation
import JSON
import Posix
import Testing

@testable import Import
@testable import LegacyPeer

/// One real node, one model of a v0.6.3 node, and a sync between them whose cycles the test triggers.
///
/// The fixture waits for responses, never for a fixed time.
struct SyncFixture {
    let real: RealCluster
    let peer: LegacyNode
    let state: String

    static func run(_ body: (SyncFixture) async throws -> Void) async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-sync-test")
        try await RealCluster.run(nodes: 1) { real in
            let peer = try await startPeer()
            let fixture = SyncFixture(real: real, peer: peer, state: directory.path + "/sync.state")
            do { try await body(fixture) } catch {
                await peer.stop()
                throw error
            }
            await peer.stop()
        }
        try directory.remove()
    }

    static func startPeer() async throws -> LegacyNode {
        var options = LegacyNodeOptions(port: 0)
        options.catchupInterval = .zero
        let peer = LegacyNode(options)
        try await peer.start()
        return peer
    }

    /// Creates the per-peer syncs of a newly started daemon, which resumes from the state file.
    /// - Parameter wholePause: The pause between full passes. It is an hour unless the test is about them.
    func start(
        _ peers: [LegacyNode], batchSize: Int = 500, wholePause: Duration = .seconds(3600)
    ) throws -> [PeerSync] {
        let addresses = try peers.map { try SyncPeer(parsing: $0.url) }
        var options = SyncDaemon.Options(peers: addresses, endpoints: real.client.endpoints, stateFile: state)
        options.batchSize = batchSize
        options.fullPassInterval = wholePause
        let daemon = try SyncDaemon(options) { _ in }
        return addresses.map { daemon.sync(with: $0, over: daemon.connection(to: $0)) }
    }

    func start(batchSize: Int = 500, wholePause: Duration = .seconds(3600)) throws -> PeerSync {
        try start([peer], batchSize: batchSize, wholePause: wholePause)[0]
    }

    func titles() async throws -> Set<String> {
        let reply = try await real.client.send(ClientRequest(method: "GET", target: "/api/v1/export")).response
        let rows = try JSONValue.parse(reply.bodyBytes)["memories"]?.arrayValue ?? []
        return Set(rows.compactMap { $0["title"]?.stringValue })
    }

    func memory(_ id: String) async throws -> MemoryRecord? { try await real.client.memory(id: id)?.memory }

    /// Sends a request to the node and expects success.
    @discardableResult
    func send(_ method: String, _ target: String, _ body: JSONValue? = nil) async throws -> JSONValue {
        let request = ClientRequest(
            method: method, target: target, body: body?.encoded(),
            idempotencyKey: method == "GET" ? nil : IdempotencyKey.random())
        let reply = try await real.client.send(request).response
        #expect((200..<300).contains(reply.status), "\(method) \(target): \(reply.bodyText)")
        return try JSONValue.parse(reply.bodyBytes)
    }
}

extension LegacyNode {
    /// Inserts a row directly, as an old database might contain it, even if the v0.6.3 API would reject it.
    func insertRow(
        _ id: String, _ title: String, at time: String, _ change: (inout PeerMemory) -> Void = { _ in }
    ) throws {
        var memory = PeerMemory(id: id, title: title, content: "content of \(title)", at: time, tier: .long)
        change(&memory)
        try store { try $0.merge(memory) }
    }
    var titles: Set<String> { Set(memories.map(\.title)) }
}
