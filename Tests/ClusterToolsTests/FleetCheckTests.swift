import Client
import Foundation
import Synchronization
import Testing

@testable import ClusterTools
@testable import TestSupport

/// `fleet status --check` and `fleet backup` against shards that are up, but contradict their root.
@Suite(.timeLimit(.minutes(1))) struct FleetCheckTests {
    private static let staleMove = #"{"number":1,"phase":"staging"}"#

    /// Runs `body` on a root and a second shard, which has this epoch and this move in its own view.
    private func withFleet(
        epoch: Int = 0, move: String, _ body: (FleetClient, ScriptedNode) async throws -> Void
    ) async throws {
        let ports = Mutex<[Int]>([])
        let nodes = try [("s1", 0, "null"), ("s2", epoch, move)].map { name, epoch, move in
            try ScriptedNode { request in
                let urls = ports.withLock { $0 }.map { "[\"http://127.0.0.1:\($0)\"]" }
                let fleet = """
                    {"id":"f","root":"s1","shard":"\(name)","map_version":\(epoch),"move":\(move),"shards":[
                    {"name":"s2","addresses":\(urls[1]),"epoch":\(epoch)},{"name":"s1","addresses":\(urls[0])}]}
                    """
                let node = """
                    {"node_id":1,"cluster_id":"c","role":"leader","term":1,"leader_id":1,"commit_index":1,
                    "applied_index":1,"last_index":1,"first_index":1,"digest":"","log_bytes":0,"uptime_ms":1,
                    "members":[],"shard":{"fleet_id":"f","name":"\(name)","settings_version":1}}
                    """
                return .json(200, request.target.hasPrefix("/fleet") ? fleet : node)
            }
        }
        defer { for node in nodes { node.stop() } }
        ports.withLock { $0 = nodes.map(\.endpoint.port) }
        try await body(FleetClient(MemoryClient(endpoints: [nodes[0].endpoint])), nodes[0])
    }

    @Test(arguments: [(1, "null", "two owners"), (0, staleMove, "still in move 1")])
    func `a shard that contradicts the root fails the check`(epoch: Int, move: String, problem: String) async throws {
        // Tier: push
        try await withFleet(epoch: epoch, move: move) { fleet, _ in
            let view = try await FleetStatusView(fleet.requireStatus(), through: fleet)
            #expect(!view.isHealthy)
            #expect(view.text.contains(problem))
        }
    }

    @Test func `a backup gives up on a move that does not end, and releases its hold`() async throws {
        try await withFleet(move: Self.staleMove) { fleet, root in
            let backup = FleetBackup(fleet, progress: ProgressLine(isWanted: false), patience: .zero)
            let path = NSTemporaryDirectory() + "/mneme-" + UUID().uuidString
            let error = await #expect(throws: (any Error).self) { try await backup.run(to: path) }
            #expect(String(describing: error).contains("s2 has not completed move 1"))
            #expect(root.requests.last?.method == "DELETE")
        }
    }
}
