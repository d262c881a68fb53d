/// A key's answers are ranked among its own rows, because ranks among all would tell what the others hold.
extension StoreReader {
    private static let measuredRowsMax = 64

    /// - Returns: nil when all rows are within reach.
    func ownRows() throws(StoreError) -> OwnRank.Rows? {
        guard let namespaces else { return nil }
        let directory = index.view().directory
        let filter = RowFilter(namespaces, directory: directory)
        let count = filter.namespaceRows(directory) ?? 0
        // Each namespace gives its newest rows, as many as its share of all.
        var sample = [Int64]()
        var passed = 0
        for number in filter.namespaces ?? [] {
            let facts = directory.namespaces[Int(number) - 1]
            passed += facts.rows
            let wanted = passed * Self.measuredRowsMax / max(count, Self.measuredRowsMax)
            var row = facts.last
            while row != 0, sample.count < wanted, let packed = directory.packed(row) {
                sample.append(row)
                row = packed.previous
            }
        }
        return OwnRank.Rows(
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
