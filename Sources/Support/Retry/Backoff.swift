/// An exponential backoff that honours the receiver's `Retry-After`.
package struct Backoff: Sendable {
    private let milliseconds: ClosedRange<UInt64>
    private let retryAfterSecondsMax: Int64
    private var steps = 0

    /// - Parameter milliseconds: The delay starts at the lower bound, and doubles with each failure up to the upper.
    package init(milliseconds: ClosedRange<UInt64>, retryAfterSecondsMax: Int64 = 0) {
        self.milliseconds = milliseconds
        self.retryAfterSecondsMax = retryAfterSecondsMax
    }

    /// Returns the next delay of a retry loop, starting with the shortest.
    package mutating func next() -> Duration {
        defer { steps += 1 }
        return .nanoseconds(nanoseconds(afterFailures: steps))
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
