import Client
import ClusterTools
import JSON
import Posix
import TestSupport
import Testing

/// Two single Mneme nodes that name each other as peers, each with a directory and a port that survive a restart.
final class MnemePair {
    let directory: String
    private let ports: [Int]
    private var nodes: [SingleNode?] = [nil, nil]

    private init(directory: String) throws {
        self.directory = directory
        ports = try LoopbackPorts.free(2)
    }

    static func run(_ body: (MnemePair) async throws -> Void) async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-pair")
        let pair = try MnemePair(directory: directory.path)
        var failure: (any Error)?
        do {
            for index in 0..<2 { try await pair.start(index) }
            try await pair.settle()
            try await body(pair)
        } catch {
            failure = error
        }
        for index in 0..<2 { await pair.stop(index) }
        try directory.remove()
        if let failure { throw failure }
    }

    subscript(index: Int) -> MemoryClient { MemoryClient(endpoints: [Endpoint(host: "127.0.0.1", port: ports[index])]) }
    func url(_ index: Int) -> String { "http://127.0.0.1:\(ports[index])" }

    /// - Parameter peers: The peer URLs, or nil for the other node of the pair.
    func start(_ index: Int, data: String? = nil, peers: [String]? = nil) async throws {
        let peers = peers ?? [url(1 - index)]
        nodes[index] = try await SingleNode.start(
            data: data ?? "\(directory)/\(index)", output: "\(directory)/\(index)-\(UInt32.random(in: 0...(.max))).log",
            ["--port", "\(ports[index])"]
                + (peers.isEmpty ? [] : Mesh.arguments(peers: peers, quorum: 1, catchUpSeconds: 1)))
    }

    func stop(_ index: Int) async {
        await nodes[index]?.stop()
        nodes[index] = nil
    }

    /// Waits until each node has sent the other all its changes, and those that the other's changes caused.
    func settle() async throws {
        for index in [0, 1, 0, 1] { try await self[index].waitUntilPeersHaveAll() }
    }
}

extension MemoryClient {
    nonisolated func waitUntilPeersHaveAll() async throws {
        try await waitUntil("the peers have every change") {
            let peers = try await status(of: 0).document["federation"]?["peers"]?.arrayValue ?? []
            return !peers.isEmpty && peers.allSatisfy { $0["copying"] == false && $0["owed_changes"] == 0 }
        }
    }

    /// The content of each live memory, by its id.
    func texts() async throws -> [String: String] { try await allMemories().mapValues(\.content) }

    /// Swaps the titles of two memories by three updates.
    func swap(_ first: String, titled firstTitle: String, _ second: String, titled secondTitle: String) async throws {
        for (id, title) in [(first, "spare"), (second, firstTitle), (first, secondTitle)] {
            #expect(try await callAPI("PUT", "/memories/\(id)", ["title": .string(title)]).status == 200)
        }
    }

    /// Makes the node send everything to a peer again.
    func forgetPeer(_ address: String) async throws {
        let request = ClientRequest(method: "DELETE", target: "/cluster/v1/peers?address=\(address)")
        #expect(try await sendOnce(request, to: 0, timeoutMilliseconds: 30_000).response.status == 200)
    }
}
