/// A seeded random number generator that gives the same sequence on every platform (Steele, Lea and Flood, OOPSLA
/// 2014). It is adequate for election jitter and test inputs but must never be used for secrets.
public struct SplitMix64: RandomNumberGenerator, Hashable, Sendable {
    private var state: UInt64

    public init(seed: UInt64) { state = seed }

    /// Selects an independent sequence for the same seed. When each part of a run has its own stream, an extra draw in
    /// one part does not change the others.
    public init(seed: UInt64, stream: String) {
        state = stream.utf8.reduce(seed) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
        _ = next()
    }

    public mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var mixed = state
        mixed = (mixed ^ (mixed >> 30)) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
        return mixed ^ (mixed >> 31)
    }

    /// A number in `0..<bound`; `bound` must be positive. The bias is below 2⁻³² for the small bounds used here.
    public mutating func next(below bound: Int) -> Int {
        Int(next().multipliedFullWidth(by: UInt64(bound)).high)
    }

    /// Returns true with probability `numerator / denominator`.
    public mutating func chance(_ numerator: Int, of denominator: Int) -> Bool { next(below: denominator) < numerator }

    /// Returns a random element of a non-empty array.
    public mutating func pick<Element>(_ elements: [Element]) -> Element { elements[next(below: elements.count)] }
}
