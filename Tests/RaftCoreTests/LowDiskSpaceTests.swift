import Testing

@testable import RaftCore

/// With nearly full disks, commands are refused, but elections, reads and membership changes still work.
@Suite struct LowDiskSpaceTests {
    private let options = CoreOptions(heartbeatTicks: 2, electionTimeoutTicks: 10, featureLevelMax: 0)

    private func reply(_ node: CoreDriver, low: Bool) -> MessageBody {
        .heartbeatReply(HeartbeatReply(round: 0, isRejectingEntries: low, storageIsLow: low))
    }

    @Test func `when every disk is nearly full, a new leader still commits its first entry and changes members`() {
        var cluster = TestCluster(nodes: 4, options: options)
        cluster.elect(0)
        cluster.propose(0)
        for nodeIndex in 0..<4 { cluster.step(nodeIndex, .storageLow(true)) }
        cluster.tickAll(times: 4)
        cluster.crash(0)
        cluster.elect(1)
        cluster.tickAll(times: 4)
        #expect(cluster.nodes[1].core.commit == cluster.nodes[1].core.log.lastIndex)
        let read = cluster.read(1)
        cluster.settle()
        #expect(cluster.nodes[1].ready[read] != nil)
        // Wait out the leadership transfer that started before the other nodes reported low disk space too.
        cluster.tickAll(times: 3 * options.electionTimeoutTicks)
        cluster.change(1, MembershipChange(remove: [NodeID(1)]))
        cluster.tickAll(times: 150)
        #expect(
            cluster.members(1) == [[2, 3, 4], [], []] && cluster.members(2) == [[2, 3, 4], [], []], "\(cluster.summary)"
        )
        let refused = cluster.propose(1)
        #expect(cluster.nodes[1].proposalsRefused[refused] == .diskFull)
        for nodeIndex in 1..<4 { cluster.step(nodeIndex, .storageLow(false)) }
        cluster.tickAll(times: 4)
        let taken = cluster.propose(1)
        cluster.tickAll(times: 4)
        #expect(cluster.nodes[3].appliedProposals.contains(taken))
        cluster.expectNoProblems()
    }

    @Test func `a follower low on space accepts uncommitted entries of earlier terms, but no new commands`() {
        var node = CoreDriver(options: options)
        node.step(.storageLow(true))
        node.append(after: (0, 0), terms: [1, 1, 2, 2], commit: 1, term: 2)
        // Entry 1 is already committed, so it can wait, and no later entry can be accepted without it.
        #expect(node.core.log.lastIndex == .zero)
        node.append(after: (0, 0), terms: [1, 1, 2, 2], commit: 0, term: 2)
        #expect(node.terms == [1, 1])
        #expect(node.sent.appendReplies.last == .matched(LogIndex(2)))
        node.step(.storageLow(false))
        node.append(after: (2, 1), terms: [2, 2], commit: 0, term: 2)
        #expect(node.terms == [1, 1, 2, 2])
    }

    @Test func `commands are refused while no quorum has disk space, and accepted again afterwards`() {
        var node = CoreDriver(voters: [1, 2, 3, 4, 5], options: options)
        node.tickUntilElectionTimeout()
        for peer: UInt64 in [2, 3] { node.receive(.preVoteReply(VoteReply(granted: true)), from: peer, term: 1) }
        for peer: UInt64 in [2, 3] { node.receive(.voteReply(VoteReply(granted: true)), from: peer, term: 1) }
        for peer: UInt64 in [2, 3] { node.receive(reply(node, low: true), from: peer, term: 1) }
        node.propose(1)
        #expect(node.proposalsRefused.isEmpty, "three of five are enough")
        node.receive(reply(node, low: true), from: 4, term: 1)
        node.propose(2)
        #expect(node.proposalsRefused.map(\.reason) == [.diskFull])
        node.receive(reply(node, low: false), from: 2, term: 1)
        node.propose(3)
        #expect(node.proposalsRefused.count == 1)
    }

    @Test func `a peer that is rejecting entries for lack of disk space is sent none`() {
        var node = CoreDriver(options: options)
        node.lead()
        for peer: UInt64 in [2, 3] {
            node.receive(.appendReply(AppendReply(result: .matched(LogIndex(1)))), from: peer, term: 1)
        }
        node.receive(reply(node, low: true), term: 1)
        node.sent.removeAll()
        node.propose(1)
        #expect(node.sent.appends(to: CoreDriver.two).isEmpty)
        #expect(node.sent.appends(to: CoreDriver.three).map(\.entries.count) == [1])
        node.receive(reply(node, low: false), term: 1)
        #expect(node.sent.appends(to: CoreDriver.two).map(\.entries.count) == [1])
    }

    @Test func `leadership is not transferred to a voter whose disk is nearly full`() {
        var node = CoreDriver(options: options)
        node.lead()
        for peer: UInt64 in [2, 3] {
            node.receive(.appendReply(AppendReply(result: .matched(LogIndex(1)))), from: peer, term: 1)
        }
        node.receive(reply(node, low: true), term: 1)
        node.step(.transferLeadership(target: nil))
        #expect(node.core.transfer?.target == CoreDriver.three)
    }

    @Test func `a follower that has just run low on space accepts only a few more small entries`() {
        var options = options
        options.graceEntriesMax = 2
        var cluster = TestCluster(nodes: 3, options: options)
        cluster.elect(0)
        cluster.step(2, .storageLow(true))
        cluster.tickAll(times: 4)
        for number in 0..<4 {
            let proposal = cluster.propose(0)
            cluster.tickAll(times: 4)
            #expect(cluster.nodes[2].appliedProposals.contains(proposal) == (number < 2))
        }
        cluster.step(2, .storageLow(false))
        cluster.tickAll(times: 4)
        #expect(cluster.nodes[2].core.commit == cluster.nodes[0].core.commit)
        cluster.expectNoProblems()
    }
}
