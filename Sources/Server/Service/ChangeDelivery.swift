// Helpers that webhooks and federation share as consumers of the change stream: the backoff after a failed delivery,
// and the commit of their cursors and dead letters.

import StateMachine

/// An exponential backoff that honours the receiver's `Retry-After`.
package struct Backoff: Sendable {
    private let milliseconds: ClosedRange<UInt64>
    private let retryAfterSecondsMax: Int64

    /// - Parameter milliseconds: The delay starts at the lower bound, and doubles with each failure up to the upper.
    package init(milliseconds: ClosedRange<UInt64>, retryAfterSecondsMax: Int64 = 0) {
        self.milliseconds = milliseconds
        self.retryAfterSecondsMax = retryAfterSecondsMax
    }

    /// Returns the delay after a number of consecutive failures.
    /// - Parameter jitter: Randomizes the doubled delay. It cannot shorten the delay that the receiver requested.
    package func nanoseconds(
        afterFailures failures: Int, retryAfterSeconds: Int64? = nil, jitter: (UInt64) -> UInt64 = { $0 }
    ) -> UInt64 {
        let doubled = min(milliseconds.lowerBound << min(failures, 32), milliseconds.upperBound)
        let requested = UInt64(clamping: min(retryAfterSeconds ?? 0, retryAfterSecondsMax))
        return max(jitter(doubled * 1_000_000), requested * 1_000_000_000)
    }
}

extension MemoryService {
    /// Commits a command that the node issues itself, such as a consumer's progress.
    package func commit(_ command: Command, atNanoseconds now: Int64) async throws(ServiceError) {
        _ = try await submit(CommandEnvelope(timeNanoseconds: now, command: command), timeoutMilliseconds: 10_000)
    }
}

extension Task where Success == Never, Failure == Never {
    /// Sleeps for the duration, or until the task is cancelled.
    package static func pause(for duration: Duration) async {
        do { try await Task.sleep(for: duration) } catch { return }
    }
}
