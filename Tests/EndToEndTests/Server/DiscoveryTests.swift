import Client
import ClusterTools
import Foundation
import Posix
import TestSupport
import Testing

/// Nodes that work out how to start, and the manual's recipes for recovery.
@Suite(.serialized) struct DiscoveryTests {
    @discardableResult
    private func serve(_ node: Int, _ fixture: ProcessFixture, _ words: String = "") throws -> MnemeProcess {
        let peers = (1...3).map { "--peer \($0)=\(fixture.raft($0))" }.joined(separator: " ")
        let endpoints = (1...3).map(fixture.http).joined(separator: ",")
        return try fixture.serve(node, "--node-id \(node) \(peers) --discover \(endpoints) \(words)")
    }

    private func kill(_ processes: [MnemeProcess]) async {
        for process in processes { process.child.send(SIGKILL) }
        for process in processes { _ = await process.ended() }
    }

    private func waitForVoters(_ ids: [UInt64], _ fixture: ProcessFixture) async throws {
        for node in 1...3 {
            try await waitUntil("voters \(ids) on node \(node)") {
                let cluster = try await fixture.client(node).members()
                return cluster.identity != nil && cluster.members.map(\.id) == ids
                    && cluster.members.allSatisfy { $0.role == "voter" }
            }
            try await fixture.store(through: node)
        }
    }

    @Test func `a node that lost its disk while the others were down replaces itself once that is allowed`()
        async throws
    {
        try await ProcessFixture.run { fixture in
            let founders = try (1...3).map { try serve($0, fixture) }
            try await waitForVoters([1, 2, 3], fixture)
            await kill(founders)
            try FileManager.default.removeItem(atPath: fixture.path + "/n3")
            let alone = try serve(3, fixture)
            try await waitUntil("a start") { alone.text.contains(" ready: ") }
            for node in 1...2 { try serve(node, fixture) }
            #expect(await alone.ended() == .code(75), "\(alone.text)")

            let waiting = try serve(3, fixture)
            try await waitUntil("a reason") { waiting.text.contains("mneme cluster remove 3") }
            #expect(!waiting.text.contains(" ready: "))
            await kill([waiting])
            try serve(3, fixture, "--if-lost replace")
            try await waitForVoters([1, 2, 4], fixture)
        }
    }

    @Test func `a start without the log is refused, and records no identity`() async throws {
        try await ProcessFixture.run { fixture in
            let node = try fixture.serve(0, "--node-id 2 --cluster-id prod")
            try await fixture.store(through: 0)
            node.child.send(SIGTERM)
            _ = await node.ended()
            try FileManager.default.moveItem(atPath: fixture.path + "/n0/log", toPath: fixture.path + "/log")
            let refused = try fixture.serve(0)
            #expect(await refused.ended() == .code(1) && refused.text.contains("holds no log"), "\(refused.text)")
            #expect(!FileManager.default.fileExists(atPath: fixture.path + "/n0/log/members"))
        }
    }
}
