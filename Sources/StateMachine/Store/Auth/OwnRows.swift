/// Provides ranking statistics over only the rows that a key may read. Store-wide statistics would leak information
/// about other namespaces.
///
/// A recall therefore counts each word in the key's own rows. It reads those rows if they are few, and otherwise scans
/// the rows of each word until it has found 1,000 that the key may read.
extension StoreReader {
    private static let measuredRowsMax = 64

    /// - Returns: nil if the reader may read all rows.
    func ownRows() throws(StoreError) -> ScopedRank.Rows? {
        guard let namespaces else { return nil }
        let directory = index.state.withLock { $0.directory }
        let filter = RowFilter(namespaces, directory: directory)
        let count = filter.namespaceRows(directory) ?? 0
        // Sample the newest rows of each namespace, in proportion to its row count.
        var sample = [Int64]()
        var passed = 0
        for number in filter.namespaces ?? [] {
            let info = directory.namespaces[number]
            passed += info.rows
            let wanted = passed * Self.measuredRowsMax / max(count, Self.measuredRowsMax)
            var row = info.last
            while row != 0, sample.count < wanted, let packed = directory.packed(row) {
                sample.append(row)
                row = packed.previous
            }
        }
        return ScopedRank.Rows(
            count: count, averageLength: try averageLength(of: sample),
            contains: { directory.packed($0).map(filter.passes) ?? false })
    }

    /// Returns the average number of tokens in the rows that the key may read.
    func averageTextLength() throws(StoreError) -> Double {
        if let basis { return basis.counts.averageLength }
        if let own = try ownRows() { return own.averageLength }
        return try textTotals().averageLength
    }

    private func averageLength(of sample: [Int64]) throws(StoreError) -> Double {
        let snapshot = snapshotRowCache
        var lengths: [Int] = []
        var cached: [TokenSequence?] = []
        for (offset, row) in sample.enumerated() where row <= allocatedRowCount {
            var length = snapshot?[row]?.length
            if length == nil {
                if cached.isEmpty { cached = cachedTexts(of: sample) }
                length = try hashedText(of: row, cached: cached[offset], in: snapshot)?.length
            }
            if let length { lengths.append(length) }
        }
        return max(1, Double(lengths.reduce(0, +)) / Double(max(1, lengths.count)))
    }
}
