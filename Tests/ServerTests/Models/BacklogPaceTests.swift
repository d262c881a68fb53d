import Synchronization
import Testing

@testable import Server

/// When the backlog of vectors rests, and for how long, on a machine and a clock that are made up.
@Suite struct BacklogPaceTests {
    /// - Returns: the milliseconds of rest after one round.
    private static func rest(
        afterMilliseconds work: UInt64 = 200, writesPerSecond: UInt64 = 2_000, busyPercent: UInt64 = 90,
        writesEndAt: UInt64 = .max, hasMore: Bool = true
    ) async throws -> UInt64 {
        let start = ContinuousClock.now
        let elapsed = Mutex<UInt64>(0)
        let pace = BacklogPace(
            read: {
                let now = elapsed.withLock { $0 }
                return BacklogPace.Reading(
                    time: start + .milliseconds(now), appliedIndex: min(now, writesEndAt) * writesPerSecond / 1_000,
                    ticks: (urgent: now * busyPercent, all: now * 100))
            },
            rest: { duration in elapsed.withLock { $0 += UInt64((duration / .milliseconds(1)).rounded()) } })
        let goesOn = try await pace.paced {
            elapsed.withLock { $0 += work }
            return hasMore
        }
        #expect(goesOn == hasMore)
        return elapsed.withLock { $0 } - work
    }

    @Test func `it rests while writes keep the cores busy, but never for good`() async throws {
        #expect(try await Self.rest() == 3_000)
        #expect(try await Self.rest(afterMilliseconds: 2_000) == 5_000)
        #expect(try await Self.rest(writesEndAt: 500) == 400)
    }

    @Test func `it does not rest with few writes, with idle cores, or with nothing left to do`() async throws {
        #expect(try await Self.rest(writesPerSecond: 400) == 0)
        #expect(try await Self.rest(busyPercent: 40) == 0)
        #expect(try await Self.rest(hasMore: false) == 0)
    }

    @Test func `work of low priority, idling and waiting for the disk do not count as busy`() {
        #expect(BacklogPace.ticks(in: "cpu  1 2 4 8 16 32 64 128 0 0\ncpu0 1 2") == (urgent: 101, all: 127))
        for text in ["", "\0\0", "cpu 1 2 3", "cpu a b c d e f g"] { #expect(BacklogPace.ticks(in: text) == (0, 0)) }
    }
}
