/// Tells where a rising log index was a fixed time ago.
struct DelayedIndex {
    /// The samples in one delay. The result is older than the delay by at most the time between two.
    private static let sampleCount: UInt64 = 20

    private let delayNanoseconds: UInt64
    private var samples: [(nanoseconds: UInt64, index: LogIndex)] = []
    /// Zero until the delay has passed once.
    private(set) var value = LogIndex.zero

    init(delayNanoseconds: UInt64) { self.delayNanoseconds = delayNanoseconds }

    /// - Parameter index: The present index, which is computed only if a sample is due.
    mutating func record(_ index: @autoclosure () -> LogIndex, nowNanoseconds now: UInt64) {
        while let oldest = samples.first, oldest.nanoseconds + delayNanoseconds <= now {
            value = samples.removeFirst().index
        }
        if let newest = samples.last, now < newest.nanoseconds + delayNanoseconds / Self.sampleCount { return }
        samples.append((now, index()))
    }
}
