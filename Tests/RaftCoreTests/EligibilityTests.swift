import Testing

@testable import RaftCore

/// Tests which nodes may send, campaign and vote: removed nodes, nodes that lost their data directory and nodes without
/// a configuration. Covers catalogue bugs 9, 34 and 35.
@Suite struct EligibilityTests {
    private let options = CoreOptions(heartbeatTicks: 2, electionTimeoutTicks: 10)

    @Test func `bug 34: a removed node that was never notified does not disrupt the cluster`() {
        for preVote in [true, false] {
            var options = options
            options.preVote = preVote
            var cluster = TestCluster(nodes: 4, options: options)
            cluster.elect(0)
            cluster.tickAll(times: 4)
            cluster.isolate(3)
            cluster.change(0, MembershipChange(remove: [NodeID(4)]))
            cluster.tickAll(times: 150)
            cluster.heal()
            cluster.tickAll(times: 200)
            #expect(cluster.leaderIndex == 0 && cluster.nodes[0].core.term == Term(1))
            #expect(cluster.members(0) == [[1, 2, 3], [], []])
            cluster.expectNoProblems()
        }
    }

    @Test func `bug 34: a removed node is refused votes in the current term; its other messages are dropped`() {
        var node = CoreDriver(options: options)
        let joint = voters(1, 2, outgoing: [1, 2, 3])
        let entries = [entry(1, 1, joint), entry(2, 1, joint.leavingJoint())]
        node.receive(.append(AppendRequest(previous: .zero, entries: entries, commit: LogIndex(1))), term: 1)
        node.sent.removeAll()
        node.tick(5)
        // Until the removal is committed, node 3's messages are handled normally.
        var before = node
        before.receive(.heartbeatReply(HeartbeatReply(round: 0)), from: 3, term: 7)
        #expect(before.core.term == Term(7))
        node.receive(.heartbeat(Heartbeat(commit: LogIndex(2), round: 0)), term: 1)
        node.sent.removeAll()
        node.tick(options.electionTimeoutTicks)
        let elapsed = node.core.electionElapsedTicks
        node.receive(.voteRequest(VoteRequest(last: position(9, 9))), from: 3, term: 9)
        node.receive(.preVoteRequest(VoteRequest(last: position(9, 9))), from: 3, term: 9)
        #expect(node.sent.voteReplies == [false] && node.sent.preVoteReplies == [false])
        #expect(node.sent.map(\.term) == [Term(1), Term(1)])
        node.receive(.appendReply(AppendReply(result: .matched(.zero))), from: 3, term: 9)
        node.receive(.heartbeat(Heartbeat(commit: .zero, round: 0)), from: 3, term: 9)
        #expect(node.core.term == Term(1) && node.core.electionElapsedTicks == elapsed)
        #expect(node.core.status.ignoredMessages == 0)
    }

    @Test func `a node that knows it was removed neither votes nor campaigns, and reports the removal once`() {
        var node = CoreDriver(options: options)
        let joint = voters(2, 3, outgoing: [1, 2, 3])
        let entries = [entry(1, 1, joint), entry(2, 1, joint.leavingJoint())]
        node.receive(.append(AppendRequest(previous: .zero, entries: entries, commit: LogIndex(1))), term: 1)
        #expect(node.removals == 0)
        node.receive(.heartbeat(Heartbeat(commit: LogIndex(2), round: 0)), term: 1)
        node.receive(.heartbeat(Heartbeat(commit: LogIndex(2), round: 0)), term: 1)
        #expect(node.removals == 1)
        node.sent.removeAll()
        node.tick(100)
        #expect(node.sent.isEmpty && node.core.leader == nil)
        node.receive(.voteRequest(VoteRequest(last: position(9, 1))), from: 3, term: 2)
        #expect(node.sent.voteReplies == [false])
    }

    @Test func `bug 34: a node that missed its removal learns of it by requesting votes, and then stops`() {
        for preVote in [true, false] {
            var options = options
            options.preVote = preVote
            var cluster = TestCluster(nodes: 4, options: options)
            cluster.elect(0)
            cluster.tickAll(times: 4)
            cluster.isolate(3)
            cluster.change(0, MembershipChange(remove: [NodeID(4)]))
            cluster.tickAll(times: 150)
            #expect(!cluster.nodes[3].wasNotifiedOfRemoval)
            cluster.heal()
            cluster.tickAll(times: 40)
            #expect(cluster.nodes[3].wasNotifiedOfRemoval && cluster.nodes[3].core.role == .follower)
            let term = cluster.nodes[3].core.term
            cluster.tickAll(times: 100)
            #expect(cluster.nodes[3].core.term == term && cluster.leaderIndex == 0)
            cluster.expectNoProblems()
        }
    }

    @Test func `a removal notice in a vote reply is accepted only while campaigning`() {
        var node = CoreDriver(options: options)
        node.receive(.voteReply(VoteReply(granted: false, isRemoved: true)), term: 9)
        #expect(node.core.term == .zero && node.removals == 0)
        node.tickUntilElectionTimeout()
        #expect(node.core.role == .preCandidate)
        node.receive(.preVoteReply(VoteReply(granted: false, isRemoved: true)), term: 9)
        #expect(node.core.role == .follower && node.core.term == .zero && node.removals == 1)
        node.sent.removeAll()
        node.tick(100)
        #expect(node.sent.isEmpty)
    }

    @Test func `a node without a configuration follows any leader`() {
        var node = CoreDriver(voters: [], options: options)
        node.append(after: (0, 0), terms: [2], commit: 1, from: 7, term: 2)
        #expect(node.core.leader == NodeID(7) && node.core.commit == LogIndex(1))
    }

    @Test func `a non-voter clears an unresponsive leader, so that its waiting reads are refused`() {
        var node = CoreDriver(voters: [2, 3], options: options)
        node.receive(.heartbeat(Heartbeat(commit: .zero, round: 0)), term: 1)
        node.step(.read(ReadID(1)))
        node.tick(30)
        #expect(node.readsRefused.map(\.reason) == [.noLeader])
        #expect(node.core.role == .follower)
    }

    // MARK: Incarnations

    private func clusterWithIncarnations(_ count: Int) -> TestCluster {
        var cluster = TestCluster(nodes: count, options: options)
        cluster.assignIncarnations()
        cluster.elect(0)
        cluster.tickAll(times: 8)
        return cluster
    }

    @Test func `the leader records each member's incarnation and the feature level that all support`() {
        let cluster = clusterWithIncarnations(3)
        for node in cluster.nodes {
            #expect(node.core.configuration.members.map(\.incarnation) == [1001, 2001, 3001])
            #expect(node.core.configuration.featureLevel == options.featureLevelMax)
        }
        #expect(cluster.nodes[0].core.history.newestIndex < LogIndex(5))
        cluster.expectNoProblems()
    }

    @Test func `the feature level rises only when every member has announced support for it`() {
        var cluster = TestCluster(nodes: 3, options: options)
        cluster.nodes[2].options.featureLevelMax = 0
        cluster.nodes[2].isRunning = false
        cluster.restart(2)
        cluster.elect(0)
        cluster.tickAll(times: 20)
        #expect(cluster.nodes[0].core.configuration.featureLevel == 0)
        cluster.nodes[2].options.featureLevelMax = 3
        cluster.crash(2)
        cluster.restart(2)
        cluster.tickAll(times: 30)
        #expect(cluster.nodes[0].core.configuration.featureLevel == 1)
        cluster.expectNoProblems()
    }

    @Test func `bug 9: a node that lost its data directory is ignored and cannot complete a quorum`() {
        var cluster = clusterWithIncarnations(3)
        // Nodes 1 and 3 commit the entry while node 2 lags.
        cluster.isolate(1)
        let id = cluster.propose(0)
        cluster.settle()
        #expect(cluster.nodes[0].appliedProposals.contains(id))
        // Node 3 returns with an empty disk and its old id, and the leader crashes. Neither node 2 nor the new node 3
        // has the committed entry, so they must not elect a leader.
        cluster.crash(2)
        cluster.nodes[2].disk = SimulatedDisk()
        cluster.nodes[2].digests = []
        cluster.nodes[2].appliedTerms = []
        cluster.nodes[2].appliedProposals = []
        cluster.nodes[2].appliedConfiguration = nil
        cluster.nodes[2].options.incarnation = TestCluster.incarnation(of: NodeID(3), generation: 2)
        cluster.nodes[2].initialConfiguration = .none
        cluster.restart(2)
        cluster.crash(0)
        cluster.heal()
        cluster.tickAll(times: 200)
        #expect(cluster.leaderIndex == nil)
        #expect(cluster.nodes[1].core.status.ignoredMessages > 0)
        // The old leader restores the quorum. Acknowledgements from the new node 3 do not count.
        cluster.restart(0)
        cluster.tickAll(times: 100)
        let leader = cluster.leaderIndex ?? 2
        #expect(leader != 2 && cluster.nodes[leader].appliedProposals.contains(id))
        cluster.crash(1 - leader)
        let commit = cluster.nodes[leader].core.commit
        cluster.propose(leader)
        cluster.settle()
        #expect(cluster.nodes[leader].core.commit == commit)
        cluster.expectNoProblems()
    }

    @Test func `bug 9: until an incarnation is recorded, only the first one seen in a term is accepted`() {
        var node = CoreDriver(options: CoreOptions(featureLevelMax: 0))
        node.lead()
        func reply(_ incarnation: UInt64, _ index: UInt64) -> Message {
            Message(
                from: CoreDriver.two, to: CoreDriver.one, term: Term(1), incarnation: incarnation,
                body: .appendReply(AppendReply(result: .matched(LogIndex(index)))))
        }
        node.step(.message(reply(5, 0)))
        node.step(.message(reply(6, 1)))
        #expect(node.core.commit == .zero && node.core.ignoredMessages == 1)
        node.step(.message(reply(5, 1)))
        #expect(node.core.commit == LogIndex(1))
        node.tick()
        #expect(node.core.configuration.member(CoreDriver.two)?.incarnation == 5)
    }

    @Test func `a node whose incarnation differs from the recorded one neither votes nor campaigns`() {
        let bound = voters(1, 2, 3).refining(incarnations: [(CoreDriver.one, 77)], featureLevel: 0)
        var own = options
        own.incarnation = 78
        var node = CoreDriver(recovering: SimulatedDisk(), initialConfiguration: bound, options: own)
        node.tick(100)
        node.receive(.voteRequest(VoteRequest(last: position(9, 1))), from: 2, term: 2)
        #expect(node.core.role == .follower && node.sent.voteReplies == [false])
        #expect(node.core.status.isExcluded && node.removals == 0)
        #expect(node.sent.allSatisfy { $0.incarnation == 78 })
    }

    @Test func `bug 9: the first election needs all initial members, and later ones need only a majority`() {
        var options = options
        options.bootstrapsUnanimously = true
        var cluster = TestCluster(nodes: 3, options: options)
        cluster.assignIncarnations()
        cluster.isolate(2)
        cluster.tickAll(times: 300)
        #expect(cluster.leaderIndex == nil && cluster.nodes[0].core.log.lastIndex == .zero)
        cluster.heal()
        cluster.tickAll(times: 300)
        let first = cluster.leaderIndex
        #expect(first != nil)
        cluster.isolate(first ?? 0)
        cluster.tickAll(times: 300)
        let terms = cluster.nodes.map(\.core.term)
        #expect(
            terms.contains { $0 > terms[first ?? 0] }, "two of three nodes can elect a leader once they have entries")
        cluster.expectNoProblems()
    }

    @Test func `bug 9: two nodes that lost their directories do not form a new cluster without the third`() {
        var options = options
        options.bootstrapsUnanimously = true
        var cluster = TestCluster(nodes: 3, options: options)
        // The node that still has the cluster's log grants no vote to a candidate with an empty log.
        var survivor = CoreDriver(voters: [1, 2, 3], options: options)
        survivor.receive(
            .append(AppendRequest(previous: .zero, entries: [entry(1, 1, voters(1, 2, 3))], commit: .zero)), from: 2,
            term: 1)
        survivor.sent.removeAll()
        survivor.tick(3 * options.electionTimeoutTicks)
        survivor.sent.removeAll()
        survivor.receive(.preVoteRequest(VoteRequest(last: .zero)), from: 2, term: 50)
        survivor.receive(.voteRequest(VoteRequest(last: .zero)), from: 2, term: 50)
        #expect(!survivor.sent.preVoteReplies.contains(true) && !survivor.sent.voteReplies.contains(true))
        // The other two have only the initial member list, so they would need that vote.
        cluster.isolate(2)
        cluster.tickAll(times: 300)
        #expect(cluster.leaderIndex == nil)
    }

    @Test func `bug 9: a node without a configuration grants no vote to any candidate`() {
        var node = CoreDriver(voters: [], options: options)
        node.receive(.preVoteRequest(VoteRequest(last: position(27, 2))), from: 5, term: 5)
        node.receive(.voteRequest(VoteRequest(last: position(27, 2))), from: 5, term: 5)
        #expect(node.sent.preVoteReplies == [false] && node.sent.voteReplies == [false])
        #expect(node.core.term == Term(5))
        // Once a leader has sent it a configuration, it votes normally.
        let entries = [entry(1, 5, voters(1, 5))]
        node.receive(.append(AppendRequest(previous: .zero, entries: entries, commit: .zero)), from: 5, term: 5)
        node.tick(3 * options.electionTimeoutTicks)
        node.sent.removeAll()
        node.receive(.voteRequest(VoteRequest(last: position(27, 2), isTransfer: true)), from: 5, term: 90)
        node.receive(.voteRequest(VoteRequest(last: position(28, 6), isTransfer: true)), from: 5, term: 91)
        #expect(node.sent.voteReplies == [false, true])
    }

    @Test func `bug 9: an empty initial member grants its first vote only to a candidate with an empty log`() {
        var options = options
        options.bootstrapsUnanimously = true
        var lost = CoreDriver(voters: [1, 2, 3], options: options)
        lost.receive(.preVoteRequest(VoteRequest(last: position(9, 2))), from: 2, term: 5)
        lost.receive(.voteRequest(VoteRequest(last: position(9, 2))), from: 2, term: 5)
        #expect(lost.sent.preVoteReplies == [false] && lost.sent.voteReplies == [false])
        // After voting in the bootstrap election, it also votes for candidates with entries, although it has none yet.
        var initialMember = CoreDriver(voters: [1, 2, 3], options: options)
        initialMember.receive(.voteRequest(VoteRequest(last: .zero)), from: 2, term: 1)
        initialMember.receive(.voteRequest(VoteRequest(last: position(1, 1))), from: 3, term: 2)
        #expect(initialMember.sent.voteReplies == [true, true])
    }

    @Test func `bug 9: a vote from an unrecorded incarnation counts only in a unanimous election`() {
        var options = options
        options.bootstrapsUnanimously = true
        options.incarnation = 11
        func candidate(_ incarnations: [UInt64]) -> CoreDriver {
            var node = CoreDriver(voters: [1, 2, 3], options: options)
            let members = incarnations.enumerated().map {
                Member(id: NodeID(UInt64($0.offset) + 1), incarnation: $0.element)
            }
            let named = Configuration(members: members, voters: [NodeID(1), NodeID(2), NodeID(3)])
            node.receive(.append(AppendRequest(previous: .zero, entries: [entry(1, 1, named)], commit: .zero)), term: 1)
            node.tick(3 * options.electionTimeoutTicks)
            let term = node.core.term.next.rawValue
            let grant = MessageBody.preVoteReply(VoteReply(granted: true))
            node.step(
                .message(
                    Message(
                        from: NodeID(3), to: NodeID(1), term: Term(term), incarnation: incarnations[2], body: grant)))
            return node
        }
        #expect(
            candidate([11, 12, 13]).core.role == .candidate,
            "the incarnation is recorded, so two of three votes are enough")
        #expect(
            candidate([11, 12, 0]).core.role == .preCandidate,
            "the incarnation is not recorded, so all three votes are needed")
    }
}
