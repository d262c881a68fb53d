/// What a row has in the formulas of v0.6.3 apart from its words, kept in memory as an upper bound.
///
/// SQL computes the score. With this bound, a row that cannot be among the best need not be read for it.
struct RowStanding: Hashable {
    /// `StoreReader.weights`, rounded up.
    private var weights: Float = .infinity
    /// Of `updated_at`, since 1970 and rounded up. The largest number stands for any other time, and for none.
    private var updatedSeconds = UInt32.max

    /// Nothing is known, so any score is possible.
    init() {}

    init(priority: Int64, accessCount: Int64, confidence: Double, updatedAt: String) {
        weights = Float(Double(priority) * 0.5 + Double(min(accessCount, 50)) * 0.1 + confidence * 2).nextUp
        updatedSeconds = Timestamp.instant(updatedAt).flatMap { UInt32(exactly: $0.seconds + 1) } ?? .max
    }

    /// At least `StoreReader.weights` and `StoreReader.recency` together.
    /// - Parameter nowSeconds: since 1970, rounded down.
    func scoreMax(nowSeconds: Int64) -> Double {
        let ageDays = Double(nowSeconds - Int64(updatedSeconds)) / 86_400
        // Recency grows without bound towards ten days ahead.
        guard updatedSeconds != .max, ageDays > -9 else { return .infinity }
        return Double(weights) + 1 / (1 + ageDays * 0.1)
    }
}
