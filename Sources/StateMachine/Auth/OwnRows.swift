/// Provides ranking statistics over only the rows that a key may read. Store-wide statistics would leak information
/// about other namespaces.
extension StoreReader {
    private static let measuredRowsMax = 64

    /// - Returns: nil if the reader may read all rows.
    func ownRows() throws(StoreError) -> ScopedRank.Rows? {
        guard let namespaces else { return nil }
        let directory = index.view().directory
        let filter = RowFilter(namespaces, directory: directory)
        let count = filter.namespaceRows(directory) ?? 0
        // Sample the newest rows of each namespace, in proportion to its row count.
        var sample = [Int64]()
        var passed = 0
        for number in filter.namespaces ?? [] {
            let info = directory.namespaces[Int(number) - 1]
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

    private func averageLength(of sample: [Int64]) throws(StoreError) -> Double {
        let statement = try database.statement("SELECT sz FROM memories_fts_docsize WHERE id = ?1")
        var words = 0.0
        var found = 0.0
        for row in sample {
            defer { statement.reset() }
            try statement.bind(1, row)
            guard try statement.step() else { continue }
            found += 1
            words += Double(statement.withBytes(0, MatchedRow.length(ofSizes:)))
        }
        return max(1, words / max(1, found))
    }
}
