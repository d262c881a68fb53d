/// Converts between log indexes and the total size of the entries up to them, in bounded memory.
///
/// It is exact at the end of each recent batch. In between it interpolates, and older batches are merged.
struct LogSizes {
    private struct Sample {
        var index: Double
        var offset: Double
    }

    private static let samplesMax = 512

    /// Ascending in both fields.
    private var samples: [Sample] = []
    private(set) var lastIndex = LogIndex.zero

    /// The offset of `lastIndex`.
    var end: Double { samples.last?.offset ?? 0 }

    /// - Parameter bytes: The size of these entries, which is above zero.
    mutating func append(_ indexes: ClosedRange<LogIndex>, bytes: Int) {
        // The entries before a start or a snapshot are unknown.
        if samples.isEmpty || indexes.lowerBound != lastIndex.next {
            samples = [Sample(index: Double(indexes.lowerBound.previous.rawValue), offset: end)]
        }
        lastIndex = indexes.upperBound
        samples.append(Sample(index: Double(lastIndex.rawValue), offset: end + Double(bytes)))
        guard samples.count > Self.samplesMax else { return }
        samples = samples.indices.filter { $0.isMultiple(of: 2) || $0 > Self.samplesMax / 2 }.map { samples[$0] }
    }

    func offset(of index: LogIndex) -> Double { convert(Double(index.rawValue), from: \.index, to: \.offset) }

    /// Returns the last index whose entry ends at or before the offset.
    func index(at offset: Double) -> LogIndex {
        LogIndex(UInt64(max(0, convert(offset, from: \.offset, to: \.index))))
    }

    /// Entries outside the samples are taken to have the mean size.
    private func convert(_ value: Double, from source: (Sample) -> Double, to target: (Sample) -> Double) -> Double {
        guard var lower = samples.first, var upper = samples.last else { return 0 }
        if let position = samples.lastIndex(where: { source($0) < value }), position + 1 < samples.count {
            lower = samples[position]
            upper = samples[position + 1]
        }
        let slope = (target(upper) - target(lower)) / (source(upper) - source(lower))
        return target(upper) + (value - source(upper)) * slope
    }
}
