/// How often the terms of a query occur in a few rows, found by reading their texts.
///
/// The postings of a common word grow with the store, however few of its rows a request can reach. Reading those rows
/// gives the same frequencies and lengths as the full-text index does.
struct ScannedTexts {
    struct Text {
        var row: Int64
        /// The number of tokens.
        var length: Int
        /// The frequency of each term.
        var occurrences: [Int]
    }

    /// The rows that contain any term, newest first.
    fileprivate(set) var texts: [Text] = []

    /// Returns the number of rows that contain a term.
    func rowCount(ofTerm term: Int) -> Int { texts.count { $0.occurrences[term] > 0 } }

    /// Scores the rows as `word_rank` does, newest first.
    /// - Parameter words: the first of the terms that were looked for.
    func ranks(
        by words: [CountedTerm], joinedBy join: FullTextQuery.Join = .any, averageLength: Double
    ) -> [(row: Int64, rank: Double)] {
        texts.compactMap { text in
            let found = words.indices.count { text.occurrences[$0] > 0 }
            guard found >= (join == .all ? words.count : 1) else { return nil }
            let damping = WordRank.damping(length: text.length, average: averageLength)
            let rank = words.indices.reduce(0.0) { sum, term in
                sum + WordRank.rank(weight: words[term].weight, occurrences: text.occurrences[term], damping: damping)
            }
            return (text.row, rank)
        }
    }
}

extension StoreReader {
    /// The time that each step takes, in tokens read.
    private enum ScanCost {
        static let rowLookup = 100
        static let posting = 4
        /// Opening the postings of a term in every segment of the index.
        static let term = 1_000
    }

    /// Reads the texts of rows, if that is cheaper than asking the full-text index.
    /// - Parameters:
    ///   - rows: in ascending order.
    ///   - terms: the forms of each term, and the number of rows in the store that contain it.
    ///   - readAnyway: the number of these rows whose texts the caller would read after asking the index.
    /// - Returns: nil if the caller must ask the index.
    func scan(_ rows: [Int64], for terms: [CountedTerm], readAnyway: Int = 0) throws(StoreError) -> ScannedTexts? {
        guard let segmenter else { return nil }
        let directory = index.state.withLock { $0.directory }
        let scanCost = rows.reduce(0) { $0 + ScanCost.rowLookup + (directory.packed($1)?.length ?? 0) }
        let indexCost = terms.reduce(0) { $0 + ScanCost.term + $1.rows * ScanCost.posting }
        guard scanCost <= indexCost + scanCost * readAnyway / max(1, rows.count) else { return nil }
        var counts = PhraseCounts(words: terms.count)
        for (offset, term) in terms.enumerated() {
            for form in term.forms { counts.look(for: segmenter.words(of: form), word: offset) }
        }
        let statement = try database.statement("SELECT title, content, tags FROM memories WHERE row = ?1")
        var scanned = ScannedTexts()
        var bytes = 0
        for row in rows.reversed() {
            defer { statement.reset() }
            try statement.bind(1, row)
            guard try statement.step() else { continue }
            for column: Int32 in 0..<3 {
                statement.withBytes(column) { text in
                    counts.read(text, segmenter)
                    bytes += text.count
                }
            }
            // The directory does not know the length of every text.
            guard bytes + counts.comparisons < Bounds.textBytes else { return nil }
            if counts.occurrences.contains(where: { $0 > 0 }) {
                scanned.texts.append(.init(row: row, length: counts.length, occurrences: counts.occurrences))
            }
            counts.clear()
        }
        return scanned
    }
}
