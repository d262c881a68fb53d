import MnemeStore
import Raft
import Service
import Synchronization

/// Tracks recent elections and the state digest in the leader's heartbeats, for the node's status.
///
/// Raft does not depend on this type. It polls, so it can miss a leader whose term is shorter than the polling
/// interval.
final class LeaderMonitor: Sendable {
    static let electionsMax = 20
    private static let interval = Duration.milliseconds(100)

    private struct LastHeartbeat {
        var from: UInt64
        var mark: StateChecksum
        var at: ContinuousClock.Instant
    }
    private struct History {
        var elections: [LeaderReport.Election] = []
        /// When the most recent leader was last known to be alive.
        var ledUntil: ContinuousClock.Instant?
        var heard: LastHeartbeat?
    }
    private let notes = Mutex(History())

    /// Runs until the task is cancelled.
    func run(_ node: RaftNode, _ activity: Activity, clock: ClusterClock) async {
        let listener = activity.makeListener()
        repeat {
            let status = node.status
            recordLeader(
                leaderID: status.leader?.rawValue, term: status.term.rawValue, wallNanoseconds: clock.wallNanoseconds())
        } while await listener.wait(atLeast: Self.interval, atMost: node.isSoleMember ? nil : .zero)
    }

    func recordLeader(leaderID: UInt64?, term: UInt64, wallNanoseconds: Int64, now: ContinuousClock.Instant = .now) {
        guard let leaderID else { return }
        notes.withLock { notes in
            // A term has only one leader, so seeing it again in the same term is not a new election.
            if term > notes.elections.first?.term ?? 0 {
                let election = LeaderReport.Election(
                    term: term, leaderID: leaderID, atNanoseconds: wallNanoseconds,
                    leaderlessMilliseconds: notes.ledUntil.map { Self.milliseconds(now - $0) })
                notes.elections = [election] + notes.elections.prefix(Self.electionsMax - 1)
            }
            // A follower keeps reporting a dead leader until its election timeout, so use the time of the last
            // heartbeat.
            notes.ledUntil = notes.heard.flatMap { $0.from == leaderID ? $0.at : nil } ?? now
        }
    }

    /// Records the state digest from heartbeats. It is called for every incoming message, so it locks only for
    /// heartbeats.
    func recordHeartbeats(_ messages: [RaftMessage], now: @autoclosure () -> ContinuousClock.Instant = .now) {
        for message in messages {
            guard case .heartbeat(let heartbeat) = message.body, heartbeat.state.index > .zero else { continue }
            let heard = LastHeartbeat(from: message.from.rawValue, mark: heartbeat.state, at: now())
            notes.withLock { $0.heard = heard }
        }
    }

    /// - Parameters:
    ///   - leaderID: The current leader. A heartbeat from a previous leader is ignored.
    ///   - digests: This node's state digests after its most recent entries.
    func report(leaderID: UInt64?, digests: [RecentDigests.Entry]) -> LeaderReport {
        let (elections, heard) = notes.withLock { ($0.elections, $0.heard) }
        var report = LeaderReport()
        report.elections = elections
        guard let heard, heard.from == leaderID else { return report }
        let index = heard.mark.index
        report.state = LeaderReport.State(
            appliedIndex: index.rawValue,
            digestPrefix: withUnsafeBytes(of: heard.mark.digestPrefix.littleEndian) { Array($0) },
            heardMillisecondsAgo: Self.milliseconds(.now - heard.at),
            isSame: digests.last { $0.index == index.rawValue }.map {
                StateChecksum(index: index, digest: $0.digest) == heard.mark
            })
        return report
    }

    private static func milliseconds(_ time: Duration) -> UInt64 { UInt64(max(0, time / .milliseconds(1))) }
}
