import Testing

@testable import RaftCore

/// The rules for slow disks that the simulator's scenarios do not isolate.
@Suite struct SlowDiskTests {
    private let options = CoreOptions()

    /// Returns for how many ticks a leader stays while its write hangs and its follower reports `work`.
    private func ticksInOffice(beside work: WorkReport, matched: UInt64 = 2) -> Int {
        var node = CoreDriver(options: options)
        node.lead()
        node.diskIsFast = false
        node.propose(1)
        var ticks = 0
        while node.core.role == .leader, ticks < 1_000 {
            node.receive(.heartbeatReply(HeartbeatReply(round: 0, matched: LogIndex(matched), work: work)), term: 1)
            node.tick()
            ticks += 1
        }
        #expect(node.core.stepDownReason == .slowLog)
        return ticks
    }

    @Test func `a hung leader leaves as soon as a voter is four times as fast`() {
        #expect(ticksInOffice(beside: WorkReport()) == options.electionTimeoutTicks)
        #expect(ticksInOffice(beside: WorkReport(writeTicks: 15)) == 60)
        #expect(ticksInOffice(beside: WorkReport(applyTicks: 15)) == options.electionTimeoutTicks)
    }

    @Test func `a hung leader without a better voter stays until it is stalled`() {
        #expect(ticksInOffice(beside: WorkReport(stall: .apply)) == options.stallTicks)
        #expect(ticksInOffice(beside: WorkReport(), matched: 1) == options.stallTicks)
    }

    @Test(arguments: [StepDownReason.slowLog, .slowApply])
    func `a voter that finishes the same slow work first does not count as faster`(reason: StepDownReason) {
        var options = options
        options.stallTicks = 1_000
        var node = CoreDriver(options: options)
        node.lead()
        node.diskIsFast = reason == .slowApply
        node.propose(1)
        var ticks: UInt32 = 0
        while node.core.role == .leader, !node.core.status.isTransferring, ticks < 1_000 {
            let waited = ticks <= 100 ? ticks : 0
            let work =
                reason == .slowLog ? WorkReport(writeTicks: waited, applyTicks: ticks) : WorkReport(applyTicks: waited)
            node.receive(.heartbeatReply(HeartbeatReply(round: 0, matched: LogIndex(2), work: work)), term: 1)
            node.tick()
            ticks += 1
        }
        #expect(node.core.stepDownReason == reason)
        #expect(ticks == 400)
    }

    @Test func `a slow write is forgotten after a long time without work`() {
        var timer = WaitTimer()
        for _ in 0..<30 { timer.tick(position: 0, next: 1, memoryTicks: 5) }
        timer.tick(position: 1, next: 1, memoryTicks: 5)
        #expect(timer.recentTicks == 30)
        for _ in 0..<5 { timer.tick(position: 1, next: 1, memoryTicks: 5) }
        #expect(timer.recentTicks == 0)
    }

    @Test func `leadership is not transferred to a stalled voter`() {
        var node = CoreDriver(options: options)
        node.lead()
        node.receive(.heartbeatReply(HeartbeatReply(round: 0, work: WorkReport(stall: .apply))), term: 1)
        node.step(.transferLeadership(target: NodeID(2)))
        #expect(!node.core.status.isTransferring)
    }

    @Test func `no pre-vote is granted together with a vote`() throws {
        var node = CoreDriver(options: options)
        node.diskIsFast = false
        node.receive(.voteRequest(VoteRequest(last: .zero)), from: 2, term: 1)
        node.receive(.preVoteRequest(VoteRequest(last: .zero)), from: 3, term: 2)
        node.step(.persisted(sequence: try #require(node.persists.last).sequence))
        #expect(node.sent.voteReplies == [true])
        #expect(node.sent.preVoteReplies == [])
    }
}
