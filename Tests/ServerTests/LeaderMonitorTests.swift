import Raft
import Service
import Testing

@testable import MnemeStore
@testable import Server
@testable import StateMachine

/// The election history and the leader's state digest, as `LeaderMonitor` records them.
struct LeaderMonitorTests {
    /// Returns a heartbeat from node 2, which has applied entry 7.
    private static func heartbeat(digest: [UInt8]) -> RaftMessage {
        let heartbeat = Heartbeat(commit: .zero, round: 1, state: StateChecksum(index: LogIndex(7), digest: digest))
        return RaftMessage(from: NodeID(2), to: NodeID(1), term: Term(1), body: .heartbeat(heartbeat))
    }

    @Test func `each election is recorded once, with the leaderless time before it`() {
        let (monitor, start) = (LeaderMonitor(), ContinuousClock.now)
        let samples: [(leader: UInt64?, term: UInt64)] = [
            (nil, 0), (1, 1), (nil, 1), (1, 1), (nil, 1), (nil, 2), (2, 3), (2, 3), (3, 4),
        ]
        for (index, sample) in samples.enumerated() {
            monitor.recordLeader(
                leaderID: sample.leader, term: sample.term, wallNanoseconds: Int64(index), now: start + .seconds(index))
        }
        let expected = [
            LeaderReport.Election(term: 4, leaderID: 3, atNanoseconds: 8, leaderlessMilliseconds: 1_000),
            LeaderReport.Election(term: 3, leaderID: 2, atNanoseconds: 6, leaderlessMilliseconds: 3_000),
            LeaderReport.Election(term: 1, leaderID: 1, atNanoseconds: 1, leaderlessMilliseconds: nil),
        ]
        #expect(monitor.report(leaderID: 3, digests: []).elections == expected)
    }

    @Test func `the time without a leader counts from the last heartbeat, not from the timeout`() {
        let (monitor, start) = (LeaderMonitor(), ContinuousClock.now)
        monitor.recordHeartbeats([Self.heartbeat(digest: [1])], now: start)
        monitor.recordLeader(leaderID: 2, term: 1, wallNanoseconds: 0, now: start + .milliseconds(600))
        monitor.recordLeader(leaderID: 3, term: 2, wallNanoseconds: 0, now: start + .milliseconds(700))
        #expect(monitor.report(leaderID: 3, digests: []).elections.first?.leaderlessMilliseconds == 700)
    }

    @Test func `only the last elections are kept`() {
        let monitor = LeaderMonitor()
        for term in UInt64(1)...100 { monitor.recordLeader(leaderID: 1, term: term, wallNanoseconds: 0) }
        #expect(monitor.report(leaderID: 1, digests: []).elections.map(\.term) == Array((81...100).reversed()))
    }

    @Test func `digests are compared only at the leader's index and only with the current leader`() {
        let (monitor, digest) = (LeaderMonitor(), Array(UInt8(1)...32))
        monitor.recordHeartbeats([Self.heartbeat(digest: digest)])
        func state(_ index: UInt64, _ digest: [UInt8], leaderID: UInt64 = 2) -> LeaderReport.State? {
            monitor.report(leaderID: leaderID, digests: [RecentDigests.Entry(index: index, digest: digest)]).state
        }
        #expect(state(7, digest)?.digestPrefix == Array(digest.prefix(8)))
        #expect(state(7, digest)?.isSame == true)
        #expect(state(7, digest.reversed())?.isSame == false)
        #expect(state(6, digest).map { $0.isSame == nil } == true)
        #expect(state(7, digest, leaderID: 3) == nil)
    }
}
