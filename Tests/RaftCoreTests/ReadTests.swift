import Testing

@testable import RaftCore

/// Tests linearizable reads on leaders and followers. Covers catalogue bugs 45, 46, 49 and 50.
@Suite struct ReadTests {
    private func leaderWithCommit() -> CoreDriver {
        var node = CoreDriver()
        node.lead()
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(1)))), term: 1)
        node.sent.removeAll()
        return node
    }

    @Test func `bug 45: a read waits until the leader has committed in its own term`() {
        var node = CoreDriver(terms: [1, 1], commit: 2, applied: 2)
        node.lead()
        node.step(.read(ReadID(1)))
        #expect(node.sent.heartbeats().isEmpty)
        node.receive(.heartbeatReply(HeartbeatReply(round: 0)), term: 2)
        #expect(node.ready.isEmpty)
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(3)))), term: 2)
        let round = node.sent.heartbeats(to: CoreDriver.two).last?.round ?? 0
        node.receive(.heartbeatReply(HeartbeatReply(round: round)), term: 2)
        #expect(node.ready.map(\.index) == [LogIndex(3)])
    }

    @Test func `bug 46: a restarted single voter reads at its last entry, not at the stored commit hint`() {
        var node = CoreDriver(voters: [1], terms: [1, 1, 1], commit: 1, applied: 1)
        node.step(.read(ReadID(1)))
        #expect(node.readsRefused.map(\.reason) == [.noLeader])
        node.tick()
        node.step(.read(ReadID(2)))
        #expect(node.ready.map(\.index) == [LogIndex(4)])
    }

    @Test func `bug 46: a read on a single voter with a slow disk waits for a commit in the current term`() {
        var node = CoreDriver(voters: [1], terms: [1, 1, 1], commit: 1, applied: 1)
        node.diskIsFast = false
        node.tick()
        node.step(.persisted(sequence: 1))
        #expect(node.core.role == .leader)
        node.step(.read(ReadID(2)))
        #expect(node.ready.isEmpty)
        node.step(.persisted(sequence: 2))
        #expect(node.ready.map(\.index) == [LogIndex(4)])
    }

    @Test func `bug 49: a leader serves a read only after a quorum has confirmed its leadership`() {
        var node = leaderWithCommit()
        node.step(.read(ReadID(1)))
        #expect(node.ready.isEmpty)
        node.receive(.heartbeatReply(HeartbeatReply(round: 1)), term: 1)
        #expect(node.ready.first?.reads == [ReadID(1)])
    }

    @Test func `invariant 10: a round that started before a read arrived does not confirm that read`() {
        var node = leaderWithCommit()
        node.step(.read(ReadID(1)))
        node.step(.read(ReadID(2)), .read(ReadID(3)))
        #expect(node.sent.heartbeats(to: CoreDriver.two).map(\.round) == [1])
        node.receive(.heartbeatReply(HeartbeatReply(round: 1)), term: 1)
        #expect(node.ready.map(\.reads) == [[ReadID(1)]])
        // The second round started when the first ended, and covers both reads that arrived in between.
        #expect(node.sent.heartbeats(to: CoreDriver.two).map(\.round) == [1, 2])
        node.receive(.heartbeatReply(HeartbeatReply(round: 1)), from: 3, term: 1)
        #expect(node.ready.count == 1)
        node.receive(.heartbeatReply(HeartbeatReply(round: 2)), from: 3, term: 1)
        #expect(node.ready.last?.reads == [ReadID(2), ReadID(3)])
    }

    @Test func `a lost round is repeated by the next heartbeat`() {
        var node = leaderWithCommit()
        node.step(.read(ReadID(1)))
        node.sent.removeAll()
        node.tick(node.core.options.heartbeatTicks)
        #expect(node.sent.heartbeats(to: CoreDriver.two).map(\.round) == [1])
    }

    @Test func `bug 50: unconfirmed reads are refused when the leader steps down`() {
        var node = leaderWithCommit()
        node.step(.read(ReadID(1)))
        node.step(.read(ReadID(2)))
        node.receive(.readRequest(ReadRequest(context: 77)), from: 3, term: 0)
        node.sent.removeAll()
        node.receive(.heartbeat(Heartbeat(commit: .zero, round: 0)), from: 3, term: 2)
        #expect(node.readsRefused.map(\.reads) == [[ReadID(1), ReadID(2)]])
        #expect(node.sent.contains { $0.body == .readReply(ReadReply(context: 77, index: nil)) })
    }

    private func readReplies(_ node: CoreDriver) -> [ReadReply] {
        node.sent.compactMap { if case .readReply(let reply) = $0.body { reply } else { nil } }
    }

    @Test func `with three voters a follower's read request needs no round and confirms no other read`() {
        var node = leaderWithCommit()
        node.step(.read(ReadID(1)))
        node.sent.removeAll()
        node.receive(.readRequest(ReadRequest(context: 77)), term: 1)
        #expect(readReplies(node) == [ReadReply(context: 77, index: LogIndex(1))])
        #expect(node.sent.heartbeats().isEmpty)
        // The follower may have sent its request before the leader's own read arrived.
        #expect(node.ready.isEmpty)
    }

    @Test func `with five voters a follower's read request waits for a heartbeat round`() {
        var node = CoreDriver(voters: [1, 2, 3, 4, 5])
        node.tickUntilElectionTimeout()
        for peer: UInt64 in [2, 3] { node.receive(.preVoteReply(VoteReply(granted: true)), from: peer, term: 1) }
        for peer: UInt64 in [2, 3] { node.receive(.voteReply(VoteReply(granted: true)), from: peer, term: 1) }
        for peer: UInt64 in [2, 3] {
            node.receive(.appendReply(AppendReply(result: .matched(LogIndex(1)))), from: peer, term: 1)
        }
        node.receive(.readRequest(ReadRequest(context: 77)), term: 1)
        node.receive(.heartbeatReply(HeartbeatReply(round: 1)), term: 1)
        #expect(readReplies(node).isEmpty)
        node.receive(.heartbeatReply(HeartbeatReply(round: 1)), from: 3, term: 1)
        #expect(readReplies(node) == [ReadReply(context: 77, index: LogIndex(1))])
    }

    @Test func `bug 45: a follower's read request waits until the leader has committed in its own term`() {
        var node = CoreDriver(terms: [1, 1], commit: 1, applied: 1)
        node.lead()
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(2)))), term: 2)
        node.receive(.readRequest(ReadRequest(context: 77)), term: 2)
        #expect(readReplies(node).isEmpty)
    }

    private func contexts(_ messages: [Message]) -> [UInt64] {
        messages.compactMap { if case .readRequest(let request) = $0.body { request.context } else { nil } }
    }

    @Test func `a follower sends one request for all waiting reads, and the next only after the reply`() {
        var node = CoreDriver()
        node.receive(.heartbeat(Heartbeat(commit: .zero, round: 0)), term: 1)
        node.sent.removeAll()
        node.step(.read(ReadID(1)), .read(ReadID(2)))
        node.step(.read(ReadID(3)))
        let first = contexts(node.takeSent())
        #expect(first.count == 1)
        node.receive(.readReply(ReadReply(context: first[0], index: LogIndex(5))), term: 1)
        #expect(node.ready.map(\.reads) == [[ReadID(1), ReadID(2)]])
        #expect(node.ready.map(\.index) == [LogIndex(5)])
        let second = contexts(node.takeSent())
        #expect(second.count == 1 && second != first)
    }

    /// Otherwise no read would ever succeed on a follower whose replies take longer than its retry interval.
    @Test func `a retried read request gets a new context, and each reply serves the reads of its request`() {
        var node = CoreDriver()
        node.receive(.heartbeat(Heartbeat(commit: .zero, round: 0)), term: 1)
        node.step(.read(ReadID(1)))
        let first = contexts(node.takeSent())
        node.step(.read(ReadID(2)))
        #expect(contexts(node.takeSent()).isEmpty)
        node.tick(3 * node.core.options.heartbeatTicks)
        let second = contexts(node.takeSent())
        #expect(second.count == 1 && second != first)
        node.receive(.readReply(ReadReply(context: first[0], index: nil)), term: 1)
        #expect(node.readsRefused.isEmpty, "the request has been retried since")
        node.receive(.readReply(ReadReply(context: first[0], index: LogIndex(1))), term: 1)
        // The second read arrived after the first request was sent.
        #expect(node.ready.map(\.reads) == [[ReadID(1)]])
        node.receive(.readReply(ReadReply(context: first[0], index: LogIndex(1))), term: 1)
        #expect(node.ready.count == 1 && contexts(node.takeSent()).isEmpty)
        node.receive(.readReply(ReadReply(context: second[0], index: LogIndex(2))), term: 1)
        #expect(node.ready.map(\.reads) == [[ReadID(1)], [ReadID(2)]])
        #expect(node.ready.map(\.index) == [LogIndex(1), LogIndex(2)])
    }

    @Test func `two runs of a node never use the same read context`() {
        var names: Set<UInt64> = []
        for seed: UInt64 in 0..<50 {
            var node = CoreDriver(seed: seed)
            node.receive(.heartbeat(Heartbeat(commit: .zero, round: 0)), term: 1)
            node.step(.read(ReadID(1)))
            names.formUnion(contexts(node.sent))
        }
        #expect(names.count == 50)
    }

    @Test func `a follower resends its read request to a new leader, and refuses the read without a leader`() {
        var node = CoreDriver()
        node.receive(.heartbeat(Heartbeat(commit: .zero, round: 0)), from: 2, term: 1)
        node.step(.read(ReadID(1)))
        node.sent.removeAll()
        node.receive(.heartbeat(Heartbeat(commit: .zero, round: 0)), from: 3, term: 2)
        let asked = node.takeSent().filter { if case .readRequest = $0.body { true } else { false } }
        #expect(asked.map(\.to) == [CoreDriver.three])
        node.tick(2 * node.core.options.electionTimeoutTicks)
        #expect(node.readsRefused.map(\.reason) == [.noLeader])
    }

    @Test func `reads beyond the limit are refused as overload`() {
        var node = CoreDriver(options: CoreOptions(readsMax: 3))
        node.lead()
        for id: UInt64 in 1...5 { node.step(.read(ReadID(id))) }
        #expect(node.readsRefused.map(\.reason) == [.overloaded, .overloaded])
    }

    @Test func `a read through any node sees every write that was acknowledged before it`() {
        var cluster = TestCluster(nodes: 3)
        cluster.elect(0)
        for round in 0..<10 {
            cluster.propose(round % 3)
            cluster.settle()
            let reads = (0..<3).map { cluster.read($0) }
            cluster.settle()
            for nodeIndex in 0..<3 { #expect(cluster.nodes[nodeIndex].ready[reads[nodeIndex]] != nil) }
        }
        #expect(cluster.invariants.committedThrough == LogIndex(11))
        cluster.expectNoProblems()
    }
}
