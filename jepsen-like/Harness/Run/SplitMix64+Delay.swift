// Random delays between the operations and faults of a run.

import Foundation
import Randomness

extension SplitMix64 {
    /// Returns an exponentially distributed delay, as between Poisson arrivals, capped at ten times the mean.
    public mutating func exponentialDelay(meanMilliseconds mean: Double) -> Duration {
        let unit = Double(next() >> 11) / Double(1 << 53)
        return .microseconds(Int64(min(-log(1 - unit), 10) * mean * 1000))
    }
}
