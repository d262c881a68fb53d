import Raft
import Simulator
import Testing

@testable import RaftTCP

/// Tests the run check in the handshake. An older copy of a directory is detected before it sends a message, and other
/// nodes are not delayed.
@Suite("Directories restored from older copies, over TCP")
struct OutdatedDirectoryTests {
    private let persisted = WireRecorder<PeerMarks>()

    /// Starts a new run on `disk`.
    private func runs(_ disk: MemoryDisk, _ met: PeerMarks = PeerMarks()) throws -> PeerRuns {
        PeerRuns(own: try RunHistory.begin(disk: disk) { UInt64.random(in: 1 ... .max) }, peerMarks: met) {
            [persisted] in
            persisted.record($0)
        }
    }

    /// Sends heartbeats until one arrives, as Raft retries lost messages.
    private func sendUntilReceived(_ node: WireNode, _ id: UInt64, to peer: WireNode, _ peerID: UInt64) async throws {
        for round in 1...2_000 as ClosedRange<UInt64> where peer.messages.elements.isEmpty {
            node.transport.send(WireNode.heartbeat(id, peerID, round))
            try await Task.sleep(for: .milliseconds(5))
        }
        #expect(!peer.messages.elements.isEmpty)
    }

    @Test("a restarted node is accepted, but a copy from before the restart sends nothing to any peer")
    func restoredCopy() async throws {
        let disk = MemoryDisk()
        let knowing = try await WireNode(1, peers: [:], runs: try runs(MemoryDisk()))
        let ignorant = try await WireNode(3, peers: [:], runs: try runs(MemoryDisk()))
        let first = try await WireNode(2, incarnation: 5, peers: [1: knowing.port], runs: try runs(disk))
        try await sendUntilReceived(first, 2, to: knowing, 1)
        await first.transport.stop()
        let copy = disk.copy()
        let second = try await WireNode(2, incarnation: 5, peers: [1: knowing.port], runs: try runs(disk))
        // Connecting is enough to record the run, because followers send each other no messages.
        try await persisted.wait(for: "the second run") {
            $0.last?.runs(of: NodeID(2), incarnation: 5).first?.number == 2
        }
        await second.transport.stop()

        disk.restore(copy)
        let outdated = try await WireNode(
            2, incarnation: 5, peers: [1: knowing.port, 3: ignorant.port], runs: try runs(disk))
        let heard = knowing.messages.elements.count
        for round in 1...50 as ClosedRange<UInt64> {
            outdated.transport.send(WireNode.heartbeat(2, 3, round))
            outdated.transport.send(WireNode.heartbeat(2, 1, round))
            try await Task.sleep(for: .milliseconds(2))
        }
        let events = try await outdated.events.wait(for: "the finding") { all in
            all.contains { if case .outdated = $0 { true } else { false } }
        }
        guard case .outdated(let finding)? = events.first(where: { if case .outdated = $0 { true } else { false } })
        else { return }
        #expect(finding.peer == NodeID(1) && finding.known.number == 2)
        for fragment in ["older copy", "mneme recover --from-peers", "mneme restore"] {
            #expect("\(finding)".contains(fragment))
        }
        // Node 3 has no record of node 2, so it must get no message while the check with node 1 is pending.
        #expect(ignorant.messages.elements.isEmpty)
        #expect(knowing.messages.elements.count == heard)
        for node in [outdated, knowing, ignorant] { await node.transport.stop() }
    }

    @Test("a node that has seen only the copy learns the original's runs from its peers and then rejects it")
    func joinedLater() async throws {
        let disk = MemoryDisk()
        let knowing = try await WireNode(1, peers: [:], runs: try runs(MemoryDisk()))
        let copy = disk.copy()
        let real = try await WireNode(2, incarnation: 5, peers: [1: knowing.port], runs: try runs(disk))
        try await sendUntilReceived(real, 2, to: knowing, 1)
        await real.transport.stop()
        disk.restore(copy)
        let joined = try await WireNode(4, peers: [:], runs: try runs(MemoryDisk()))
        let outdated = try await WireNode(2, incarnation: 5, peers: [4: joined.port], runs: try runs(disk))
        try await sendUntilReceived(outdated, 2, to: joined, 4)
        // The leader connects to the new node. The copy never connects to the leader.
        knowing.transport.updatePeers(WireNode.addresses([4: joined.port]))
        let events = try await outdated.events.wait(for: "the finding") { all in
            all.contains { if case .outdated = $0 { true } else { false } }
        }
        let finding = events.lazy.compactMap { if case .outdated(let finding) = $0 { finding } else { nil } }.first
        #expect(finding?.peer == NodeID(4) && finding?.known.number == 1)
        for node in [outdated, joined, knowing] { await node.transport.stop() }
    }

    @Test("neither a peer that is down nor one without run histories blocks a node")
    func peersThatCannotAnswer() async throws {
        let host = try await WireNode(1, peers: [:])
        let gone = try await WireNode(9, peers: [:])
        await gone.transport.stop()
        let node = try await WireNode(
            2, incarnation: 5, peers: [1: host.port, 9: gone.port], runs: try runs(MemoryDisk()))
        try await sendUntilReceived(node, 2, to: host, 1)
        let back = try await WireNode(3, peers: [2: node.port])
        try await sendUntilReceived(back, 3, to: node, 2)
        #expect(persisted.elements.isEmpty)
        for node in [host, node, back] { await node.transport.stop() }
    }
}
