import TextFormats

/// A latency histogram with the bucket boundaries that all of a node's histograms share.
public struct DurationHistogram: Sendable {
    /// The upper bounds of the buckets, ranging from an in-memory read to the write timeout.
    static let boundsSeconds: [Double] = [
        0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
    ]

    fileprivate var buckets = [UInt64](repeating: 0, count: boundsSeconds.count)
    fileprivate var seconds: Double = 0
    private(set) var count: UInt64 = 0

    public init() {}

    /// Records one observation in the count, the sum and the first bucket that it fits.
    public mutating func add(_ duration: Duration) {
        let parts = duration.components
        let taken = Double(parts.seconds) + Double(parts.attoseconds) * 1e-18
        count += 1
        seconds += taken
        if let bucket = Self.boundsSeconds.firstIndex(where: { taken <= $0 }) { buckets[bucket] += 1 }
    }
}

extension PrometheusText {
    /// Appends the `_bucket`, `_sum` and `_count` samples of a histogram.
    public mutating func samples(_ name: String, labels: [(String, String)], _ histogram: DurationHistogram) {
        var cumulative: UInt64 = 0
        for (bound, count) in zip(DurationHistogram.boundsSeconds, histogram.buckets) {
            cumulative += count
            sample("\(name)_bucket", labels: labels + [("le", bound.description)], cumulative)
        }
        sample("\(name)_bucket", labels: labels + [("le", "+Inf")], histogram.count)
        sample("\(name)_sum", labels: labels, histogram.seconds)
        sample("\(name)_count", labels: labels, histogram.count)
    }
}
