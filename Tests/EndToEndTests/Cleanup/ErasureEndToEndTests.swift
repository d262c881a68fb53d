import Client
import Foundation
import Raft
import TestSupport
import Testing

/// `mneme erase` on three real nodes, one of which is down at the time.
@Suite struct ErasureEndToEndTests {
    private static let secret = "Zanzibarite Quokkaphone Xylotomous"
    /// The full-text index stores words in lower case, and without the prefix that they share with the preceding word.
    private static let traces = [secret] + secret.lowercased().split(separator: " ").map { String($0.dropFirst()) }

    /// Returns the lowest index of any entry in the node's segment files, whether or not the log still counts it.
    /// Entries are compressed, so a search for the text would not find them.
    private func oldestEntry(of node: Int, in fixture: ProcessFixture) throws -> UInt64 {
        let log = LogInspector.inspect(disk: try PosixDisk(path: "\(fixture.path)/n\(node)/log", access: .inspect))
        try #require(!log.segments.isEmpty, "\(log.verdict)")
        return log.segments.flatMap(\.records).flatMap { $0.entries ?? [] }.map(\.index).min() ?? .max
    }

    @Test func `no file of any node and no new backup contains the erased text`() async throws {
        try await ProcessFixture.run { fixture in
            let peers = (1...3).map { "--peer \($0)=\(fixture.raft($0))" }.joined(separator: " ")
            var nodes: [MnemeProcess] = []
            for node in 1...3 { nodes.append(try await fixture.startNode(node, "--node-id \(node) \(peers)")) }
            let endpoints = "--endpoints \(fixture.http(1)),\(fixture.http(2))"
            let stored = try await fixture.client(1).store(StoreRequest(title: Self.secret, content: Self.secret))
            guard case .stored(let receipt) = stored else { throw CancellationError() }
            _ = try await fixture.client(2).update(id: receipt.id, UpdateRequest(content: "Now \(Self.secret)."))
            _ = try await fixture.client(3).store(StoreRequest(title: "kept", content: "lantern"))
            try await fixture.expect(0, "backup before.tar \(endpoints)")
            for node in 1...3 {
                _ = try await fixture.client(node).memory(id: receipt.id)
                #expect(try await fixture.files(containing: Self.traces, in: "n\(node)/store") != [])
            }
            #expect(try await fixture.files(containing: Self.traces, in: "before.tar") != [])
            _ = nodes[2].child.send(SIGKILL)
            _ = await nodes[2].ended()
            try fixture.makeDirectory("n2.damaged-1")

            let erase = "erase \(receipt.id.prefix(8)) --yes \(endpoints)"
            try await fixture.expect(0, "\(erase) --no-wait", says: "erasing: \(receipt.id)")
            var report = try #require(try await fixture.client(2).erasures().first)
            #expect(try oldestEntry(of: 3, in: fixture) < report.number)
            try await waitUntil("the running nodes have finished") {
                report = try await fixture.client(2).erasure(report.number)
                return report.nodes.filter(\.isDone).map(\.id) == [1, 2]
            }
            try await fixture.expect(0, "erase --status \(endpoints)", says: "erasing: \(receipt.id)", "  node 3 ")
            try await fixture.expect(0, "backup after.tar \(endpoints)")

            let returned = try await fixture.startNode(3, "--node-id 3 \(peers)")
            try await fixture.expect(0, erase, says: "erased: \(receipt.id)", "n2.damaged-1 on node 2")
            #expect(try await fixture.files(containing: Self.traces, in: "n1", "n2", "n3", "after.tar") == [])
            for node in 1...3 { #expect(try oldestEntry(of: node, in: fixture) > report.number) }
            #expect(returned.text.contains("installed a snapshot"))
            try await fixture.expect(0, "backup verify after.tar")
            try await fixture.expect(0, "search lantern --endpoints \(fixture.http(3))", says: "kept")
        }
    }
}
