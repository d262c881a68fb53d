import ClusterTools
import Foundation
import Posix
import Raft
import RaftTCP
import TLS
import Testing

/// Transports with certificates: who is let in as which node, and what new files do to connections that are open.
@Suite(.timeLimit(.minutes(1))) final class PeerTLSTests {
    private let directory: Posix.TemporaryDirectory
    private let ours: CertificateFolder
    private let foreign: CertificateFolder

    init() throws {
        directory = try Posix.TemporaryDirectory(prefix: "mneme-peer-tls")
        ours = CertificateFolder(path: directory.path + "/ours")
        foreign = CertificateFolder(path: directory.path + "/foreign")
        for folder in [ours, foreign] { try folder.create([.node(1), .node(2), .node(3)]) }
        // The foreign node trusts us, so that it is our side that has to refuse.
        try trust([ours, foreign], in: foreign.files(of: .node(2)))
    }

    // What cannot be removed is in the system's directory for such things.
    deinit { try? directory.remove() }

    private func trust(_ folders: [CertificateFolder], in files: CertificateFiles) throws {
        let text = try folders.map { try String(contentsOfFile: $0.authorityFile, encoding: .utf8) }.joined()
        try text.write(toFile: files.authority, atomically: true, encoding: .utf8)
    }

    private func watch(_ number: UInt64, of folder: CertificateFolder) throws -> WatchedContext {
        let files = folder.files(of: .node(number))
        return try WatchedContext(files: files.all) { () throws(TLSError) in
            try TLSContext.node(files, number: number, cluster: "c")
        }
    }

    /// Nodes 1 and 2, dialling each other.
    private func pair(
        _ one: WatchedContext, _ two: WatchedContext?, allowsPlain: Bool = false,
        _ body: (WireNode, WireNode) async throws -> Void
    ) async throws {
        func security(_ files: WatchedContext) -> PeerSecurity {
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
            let beat = WireNode.beat(from.transport.nodeID.rawValue, to.transport.nodeID.rawValue, 7)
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

    @Test(arguments: [false, true]) func `two nodes with certificates speak TLS`(allowsPlain: Bool) async throws {
        try await pair(watch(1, of: ours), watch(2, of: ours), allowsPlain: allowsPlain) { first, second in
            try await expectMessagesPass(first, second)
            let peers = try await first.transport.statistics
            #expect(peers.map(\.isPlain) == [false])
        }
    }

    @Test(arguments: [false, true])
    func `the certificate of another node or authority is refused both ways, and never leads to plain`(
        allowsPlain: Bool
    ) async throws {
        try await pair(watch(1, of: ours), watch(3, of: ours), allowsPlain: allowsPlain) {
            try await expectNoConnection($0, $1, because: "is not for node 2")
        }
        try await pair(watch(1, of: ours), watch(2, of: foreign), allowsPlain: allowsPlain) {
            try await expectNoConnection($0, $1, because: "signed by another authority")
        }
    }

    @Test func `a node without certificates takes part only while that is allowed, and is named`() async throws {
        try await pair(watch(1, of: ours), nil) { try await expectNoConnection($0, $1, because: "--certs") }
        try await pair(watch(1, of: ours), nil, allowsPlain: true) { first, second in
            try await expectMessagesPass(first, second)
            let peers = try await first.transport.statistics
            #expect(peers.map(\.isPlain) == [true])
        }
    }

    @Test func `dropping an authority ends the connections of its nodes in both directions`() async throws {
        try trust([ours, foreign], in: ours.files(of: .node(1)))
        let files = try watch(1, of: ours)
        try await pair(files, watch(2, of: foreign)) { first, second in
            try await expectMessagesPass(first, second)
            try trust([ours], in: ours.files(of: .node(1)))
            #expect([files.look(), files.look()] == [false, true])
            try await first.event(.disconnected(NodeID(2)))
            try await first.event(.inboundDisconnected(NodeID(2)))
        }
    }
}
