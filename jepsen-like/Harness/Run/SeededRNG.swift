import Foundation

/// A seeded random number generator (SplitMix64, Steele et al. 2014).
///
/// Every part of a run has its own stream, so that an extra draw in one part does not change the others.
public struct SeededRNG: RandomNumberGenerator, Sendable {
    private var state: UInt64

    /// - Parameter stream: A name that selects an independent sequence for the same seed.
    public init(seed: UInt64, stream: String = "") {
        state = seed
        for byte in stream.utf8 { state = (state ^ UInt64(byte)) &* 0x100_0000_01b3 }
        _ = next()
    }

    public mutating func next() -> UInt64 {
        state &+= 0x9e37_79b9_7f4a_7c15
        var mixed = state
        mixed = (mixed ^ (mixed >> 30)) &* 0xbf58_476d_1ce4_e5b9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94d0_49bb_1331_11eb
        return mixed ^ (mixed >> 31)
    }

    /// Returns true with probability `numerator / denominator`.
    public mutating func chance(_ numerator: Int, of denominator: Int) -> Bool {
        Int.random(in: 0..<denominator, using: &self) < numerator
    }

    /// Returns a random element of a non-empty array.
    public mutating func pick<Element>(_ elements: [Element]) -> Element {
        precondition(!elements.isEmpty, "cannot pick from an empty array")
        return elements[Int.random(in: elements.indices, using: &self)]
    }

    /// Returns an exponentially distributed delay, as between Poisson arrivals, capped at ten times the mean.
    public mutating func exponentialDelay(meanMilliseconds mean: Double) -> Duration {
        let unit = Double(next() >> 11) / Double(1 << 53)
        return .microseconds(Int64(min(-log(1 - unit), 10) * mean * 1000))
    }
}
