import Glibc

/// FTS5's BM25, with higher scores being better, and with statistics from either all rows or a subset.
struct ScopedRank {
    /// The subset of rows from which the BM25 statistics are computed.
    struct Rows {
        var count = 0
        /// The average number of tokens per row.
        var averageLength = 1.0
        var contains: (Int64) -> Bool = { _ in false }
    }
    /// Information about a row that is available without querying SQLite.
    struct RowInfo {
        var mayPass = true
        /// The row's token count, if known.
        var length: Int?
        /// An upper bound on the amount by which the row's total score exceeds its BM25 score.
        var bonusMax = Double.infinity
    }
    /// FTS5's BM25 parameters: k1, b and the minimum IDF.
    private static let saturation = 1.2
    private static let lengthShare = 0.75
    private static let weightMin = 1e-6

    /// The IDF of each phrase.
    private let weights: [Double]
    private let averageLength: Double

    /// - Parameter matchCounts: the number of rows that contain each phrase.
    init(rowCount: Int, averageLength: Double, matchCounts: [Int]) {
        self.averageLength = averageLength
        weights = matchCounts.map {
            max(Self.weightMin, log((Double(max(0, rowCount - $0)) + 0.5) / (Double($0) + 0.5)))
        }
    }

    /// Scores a row of `length` tokens from the number of occurrences of each phrase.
    func rank(_ occurrences: [Int], length: Int) -> Double {
        let damping = Self.saturation * (1 - Self.lengthShare + Self.lengthShare * Double(length) / averageLength)
        var sum = 0.0
        for (weight, count) in zip(weights, occurrences) {
            sum += weight * (Double(count) * (Self.saturation + 1) / (Double(count) + damping))
        }
        return sum
    }
}

extension StoreReader {
    /// Collects the statistics of a query over the rows that the key may read. It scans the postings of every phrase.
    func scopedRank(for query: PhraseQuery) throws(StoreError) -> ScopedRank {
        let own = try ownRows()
        let counts = try query.groups.map { (group) throws(StoreError) in
            try matchCount(of: group, where: own?.contains)
        }
        let all = try textTotals()
        return ScopedRank(
            rowCount: own?.count ?? all.rows, averageLength: own?.averageLength ?? all.averageLength,
            matchCounts: counts)
    }
}
