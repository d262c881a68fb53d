import ClusterTools
import Foundation
import Posix
import Raft
import RaftTCP
import TLS
import Testing

/// Tests the transport with mutual TLS: which certificate is accepted for which node, and how reloaded files affect
/// open connections.
@Suite(.timeLimit(.minutes(1))) final class PeerTLSTests {
    private let directory: Posix.TemporaryDirectory
    private let ours: CertificateFolder
    private let foreign: CertificateFolder

    init() throws {
        directory = try Posix.TemporaryDirectory(prefix: "mneme-peer-tls")
        ours = CertificateFolder(path: directory.path + "/ours")
        foreign = CertificateFolder(path: directory.path + "/foreign")
        for folder in [ours, foreign] { try folder.create([.node(1), .node(2), .node(3)]) }
        // The foreign node trusts our CA, so that any refusal comes from our side.
        try trust([ours, foreign], in: foreign.files(of: .node(2)))
    }

    // A failed removal only leaves files in the system's temporary directory.
    deinit { try? directory.remove() }

    private func trust(_ folders: [CertificateFolder], in files: CertificateFiles) throws {
        let text = try folders.map { try String(contentsOfFile: $0.caFile, encoding: .utf8) }.joined()
        try text.write(toFile: files.authority, atomically: true, encoding: .utf8)
    }

    private func watchedContext(_ number: UInt64, of folder: CertificateFolder) throws -> ReloadingContext {
        let files = folder.files(of: .node(number))
        return try ReloadingContext(files: files.all) { () throws(TLSError) in
            try TLSContext.node(files, number: number, cluster: "c")
        }
    }

    /// Runs `body` with nodes 1 and 2 dialling each other.
    private func pair(
        _ one: ReloadingContext, _ two: ReloadingContext?, allowsPlain: Bool = false,
        _ body: (WireNode, WireNode) async throws -> Void
    ) async throws {
        func security(_ files: ReloadingContext) -> PeerSecurity {
            PeerSecurity(context: files.context, clusterName: "c", allowsPlain: allowsPlain)
        }
        let first = try await WireNode(1, peers: [:], security: security(one))
        let second = try await WireNode(2, peers: [1: first.port], security: two.map(security))
        first.transport.updatePeers(WireNode.addresses([2: second.port]))
        do { try await body(first, second) } catch { Issue.record(error) }
        await first.transport.stop()
        await second.transport.stop()
    }

    private func expectMessagesPass(_ first: WireNode, _ second: WireNode) async throws {
        for (from, to) in [(first, second), (second, first)] {
            try await from.event(.connected(to.transport.nodeID))
            let beat = WireNode.heartbeat(from.transport.nodeID.rawValue, to.transport.nodeID.rawValue, 7)
            from.transport.send(beat)
            try await to.messages.wait(for: "a heartbeat") { $0.contains(beat) }
        }
    }

    private func expectNoConnection(_ first: WireNode, _ second: WireNode, because reason: String) async throws {
        for node in [first, second] {
            while try await node.transport.statistics.first?.failedDials ?? 0 < 2, node.events.elements.isEmpty {
                try await Task.sleep(for: .milliseconds(10))
            }
            #expect(node.events.elements.isEmpty)
        }
        let problem = try #require(await first.transport.statistics.first?.dialProblem)
        #expect(problem.contains(reason))
    }

    @Test(arguments: [false, true]) func `two nodes with certificates use TLS`(allowsPlain: Bool) async throws {
        try await pair(watchedContext(1, of: ours), watchedContext(2, of: ours), allowsPlain: allowsPlain) {
            first, second in
            try await expectMessagesPass(first, second)
            let peers = try await first.transport.statistics
            #expect(peers.map(\.isPlain) == [false])
        }
    }

    @Test(arguments: [false, true])
    func `a certificate of another node or CA is refused both ways, with no plaintext fallback`(
        allowsPlain: Bool
    ) async throws {
        try await pair(watchedContext(1, of: ours), watchedContext(3, of: ours), allowsPlain: allowsPlain) {
            try await expectNoConnection($0, $1, because: "is not for node 2")
        }
        try await pair(watchedContext(1, of: ours), watchedContext(2, of: foreign), allowsPlain: allowsPlain) {
            try await expectNoConnection($0, $1, because: "signed by a different CA")
        }
    }

    @Test func `a plaintext node connects only if allowed, and is reported as such`() async throws {
        try await pair(watchedContext(1, of: ours), nil) { try await expectNoConnection($0, $1, because: "--certs") }
        try await pair(watchedContext(1, of: ours), nil, allowsPlain: true) { first, second in
            try await expectMessagesPass(first, second)
            let peers = try await first.transport.statistics
            #expect(peers.map(\.isPlain) == [true])
        }
    }

    @Test func `removing a CA closes the connections of its nodes in both directions`() async throws {
        try trust([ours, foreign], in: ours.files(of: .node(1)))
        let files = try watchedContext(1, of: ours)
        try await pair(files, watchedContext(2, of: foreign)) { first, second in
            try await expectMessagesPass(first, second)
            try trust([ours], in: ours.files(of: .node(1)))
            #expect([files.reloadIfChanged(), files.reloadIfChanged()] == [false, true])
            try await first.event(.disconnected(NodeID(2)))
            try await first.event(.inboundDisconnected(NodeID(2)))
        }
    }
}
