import Testing

@testable import RaftCore

/// Tests leader lease reads with an injected clock and ticks of 10 ms. Covers catalogue bugs 47 and 48.
@Suite struct LeaderLeaseTests {
    private static let tick: UInt64 = 10_000_000
    private let options = CoreOptions(
        heartbeatTicks: 1, electionTimeoutTicks: 10, leaderLeaseReads: true, clockDriftPerThousand: 100,
        tickNanoseconds: LeaderLeaseTests.tick, featureLevelMax: 0)
    /// The lease duration: ten ticks, minus 10 % for clock drift.
    private let length: UInt64 = 90_000_000

    /// Returns the leader of term 1 with its first entry committed. It has just sent a heartbeat round at time `now`.
    private func leader(at now: UInt64, options: CoreOptions? = nil) -> CoreDriver {
        var node = CoreDriver(options: options ?? self.options)
        node.step(.clock(nanoseconds: 1))
        for step in 1...60 where node.core.role == .follower {
            node.step(.clock(nanoseconds: UInt64(step) * LeaderLeaseTests.tick), .tick)
        }
        node.receive(.preVoteReply(VoteReply(granted: true)), term: 1)
        node.receive(.voteReply(VoteReply(granted: true)), term: 1)
        node.receive(.appendReply(AppendReply(result: .matched(LogIndex(1)))), term: 1)
        node.step(.clock(nanoseconds: now), .tick)
        return node
    }

    private func isLeased(_ node: CoreDriver, at now: UInt64) -> Bool {
        var node = node
        let before = node.ready.count
        node.step(.clock(nanoseconds: now), .leaderLeaseRead(ReadID(99)))
        return node.ready.count > before
    }

    /// Returns a follower's heartbeat reply. By default it promises not to vote for as long as the leader expects.
    private func heartbeatReply(_ round: UInt64, promise: UInt64 = 100_000_000) -> MessageBody {
        .heartbeatReply(HeartbeatReply(round: round, promiseNanoseconds: promise))
    }

    private func lastRound(_ node: CoreDriver) -> UInt64 { node.sent.heartbeats(to: CoreDriver.two).last?.round ?? 0 }

    @Test func `bug 48: the lease is timed by the clock from when the round was sent, minus the drift`() {
        let now: UInt64 = 2_000_000_000
        var node = leader(at: now)
        #expect(!isLeased(node, at: now))
        let round = lastRound(node)
        // The reply arrives late, which must not extend the lease.
        node.step(.clock(nanoseconds: now + 50_000_000))
        node.receive(heartbeatReply(round), term: 1)
        #expect(isLeased(node, at: now + 50_000_000))
        #expect(isLeased(node, at: now + length - 1))
        #expect(!isLeased(node, at: now + length))
        // The lease also expires during a pause without any ticks.
        #expect(node.core.status.leaderLeaseIsValid)
        node.step(.clock(nanoseconds: now + 10 * length))
        #expect(!node.core.status.leaderLeaseIsValid)
    }

    @Test func `a read without a lease needs a round, and a clock that goes back does not extend the lease`() {
        var node = leader(at: 2_000_000_000)
        node.receive(heartbeatReply(lastRound(node)), term: 1)
        node.step(.clock(nanoseconds: 3_000_000_000))
        #expect(!isLeased(node, at: 1_000_000_000))
        node.sent.removeAll()
        node.step(.leaderLeaseRead(ReadID(5)))
        #expect(node.ready.isEmpty && !node.sent.heartbeats().isEmpty)
        node.receive(heartbeatReply(lastRound(node)), term: 1)
        #expect(node.ready.map(\.reads) == [[ReadID(5)]])
    }

    @Test func `with leader lease reads disabled, a lease read needs a heartbeat round`() {
        var off = options
        off.leaderLeaseReads = false
        var node = leader(at: 2_000_000_000, options: off)
        node.receive(heartbeatReply(lastRound(node)), term: 1)
        #expect(!isLeased(node, at: 2_000_000_000))
    }

    @Test func `a reply with too short a promise confirms the round but does not extend the lease`() {
        let now: UInt64 = 2_000_000_000
        for promise in [UInt64(0), 99_999_999] {
            var node = leader(at: now)
            node.step(.read(ReadID(7)))
            node.receive(heartbeatReply(lastRound(node), promise: promise), term: 1)
            #expect(
                node.ready.map(\.reads) == [[ReadID(7)]], "the follower uses a shorter timeout or has leases disabled")
            #expect(!isLeased(node, at: now))
        }
    }

    @Test func `bug 47: the lease ends when a transfer starts and is not renewed in that term`() {
        let now: UInt64 = 2_000_000_000
        var node = leader(at: now)
        node.receive(heartbeatReply(lastRound(node)), term: 1)
        #expect(isLeased(node, at: now))
        node.step(.transferLeadership(target: CoreDriver.two))
        #expect(!isLeased(node, at: now))
        for step in 1...20 {
            node.step(.clock(nanoseconds: now + UInt64(step) * LeaderLeaseTests.tick), .tick)
            node.receive(heartbeatReply(lastRound(node)), term: 1)
        }
        #expect(node.core.role == .leader && !node.core.status.isTransferring)
        #expect(!isLeased(node, at: now + 20 * LeaderLeaseTests.tick))
    }

    @Test func `after a configuration change the lease needs a new round`() {
        let now: UInt64 = 2_000_000_000
        var node = leader(at: now)
        let round = lastRound(node)
        let change = MembershipChange(remove: [CoreDriver.three])
        let id = ProposalID(origin: CoreDriver.one, nonce: 1)
        node.step(.propose([Proposal(id: id, kind: .membershipChange, payload: change.encode())]))
        node.receive(heartbeatReply(round), term: 1)
        #expect(!isLeased(node, at: now))
        node.step(.clock(nanoseconds: now + LeaderLeaseTests.tick), .tick)
        node.receive(heartbeatReply(lastRound(node)), term: 1)
        #expect(isLeased(node, at: now + LeaderLeaseTests.tick))
    }

    @Test func `a follower keeps its promise by the clock despite new terms, no leader and bursts of ticks`() {
        var node = CoreDriver(terms: [1], options: options)
        node.step(.clock(nanoseconds: 1))
        node.tick(options.electionTimeoutTicks)
        let heard: UInt64 = 1_000_000_000
        node.step(.clock(nanoseconds: heard))
        node.receive(.heartbeat(Heartbeat(commit: .zero, round: 1)), from: 2, term: 1)
        // Deliver more than a whole timeout of ticks at once, then a higher term from another node.
        node.tick(2 * options.electionTimeoutTicks)
        node.receive(.appendReply(AppendReply(result: .matched(.zero))), from: 3, term: 3)
        #expect(node.core.term == Term(3) && node.core.leader == nil)
        node.sent.removeAll()
        for at in [heard, heard + 99_999_999] {
            node.step(.clock(nanoseconds: at), .tick)
            node.receive(.preVoteRequest(VoteRequest(last: position(9, 3))), from: 3, term: 4)
            node.receive(.voteRequest(VoteRequest(last: position(9, 3))), from: 3, term: 4)
            node.receive(.voteRequest(VoteRequest(last: position(9, 3))), from: 3, term: 3)
        }
        #expect(node.core.term == Term(3) && node.core.role == .follower)
        #expect(node.sent.preVoteReplies.isEmpty && !node.sent.voteReplies.contains(true))
        node.step(.clock(nanoseconds: heard + 100_000_000))
        node.receive(.voteRequest(VoteRequest(last: position(9, 3))), from: 3, term: 4)
        #expect(node.sent.voteReplies.last == true)
    }

    @Test func `a just-started node may have an active promise, so it votes only in a leadership transfer`() {
        var node = CoreDriver(terms: [1], options: options)
        node.step(.clock(nanoseconds: 5_000_000_000))
        node.receive(.voteRequest(VoteRequest(last: position(9, 1))), from: 3, term: 4)
        #expect(node.sent.isEmpty && node.core.term == Term(1))
        var asked = node
        asked.receive(.voteRequest(VoteRequest(last: position(9, 1), isTransfer: true)), from: 3, term: 4)
        #expect(asked.sent.voteReplies == [true])
        node.tick(options.electionTimeoutTicks)
        node.step(.clock(nanoseconds: 5_100_000_000))
        node.receive(.voteRequest(VoteRequest(last: position(9, 1))), from: 3, term: 4)
        #expect(node.sent.voteReplies == [true])
    }

    @Test func `unacknowledged rounds are bounded, and a follower sends lease reads to the leader`() {
        var node = leader(at: 2_000_000_000)
        for step in 0..<200 {
            node.step(.clock(nanoseconds: 2_000_000_000 + UInt64(step)), .read(ReadID(UInt64(step))))
            node.core.broadcastHeartbeat()
        }
        #expect(node.core.leaderLease.rounds.count <= LeaderLeaseState.roundsMax)
        var follower = CoreDriver(options: options)
        follower.receive(.heartbeat(Heartbeat(commit: .zero, round: 1)), from: 2, term: 1)
        follower.step(.leaderLeaseRead(ReadID(1)))
        #expect(follower.sent.contains { if case .readRequest = $0.body { true } else { false } })
    }
}
