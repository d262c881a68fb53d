import Raft
import RaftTCP
import Testing

/// Tests the transport during membership changes: which peers are refused, which stay connected, and how peers that are
/// not yet in the configuration are reached.
@Suite("Transport and membership")
struct PeerMembershipTests {
    /// Returns a configuration with voters 1 and 2, where node 2 has the incarnation `directory`. Node 3 was removed.
    private static func members(directory: UInt64 = 22) -> Configuration {
        Configuration(
            members: [Member(id: NodeID(1)), Member(id: NodeID(2), incarnation: directory)],
            voters: [NodeID(1), NodeID(2)], usedThrough: NodeID(3))
    }

    private static func relocations(
        by node: WireNode, ifSecondIsAt port: Int
    ) async throws -> [MembershipChange.Location] {
        let members = [Member(id: NodeID(1)), Member(id: NodeID(2), address: "127.0.0.1:\(port)")]
        let configuration = Configuration(members: members, voters: members.map(\.id))
        return try await node.transport.relocations(in: configuration, isSettledLeader: false)
    }

    @Test("bug 9: a wiped directory with a member's id is refused, and both sides report the reason")
    func wipedDirectory() async throws {
        let host = try await WireNode(1, committed: Self.members(), peers: [:])
        let wiped = try await WireNode(2, incarnation: 23, peers: [1: host.port])
        let refusal = HandshakeRefusal(reason: .otherDirectory, from: NodeID(1))
        try await wiped.event(.refused(NodeID(1), refusal))
        #expect(refusal.reason.isFinal)
        try await host.event(.rejected(NodeID(2), .otherDirectory))
        await wiped.transport.stop()
        let member = try await WireNode(2, incarnation: 22, peers: [1: host.port])
        try await member.event(.connected(NodeID(1)))
        await member.transport.stop()
        await host.transport.stop()
    }

    @Test("a removed node gets a final refusal")
    func removedNode() async throws {
        let host = try await WireNode(1, committed: Self.members(), peers: [:])
        let gone = try await WireNode(3, peers: [1: host.port])
        try await gone.event(.refused(NodeID(1), HandshakeRefusal(reason: .removed, from: NodeID(1))))
        await gone.transport.stop()
        await host.transport.stop()
    }

    @Test("bug 9: an outbound connection to a wiped directory is rejected too")
    func dialledDirectory() async throws {
        let wiped = try await WireNode(2, incarnation: 23, peers: [:])
        let node = try await WireNode(1, committed: Self.members(), peers: [2: wiped.port])
        try await node.event(.rejected(NodeID(2), .otherDirectory))
        #expect(!node.events.elements.contains(.connected(NodeID(2))))
        let statistics = try #require(try await node.transport.statistics.first)
        #expect(!statistics.isConnected && statistics.incarnation == 23 && statistics.failedDials >= 1)
        await node.transport.stop()
        await wiped.transport.stop()
    }

    @Test("recording a member's incarnation closes open connections with a different incarnation")
    func boundMeanwhile() async throws {
        let host = try await WireNode(1, committed: Self.members(directory: 0), peers: [:])
        let other = try await WireNode(2, incarnation: 23, peers: [1: host.port])
        try await other.event(.connected(NodeID(1)))
        host.transport.updatePeers(WireNode.addresses([2: other.port]))
        try await host.event(.connected(NodeID(2)))
        host.transport.updateAdmission(committed: Self.members())
        try await host.event(.rejected(NodeID(2), .otherDirectory))
        try await other.event(.refused(NodeID(1), HandshakeRefusal(reason: .otherDirectory, from: NodeID(1))))
        await other.transport.stop()
        await host.transport.stop()
    }

    @Test("a node that is not yet in the configuration is accepted and dialled at its advertised address")
    func newerNode() async throws {
        let lagging = try await WireNode(1, committed: Self.members(), peers: [:])
        let newer = try await WireNode(9, isAdvertised: true, peers: [1: lagging.port])
        try await newer.event(.connected(NodeID(1)))
        try await lagging.event(.connected(NodeID(9)))
        newer.transport.send(WireNode.heartbeat(9, 1, 4))
        #expect(try await lagging.messages.wait(for: "a message") { !$0.isEmpty } == [WireNode.heartbeat(9, 1, 4)])
        lagging.transport.send(WireNode.heartbeat(1, 9, 5))
        #expect(try await newer.messages.wait(for: "an answer") { !$0.isEmpty } == [WireNode.heartbeat(1, 9, 5)])
        // The link is reused when the configuration lists the same address.
        lagging.transport.updatePeers(WireNode.addresses([9: newer.port]))
        lagging.transport.send(WireNode.heartbeat(1, 9, 6))
        #expect(try await newer.messages.wait(for: "both") { $0.count == 2 }.last == WireNode.heartbeat(1, 9, 6))
        #expect(!lagging.events.elements.contains(.disconnected(NodeID(9))))
        await newer.transport.stop()
        await lagging.transport.stop()
    }

    @Test("a node without an advertised address can send, but messages to it are dropped until it has one")
    func withoutAddress() async throws {
        let host = try await WireNode(1, peers: [:])
        let silent = try await WireNode(9, peers: [1: host.port])
        try await silent.event(.connected(NodeID(1)))
        host.transport.send(WireNode.heartbeat(1, 9, 1))
        silent.transport.send(WireNode.heartbeat(9, 1, 2))
        #expect(try await host.messages.wait(for: "a message") { !$0.isEmpty } == [WireNode.heartbeat(9, 1, 2)])
        let member = Member(id: NodeID(9), address: "127.0.0.1:\(silent.port)")
        host.transport.updatePeers(
            following: Configuration(members: [Member(id: NodeID(1)), member], voters: [NodeID(1)]))
        try await host.event(.connected(NodeID(9)))
        host.transport.send(WireNode.heartbeat(1, 9, 3))
        #expect(try await silent.messages.wait(for: "a message") { !$0.isEmpty } == [WireNode.heartbeat(1, 9, 3)])
        await silent.transport.stop()
        await host.transport.stop()
    }

    @Test("seed addresses are used for members without an address and for unknown nodes, but not removed ones")
    func seeds() async throws {
        let second = try await WireNode(2, peers: [:])
        let third = try await WireNode(3, peers: [:])
        let ninth = try await WireNode(9, peers: [:])
        let node = try await WireNode(1, peers: [:])
        node.transport.updatePeers(following: Self.members(directory: 0))
        node.transport.updatePeers(WireNode.addresses([2: second.port, 3: third.port, 9: ninth.port]))
        try await node.event(.connected(NodeID(2)))
        try await node.event(.connected(NodeID(9)))
        #expect(try await node.transport.statistics.map(\.node) == [NodeID(2), NodeID(9)])
        for each in [second, third, ninth, node] { await each.transport.stop() }
    }

    @Test("a peer update keeps the links whose address is unchanged and redials peers that moved")
    func unchangedLinks() async throws {
        let (first, second) = try await WireNode.pair()
        let third = try await WireNode(3, peers: [:])
        first.transport.updatePeers(WireNode.addresses([2: second.port, 3: third.port]))
        try await first.event(.connected(NodeID(3)))
        #expect(!first.events.elements.contains(.disconnected(NodeID(2))))
        let moved = try await WireNode(2, peers: [:])
        first.transport.updatePeers(WireNode.addresses([2: moved.port, 3: third.port]))
        try await first.event(.connected(NodeID(2)), times: 2)
        first.transport.send(WireNode.heartbeat(1, 2, 7))
        #expect(try await moved.messages.wait(for: "a message") { !$0.isEmpty } == [WireNode.heartbeat(1, 2, 7)])
        for each in [first, second, third, moved] { await each.transport.stop() }
    }

    @Test("a peer that returns at a new address is dialled there as soon as it connects")
    func movedPeer() async throws {
        let (first, second) = try await WireNode.pair()
        await second.transport.stop()
        try await first.event(.disconnected(NodeID(2)))
        let moved = try await WireNode(2, isAdvertised: true, peers: [1: first.port])
        try await first.event(.connected(NodeID(2)), times: 2)
        first.transport.send(WireNode.heartbeat(1, 2, 7))
        #expect(try await moved.messages.wait(for: "a message") { !$0.isEmpty } == [WireNode.heartbeat(1, 2, 7)])
        let location = MembershipChange.Location(id: NodeID(2), address: "127.0.0.1:\(moved.port)")
        #expect(try await Self.relocations(by: first, ifSecondIsAt: second.port) == [location])
        // The link is reused when the configuration lists the same address.
        first.transport.updatePeers(WireNode.addresses([2: moved.port]))
        first.transport.send(WireNode.heartbeat(1, 2, 8))
        #expect(try await moved.messages.wait(for: "both") { $0.count == 2 }.last == WireNode.heartbeat(1, 2, 8))
        #expect(first.events.elements.count { $0 == .connected(NodeID(2)) } == 2)
        for each in [first, moved] { await each.transport.stop() }
    }

    @Test("a working configured address takes precedence over the advertised one")
    func knownAddressFirst() async throws {
        let second = try await WireNode(2, isAdvertised: true, peers: [:])
        let first = try await WireNode(1, peers: [2: second.port])
        try await first.event(.connected(NodeID(2)))
        #expect(try await Self.relocations(by: first, ifSecondIsAt: second.port).isEmpty)
        for each in [first, second] { await each.transport.stop() }
    }

    @Test("a removed peer stays connected for a grace period, and is then disconnected and refused")
    func leaving() async throws {
        var options = WireNode.quickOptions
        options.leavingMilliseconds = 300
        let (first, second) = try await WireNode.pair(options: options)
        first.transport.updatePeers([:])
        first.transport.updateAdmission(
            committed: Configuration(members: [Member(id: NodeID(1))], voters: [NodeID(1)], usedThrough: NodeID(2)))
        // The node must learn of its removal, and its reply must arrive.
        first.transport.send(WireNode.heartbeat(1, 2, 1))
        #expect(try await second.messages.wait(for: "a message") { !$0.isEmpty } == [WireNode.heartbeat(1, 2, 1)])
        second.transport.send(WireNode.heartbeat(2, 1, 2))
        #expect(try await first.messages.wait(for: "an answer") { !$0.isEmpty } == [WireNode.heartbeat(2, 1, 2)])
        try await first.event(.inboundDisconnected(NodeID(2)))
        try await second.event(.refused(NodeID(1), HandshakeRefusal(reason: .removed, from: NodeID(1))))
        #expect(try await first.transport.statistics.isEmpty)
        await second.transport.stop()
        await first.transport.stop()
    }

    @Test("a peer that is removed and added again within the grace period keeps its link")
    func backInTime() async throws {
        let (first, second) = try await WireNode.pair()
        first.transport.updatePeers([:])
        first.transport.updatePeers(WireNode.addresses([2: second.port]))
        first.transport.send(WireNode.heartbeat(1, 2, 1))
        #expect(try await second.messages.wait(for: "a message") { !$0.isEmpty } == [WireNode.heartbeat(1, 2, 1)])
        #expect(!first.events.elements.contains(.disconnected(NodeID(2))))
        await second.transport.stop()
        await first.transport.stop()
    }
}
