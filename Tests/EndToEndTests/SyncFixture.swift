import Client
import ClusterTools
import Foundation
import JSON
import Posix
import Testing

@testable import Import
@testable import LegacyPeer

/// One real node and one model of a v0.6.3 node, and between them a sync whose cycles happen when a test says so.
///
/// The fixture waits for answers, never for a fixed time.
struct SyncFixture {
    let real: RealCluster
    let peer: FormerPeer
    let state: String

    static func run(_ body: (SyncFixture) async throws -> Void) async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-sync-test")
        try await RealCluster.run(nodes: 1) { real in
            let peer = try await started()
            let fixture = SyncFixture(real: real, peer: peer, state: directory.path + "/sync.state")
            do { try await body(fixture) } catch {
                await peer.stop()
                throw error
            }
            await peer.stop()
        }
        try directory.remove()
    }

    static func started() async throws -> FormerPeer {
        var options = FormerPeerOptions(port: 0)
        options.catchupInterval = .zero
        let peer = FormerPeer(options)
        try await peer.start()
        return peer
    }

    /// What a daemon does with its peers, from its start on; progress is that of the state file.
    /// - Parameter wholePause: an hour, unless the test is about reading everything again.
    func start(
        _ peers: [FormerPeer], batchSize: Int = 500, wholePause: Duration = .seconds(3600)
    ) throws -> [PeerSync] {
        let addresses = try peers.map { try SyncPeer(parsing: $0.url) }
        var options = SyncDaemon.Options(peers: addresses, endpoints: real.client.endpoints, stateFile: state)
        options.batchSize = batchSize
        options.wholePause = wholePause
        let daemon = try SyncDaemon(options) { _ in }
        return addresses.map { daemon.sync(with: $0, over: daemon.connection(to: $0)) }
    }

    func start(batchSize: Int = 500, wholePause: Duration = .seconds(3600)) throws -> PeerSync {
        try start([peer], batchSize: batchSize, wholePause: wholePause)[0]
    }

    func titles() async throws -> Set<String> {
        let answer = try await real.client.send(ClientRequest(method: "GET", target: "/api/v1/export")).response
        let rows = try JSONValue.parse(answer.bodyBytes)["memories"]?.arrayValue ?? []
        return Set(rows.compactMap { $0["title"]?.stringValue })
    }

    func memory(_ id: String) async throws -> MemoryRecord? { try await real.client.memory(id: id)?.memory }

    /// Any request to the node, which has to succeed.
    @discardableResult
    func ask(_ method: String, _ target: String, _ body: JSONValue? = nil) async throws -> JSONValue {
        let request = ClientRequest(
            method: method, target: target, body: body?.encoded(),
            idempotencyKey: method == "GET" ? nil : IdempotencyKey.random())
        let answer = try await real.client.send(request).response
        #expect((200..<300).contains(answer.status), "\(method) \(target): \(answer.bodyText)")
        return try JSONValue.parse(answer.bodyBytes)
    }
}

extension FormerPeer {
    /// A row as it may stand in an old database, whether its API would take it or not.
    func hold(_ id: String, _ title: String, at time: String, _ change: (inout PeerMemory) -> Void = { _ in }) throws {
        var memory = PeerMemory(id: id, title: title, content: "content of \(title)", at: time, tier: .long)
        change(&memory)
        try store { try $0.merge(memory) }
    }
    var titles: Set<String> { Set(memories.map(\.title)) }
}
