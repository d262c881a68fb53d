import TextFormats

/// An in-memory upper bound on the non-lexical part of a row's score in the ranking formulas of ai-memory v0.6.3.
///
/// SQL computes the exact score. The bound avoids reading rows that cannot be among the best.
struct ScoreUpperBound: Hashable {
    /// `StoreReader.weights`, rounded up.
    private var weights: Float = .infinity
    /// `updated_at` in seconds since 1970, rounded up. `UInt32.max` means that it is out of range or not a timestamp.
    private var updatedSeconds = UInt32.max

    /// Creates an infinite bound, for a row about which nothing is known.
    init() {}

    init(priority: Int64, accessCount: Int64, confidence: Double, updated: Instant?) {
        setWeights(priority: priority, accessCount: accessCount, confidence: confidence)
        updatedSeconds = updated.flatMap { UInt32(exactly: $0.seconds + 1) } ?? .max
    }

    mutating func setWeights(priority: Int64, accessCount: Int64, confidence: Double) {
        weights = Float(Double(priority) * 0.5 + Double(min(accessCount, 50)) * 0.1 + confidence * 2).nextUp
    }

    /// Returns an upper bound on the sum of `StoreReader.weights` and `StoreReader.recency`.
    /// - Parameter nowSeconds: the current time in seconds since 1970, rounded down.
    func scoreMax(nowSeconds: Int64) -> Double {
        let ageDays = Double(nowSeconds - Int64(updatedSeconds)) / 86_400
        // The recency term goes to infinity as `updated_at` approaches ten days in the future.
        guard updatedSeconds != .max, ageDays > -9 else { return .infinity }
        return Double(weights) + 1 / (1 + ageDays * 0.1)
    }
}
