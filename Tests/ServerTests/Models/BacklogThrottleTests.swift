import Synchronization
import Testing

@testable import Server

/// When and for how long the embedding backlog pauses, with simulated CPU load and time.
@Suite struct BacklogThrottleTests {
    /// - Returns: The pause after one round, in milliseconds.
    private static func pause(
        afterMilliseconds work: UInt64 = 200, writesPerSecond: UInt64 = 2_000, busyPercent: UInt64 = 90,
        writesEndAt: UInt64 = .max, hasMore: Bool = true
    ) async throws -> UInt64 {
        let start = ContinuousClock.now
        let elapsed = Mutex<UInt64>(0)
        let throttle = BacklogThrottle(
            read: {
                let now = elapsed.withLock { $0 }
                return BacklogThrottle.Reading(
                    time: start + .milliseconds(now), appliedIndex: min(now, writesEndAt) * writesPerSecond / 1_000,
                    ticks: (urgent: now * busyPercent, all: now * 100))
            },
            rest: { duration in elapsed.withLock { $0 += UInt64((duration / .milliseconds(1)).rounded()) } })
        let goesOn = try await throttle.throttled {
            elapsed.withLock { $0 += work }
            return hasMore
        }
        #expect(goesOn == hasMore)
        return elapsed.withLock { $0 } - work
    }

    @Test func `the backlog pauses for a bounded time while writes keep the cores busy`() async throws {
        #expect(try await Self.pause() == 3_000)
        #expect(try await Self.pause(afterMilliseconds: 2_000) == 5_000)
        #expect(try await Self.pause(writesEndAt: 500) == 400)
    }

    @Test func `the backlog does not pause with few writes, idle cores, or no work left`() async throws {
        #expect(try await Self.pause(writesPerSecond: 400) == 0)
        #expect(try await Self.pause(busyPercent: 40) == 0)
        #expect(try await Self.pause(hasMore: false) == 0)
    }

    @Test func `low-priority work, idle time and I/O wait do not count as busy`() {
        #expect(BacklogThrottle.ticks(in: "cpu  1 2 4 8 16 32 64 128 0 0\ncpu0 1 2") == (urgent: 101, all: 127))
        for text in ["", "\0\0", "cpu 1 2 3", "cpu a b c d e f g"] {
            #expect(BacklogThrottle.ticks(in: text) == (0, 0))
        }
    }
}
