import MnemeStore
import Raft
import Synchronization
import Testing

@testable import Server

/// How a node corrects its clock against the time that the cluster agreed on, tested with a manual clock.
@Suite struct ClusterClockTests {
    private static let second: Int64 = 1_000_000_000
    private static let day = 86_400 * second

    private final class AdjustableClock: Clock {
        private let state = Mutex((wall: Int64(1_767_225_600_000_000_000), monotonic: UInt64(5_000_000_000)))
        func monotonicNanoseconds() -> UInt64 { state.withLock { $0.monotonic } }
        func wallNanoseconds() -> Int64 { state.withLock { $0.wall } }
        func after(nanoseconds: UInt64, on queue: any SerialQueue, _ work: @escaping @Sendable () -> Void) {}
        func advance(seconds: Int64) {
            state.withLock { state in
                state.wall += seconds * second
                state.monotonic += UInt64(seconds * second)
            }
        }
        func jump(_ nanoseconds: Int64) { state.withLock { $0.wall += nanoseconds } }
    }

    private static func agreed(_ nanoseconds: Int64, round: UInt64) -> AgreedTime {
        var time = AgreedTime()
        time.round = round
        time.agreedRound = round
        time.nanoseconds = nanoseconds
        return time
    }

    /// Runs a comparison that `clock` requests and that immediately agrees on `nanoseconds`.
    private static func compare(_ clock: ClusterClock, _ nanoseconds: Int64, round: UInt64) {
        clock.recordRequest(round: round, began: clock.beginComparison())
        clock.recordAgreement(agreed(nanoseconds, round: round))
        clock.endComparison()
    }

    @Test func `a clock that jumps ahead after an agreement is corrected until it is right again`() {
        let base = AdjustableClock()
        let clock = ClusterClock(base: base, last: nil)
        let start = base.wallNanoseconds()
        #expect(clock.timeToReport() == start)
        Self.compare(clock, start, round: 7)
        base.jump(365 * Self.day)
        base.advance(seconds: 6)
        #expect(clock.wallNanoseconds() == start + 6 * Self.second)
        #expect(clock.errorNanoseconds == 365 * Self.day)
        base.jump(-365 * Self.day)
        #expect(clock.wallNanoseconds() == base.wallNanoseconds() && clock.errorNanoseconds == 0)
    }

    @Test func `a clock that jumped reports no time until it has been steady for ten minutes`() {
        let base = AdjustableClock()
        let clock = ClusterClock(base: base, last: nil)
        base.jump(Self.day)
        #expect(clock.timeToReport() == nil)
        base.advance(seconds: 500)
        #expect(clock.timeToReport() == nil)
        base.advance(seconds: 101)
        #expect(clock.timeToReport() == base.wallNanoseconds())
    }

    @Test func `a clock that starts before the last agreed time, or long after it, is not trusted`() {
        for (away, isDoubted) in [
            (Self.second, false), (2 * Self.day, false), (-Self.day, true), (40 * Self.day, true),
        ] {
            let base = AdjustableClock()
            let clock = ClusterClock(base: base, last: base.wallNanoseconds() - away)
            #expect((clock.timeToReport() == nil) == isDoubted, "\(away / Self.day) days")
        }
    }

    @Test func `the time is never earlier than the last agreed time from before the start`() {
        let base = AdjustableClock()
        let last = base.wallNanoseconds() + 30 * Self.day
        let clock = ClusterClock(base: base, last: last)
        base.advance(seconds: 5)
        #expect(clock.wallNanoseconds() == last + 5 * Self.second)
        base.jump(31 * Self.day)
        #expect(clock.wallNanoseconds() == base.wallNanoseconds())
    }

    @Test func `an agreement that this process did not request does not set the clock`() {
        let base = AdjustableClock()
        let clock = ClusterClock(base: base, last: nil)
        clock.recordAgreement(Self.agreed(base.wallNanoseconds() - 9 * Self.day, round: 3))
        #expect(clock.wallNanoseconds() == base.wallNanoseconds())
        #expect(clock.agreementAgeNanoseconds == nil)
    }

    @Test func `an agreement that arrives late does not set the clock`() {
        for isRequested in [false, true] {
            let base = AdjustableClock()
            let clock = ClusterClock(base: base, last: nil)
            let then = base.wallNanoseconds()
            if isRequested { clock.recordRequest(round: 7, began: clock.beginComparison()) }
            base.advance(seconds: 25)
            // The node responds to the open round, then applies the old agreement as it catches up.
            #expect(clock.timeToReport() != nil)
            clock.recordAgreement(Self.agreed(then, round: 7))
            #expect(clock.errorNanoseconds == 0 && clock.agreementAgeNanoseconds == nil)
            #expect(clock.isComparisonDue)
        }
    }

    @Test func `a later round satisfies a request, and an earlier round does not`() {
        let base = AdjustableClock()
        let clock = ClusterClock(base: base, last: nil)
        clock.recordRequest(round: 7, began: clock.beginComparison())
        clock.recordAgreement(Self.agreed(base.wallNanoseconds() - 2 * Self.day, round: 6))
        #expect(clock.errorNanoseconds == 0 && clock.awaitsAgreement)
        clock.recordAgreement(Self.agreed(base.wallNanoseconds() - Self.day, round: 8))
        #expect(clock.errorNanoseconds == Self.day && !clock.awaitsAgreement)
    }

    @Test func `comparisons back off without agreement, and are due at once if another round differs`() {
        let base = AdjustableClock()
        let clock = ClusterClock(base: base, last: nil)
        let requests = (1...60).filter { _ in
            base.advance(seconds: 1)
            guard clock.isComparisonDue else { return false }
            _ = clock.beginComparison()
            return true
        }
        #expect(requests == [1, 5, 13, 29])
        Self.compare(clock, base.wallNanoseconds(), round: 7)
        base.advance(seconds: 299)
        clock.recordAgreement(Self.agreed(base.wallNanoseconds(), round: 8))
        #expect(!clock.isComparisonDue)
        clock.recordAgreement(Self.agreed(base.wallNanoseconds() + Self.day, round: 9))
        #expect(clock.isComparisonDue && clock.errorNanoseconds == 0)
    }

    @Test func `the end of a probation is followed by a comparison`() {
        let base = AdjustableClock()
        let clock = ClusterClock(base: base, last: base.wallNanoseconds() - 9 * Self.day)
        base.advance(seconds: 599)
        _ = clock.beginComparison()
        base.advance(seconds: 1)
        #expect(clock.isComparisonDue && clock.timeToReport() != nil)
    }

    @Test func `writes wait for a comparison only after a long downtime, a suspend or a jump`() {
        let base = AdjustableClock()
        #expect(!ClusterClock(base: base, last: nil).isOutdated)
        #expect(!ClusterClock(base: base, last: base.wallNanoseconds() - 60 * Self.second).isOutdated)
        #expect(ClusterClock(base: base, last: base.wallNanoseconds() + 60 * Self.second).isOutdated)
        let clock = ClusterClock(base: base, last: base.wallNanoseconds() - Self.day)
        for disturb in [{}, { base.advance(seconds: 3_600) }, { base.jump(-Self.day) }] as [() -> Void] {
            disturb()
            #expect(clock.isOutdated)
            clock.endComparison()
            #expect(!clock.isOutdated)
        }
    }

    @Test(arguments: [9 * day, -3 * day]) func `a probation continues across short runs`(away: Int64) {
        let base = AdjustableClock()
        let last = base.wallNanoseconds() - away
        var saved: ClockProbation?
        let trusted = (0..<4).map { _ in
            let clock = ClusterClock(base: base, last: last, probation: saved)
            saved = clock.probation(agreed: last)
            defer { base.advance(seconds: 200) }
            return clock.timeToReport() != nil && clock.errorNanoseconds == 0
        }
        #expect(trusted == [false, false, false, true])
    }

    @Test func `a clock that jumps between two runs does not shorten the probation`() {
        let (wall, full) = (100 * Self.day, UInt64(ClockProbation.nanoseconds))
        let saved = ClockProbation(agreed: 0, wall: wall, remainingNanoseconds: full / 2)
        #expect(ClockProbation.remaining(atStart: wall + 365 * Self.day, agreed: 0, saved: saved) == full / 2)
        #expect(ClockProbation.remaining(atStart: wall - Self.day, agreed: 0, saved: saved) == full)
        #expect(ClockProbation.remaining(atStart: wall + Self.day, agreed: Self.day, saved: saved) == full)
        #expect(ClockProbation.remaining(atStart: Self.day, agreed: 0, saved: saved) == 0)
    }

    @Test(arguments: [day, -day]) func `after a jump, a TTL starts at the later time until a majority agrees`(
        jump: Int64
    ) {
        let base = AdjustableClock()
        let clock = ClusterClock(base: base, last: nil)
        let start = base.wallNanoseconds()
        Self.compare(clock, start, round: 7)
        base.jump(jump)
        #expect(clock.isOutdated)
        #expect(clock.wallNanoseconds() == start && clock.ttlStartNanoseconds() == start + max(0, jump))
        Self.compare(clock, start, round: 8)
        #expect(clock.ttlStartNanoseconds() == start)
    }
}
