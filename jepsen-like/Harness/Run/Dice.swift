import Foundation

/// Seeded random numbers (SplitMix64, Steele et al. 2014).
///
/// Every part of a run has its own stream, so that an extra draw in one shifts none of the others.
public struct Dice: RandomNumberGenerator, Sendable {
    private var state: UInt64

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

    /// True in `numerator` of `denominator` cases.
    public mutating func chance(_ numerator: Int, of denominator: Int) -> Bool {
        Int.random(in: 0..<denominator, using: &self) < numerator
    }

    public mutating func pick<Element>(_ elements: [Element]) -> Element {
        precondition(!elements.isEmpty, "a draw needs something to draw from")
        return elements[Int.random(in: elements.indices, using: &self)]
    }

    /// Exponentially distributed, at most ten times the mean: what arrives by itself arrives so.
    public mutating func wait(meanMilliseconds mean: Double) -> Duration {
        let unit = Double(next() >> 11) / Double(1 << 53)
        return .microseconds(Int64(min(-log(1 - unit), 10) * mean * 1000))
    }
}
