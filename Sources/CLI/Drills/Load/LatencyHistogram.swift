/// A latency histogram whose memory use is independent of the length of the run.
///
/// Buckets are exact below 256. Above that, a bucket's width is at most 1/128 of its value, so the error of a quantile
/// is less than 0.8 %.
struct LatencyHistogram: Sendable {
    /// The number of buckets for each power of two.
    private static let stepsPerOctave = 128
    private static let octaves = 40
    private var counts: [UInt64]
    private(set) var total: UInt64 = 0

    init() {
        counts = [UInt64](repeating: 0, count: LatencyHistogram.stepsPerOctave * (LatencyHistogram.octaves + 2))
    }

    mutating func add(microseconds: UInt64) {
        counts[min(LatencyHistogram.bucket(of: microseconds), counts.count - 1)] += 1
        total += 1
    }

    /// Returns the latency at `quantile` (0…1), rounded down to the lower bound of its bucket, or 0 if there are no
    /// samples.
    func microseconds(at quantile: Double) -> UInt64 {
        guard total > 0 else { return 0 }
        let wanted = max(1, UInt64((quantile * Double(total)).rounded(.up)))
        var seen: UInt64 = 0
        for (bucket, count) in counts.enumerated() where count > 0 {
            seen += count
            if seen >= wanted { return LatencyHistogram.lowerBound(of: bucket) }
        }
        return LatencyHistogram.lowerBound(of: counts.count - 1)
    }

    static func bucket(of value: UInt64) -> Int {
        guard value >= UInt64(2 * stepsPerOctave) else { return Int(value) }
        // The number of right shifts that bring the value into 128..<256.
        let shift = UInt64.bitWidth - value.leadingZeroBitCount - 8
        return shift * stepsPerOctave + Int(value >> UInt64(shift))
    }

    static func lowerBound(of bucket: Int) -> UInt64 {
        guard bucket >= 2 * stepsPerOctave else { return UInt64(bucket) }
        let shift = bucket / stepsPerOctave - 1
        return UInt64(bucket - shift * stepsPerOctave) << UInt64(shift)
    }
}
