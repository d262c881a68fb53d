/// Keeps the nodes' clocks compared: the leader asks, every voter answers, apply finds what a majority agrees on.
///
/// A node that doubts its own clock gives no answer, so that it cannot make a majority for a wrong time.
import Logging
import NIOCore
import Raft
import Service
import StateMachine

struct ClockKeeper: Sendable {
    let nodeID: UInt64
    let service: MemoryCluster
    let store: MemoryStore
    let clock: ClusterClock
    let isLeader: @Sendable () -> Bool
    let voters: @Sendable () -> [UInt64]
    let logger: Logger

    /// Until the task is cancelled.
    func run() async {
        let (rounds, next) = AsyncStream.makeStream(of: AgreedTime.self, bufferingPolicy: .bufferingNewest(1))
        store.observeTime { next.yield($0) }
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.answer(rounds) }
            group.addTask { await self.ask() }
            await group.waitForAll()
        }
    }

    private func answer(_ rounds: AsyncStream<AgreedTime>) async {
        var answered: UInt64 = 0
        for await time in rounds {
            clock.noteAgreement(time)
            guard time.round > answered, time.agreedRound < time.round else { continue }
            answered = time.round
            // Also a learner compares its clock with what the voters say.
            let answer = clock.answer(round: time.round)
            guard time.voters.contains(nodeID) else { continue }
            guard let own = answer else {
                logger.notice(
                    "this node's clock leapt, or it was off for long: for ten minutes its word does not count")
                continue
            }
            let command = TellTimeCommand(node: nodeID, round: time.round, nanoseconds: own)
            await submit(.tellTime(command))
        }
    }

    private func ask() async {
        var schedule = ComparisonSchedule()
        while !Task.isCancelled {
            do { try await Task.sleep(for: .seconds(2)) } catch { return }
            clock.look()
            guard service.featureLevel() >= FeatureLevel.changes else { continue }
            let voters = voters()
            let isNew = clock.agreementAgeNanoseconds == nil
            let now = clock.monotonicNanoseconds()
            guard schedule.isDue(atNanoseconds: now, isLeader: isLeader(), isNew: isNew) else { continue }
            await submit(.askTime(AskTimeCommand(voters: voters)))
        }
    }

    /// Nothing depends on one answer; the next round comes.
    private func submit(_ command: Command) async {
        do throws(ServiceError) {
            _ = try await service.submit(
                CommandEnvelope(timeNanoseconds: clock.wallNanoseconds(), command: command), timeoutMilliseconds: 5_000)
        } catch {
            logger.debug("the clocks are compared later: \(error)")
        }
    }
}

/// When this node asks for all clocks: the leader every five minutes, and whoever has not compared its own since it started,
/// because it goes by that alone until then.
struct ComparisonSchedule {
    private static let intervalNanoseconds: UInt64 = 300 * 1_000_000_000
    private var askedAt: UInt64?
    /// After a question that led to nothing; twice as long each time.
    private var patience: UInt64 = 4 * 1_000_000_000

    /// - Parameter isNew: this node has not compared its clock since it started.
    mutating func isDue(atNanoseconds now: UInt64, isLeader: Bool, isNew: Bool) -> Bool {
        guard isLeader || isNew else {
            askedAt = nil
            return false
        }
        if let askedAt {
            guard now - askedAt >= (isNew ? patience : Self.intervalNanoseconds) else { return false }
            if isNew { patience = min(2 * patience, Self.intervalNanoseconds) }
        }
        askedAt = now
        return true
    }
}
