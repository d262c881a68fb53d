import Testing

@testable import RaftCore

/// Tests recovery when the last message of an exchange is lost and no later message reveals the gap. Covers catalogue
/// bug 39.
@Suite struct LostMessageTests {
    @Test func `bug 39: a lost final append is detected at the second heartbeat after it and resent`() {
        var cluster = TestCluster(nodes: 3)
        cluster.elect(0)
        cluster.tickAll(times: 8)
        let id = cluster.propose(0)
        // Drop every message of this step, including the copy for the second follower.
        cluster.network.removeAll()
        cluster.tickAll(times: 2 * cluster.options.heartbeatTicks)
        #expect(cluster.nodes.allSatisfy { $0.appliedProposals.contains(id) }, "\(cluster.summary)")
        cluster.expectNoProblems()
    }

    @Test func `entries are not taken for lost in the time that a link of 1 Mbit per second needs for them`() {
        var options = CoreOptions(heartbeatTicks: 5, electionTimeoutTicks: 50)
        options.checkQuorum = false
        var node = CoreDriver(options: options)
        node.lead()
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(1)))), term: 1)
        node.propose(1, bytes: 750_000)
        node.tick(600)
        #expect(node.core.peers[0].state == .replicate)
        node.tick(600)
        #expect(node.core.peers[0].state == .probe)
    }

    @Test func `bug 39: the next heartbeat makes up for a lost final acknowledgement`() {
        var cluster = TestCluster(nodes: 3)
        cluster.elect(0)
        cluster.tickAll(times: 8)
        let id = cluster.propose(0)
        cluster.exchange { if case .append = $0.body { true } else { false } }
        #expect(cluster.nodes[0].core.commit < cluster.nodes[0].core.log.lastIndex)
        cluster.tickAll(times: cluster.options.heartbeatTicks)
        #expect(cluster.nodes.allSatisfy { $0.appliedProposals.contains(id) }, "\(cluster.summary)")
        cluster.expectNoProblems()
    }
}
