import Raft
import Simulator
import Testing

@testable import RaftTCP

/// Transports that tell runs apart: an older copy of a directory finds out before it says anything, others are not held up.
@Suite("Directories put back from older copies, over TCP")
struct OutdatedDirectoryTests {
    private let kept = WireRecorder<PeerMarks>()

    /// Another start on `disk`.
    private func runs(_ disk: MemoryDisk, _ met: PeerMarks = PeerMarks()) throws -> PeerRuns {
        PeerRuns(own: try RunHistory.begin(disk: disk) { UInt64.random(in: 1 ... .max) }, met: met) { [kept] in
            kept.record($0)
        }
    }

    /// Raft repeats what was lost.
    private func talk(_ node: WireNode, _ id: UInt64, to peer: WireNode, _ peerID: UInt64) async throws {
        for round in 1...2_000 as ClosedRange<UInt64> where peer.messages.elements.isEmpty {
            node.transport.send(WireNode.beat(id, peerID, round))
            try await Task.sleep(for: .milliseconds(5))
        }
        #expect(!peer.messages.elements.isEmpty)
    }

    @Test("a restart is taken, and a copy from before it falls silent, whoever it is connected with")
    func putBack() async throws {
        let disk = MemoryDisk()
        let knowing = try await WireNode(1, peers: [:], runs: try runs(MemoryDisk()))
        let ignorant = try await WireNode(3, peers: [:], runs: try runs(MemoryDisk()))
        let first = try await WireNode(2, incarnation: 5, peers: [1: knowing.port], runs: try runs(disk))
        try await talk(first, 2, to: knowing, 1)
        await first.transport.stop()
        let copy = disk.copy()
        let second = try await WireNode(2, incarnation: 5, peers: [1: knowing.port], runs: try runs(disk))
        // It is known by being connected: followers have nothing to tell each other.
        try await kept.wait(for: "the second run") { $0.last?.runs(of: NodeID(2), incarnation: 5).first?.number == 2 }
        await second.transport.stop()

        disk.putBack(copy)
        let outdated = try await WireNode(
            2, incarnation: 5, peers: [1: knowing.port, 3: ignorant.port], runs: try runs(disk))
        let heard = knowing.messages.elements.count
        for round in 1...50 as ClosedRange<UInt64> {
            outdated.transport.send(WireNode.beat(2, 3, round))
            outdated.transport.send(WireNode.beat(2, 1, round))
            try await Task.sleep(for: .milliseconds(2))
        }
        let events = try await outdated.events.wait(for: "the finding") { all in
            all.contains { if case .outdated = $0 { true } else { false } }
        }
        guard case .outdated(let finding)? = events.first(where: { if case .outdated = $0 { true } else { false } })
        else { return }
        #expect(finding.peer == NodeID(1) && finding.known.number == 2)
        for words in ["older copy", "mneme recover --from-peers", "mneme restore"] {
            #expect("\(finding)".contains(words))
        }
        // Node 3 knows nothing of node 2, and must not have been talked to while node 1 was still being asked.
        #expect(ignorant.messages.elements.isEmpty)
        #expect(knowing.messages.elements.count == heard)
        for node in [outdated, knowing, ignorant] { await node.transport.stop() }
    }

    @Test("a node that joined later, and knows the copy alone, is told by the others and lets it in no longer")
    func joinedLater() async throws {
        let disk = MemoryDisk()
        let knowing = try await WireNode(1, peers: [:], runs: try runs(MemoryDisk()))
        let copy = disk.copy()
        let real = try await WireNode(2, incarnation: 5, peers: [1: knowing.port], runs: try runs(disk))
        try await talk(real, 2, to: knowing, 1)
        await real.transport.stop()
        disk.putBack(copy)
        let joined = try await WireNode(4, peers: [:], runs: try runs(MemoryDisk()))
        let outdated = try await WireNode(2, incarnation: 5, peers: [4: joined.port], runs: try runs(disk))
        try await talk(outdated, 2, to: joined, 4)
        // The leader finds the new node; the copy is never connected with the leader.
        knowing.transport.updatePeers(WireNode.addresses([4: joined.port]))
        let events = try await outdated.events.wait(for: "the finding") { all in
            all.contains { if case .outdated = $0 { true } else { false } }
        }
        let finding = events.lazy.compactMap { if case .outdated(let finding) = $0 { finding } else { nil } }.first
        #expect(finding?.peer == NodeID(4) && finding?.known.number == 1)
        for node in [outdated, joined, knowing] { await node.transport.stop() }
    }

    @Test("a peer that is down holds up nobody, nor does a build that knows no runs")
    func peersThatCannotAnswer() async throws {
        var older = WireNode.quickOptions
        older.protocolVersions = 2...3
        let host = try await WireNode(1, peers: [:], options: older)
        let gone = try await WireNode(9, peers: [:])
        await gone.transport.stop()
        let node = try await WireNode(
            2, incarnation: 5, peers: [1: host.port, 9: gone.port], runs: try runs(MemoryDisk()))
        try await talk(node, 2, to: host, 1)
        let back = try await WireNode(3, peers: [2: node.port], options: older)
        try await talk(back, 3, to: node, 2)
        #expect(kept.elements.isEmpty)
        for node in [host, node, back] { await node.transport.stop() }
    }
}
