/// Document frequencies: the number of rows that contain a term.
///
/// The counts are FTS5's own statistics, read through a temporary `fts5vocab` table. A lookup scans the term's posting
/// list, so use it only for terms in a query.
extension StoreReader {
    /// Returns the number of rows that contain this token, including expired rows.
    func rowCount(ofWord word: String) throws(StoreError) -> Int {
        let statement = try database.statement("SELECT doc FROM temp.recall_words WHERE term = ?1")
        defer { statement.reset() }
        try statement.bind(1, word)
        return try statement.step() ? Int(statement.int64(0)) : 0
    }

    /// Counts or estimates the rows that match a query, including expired rows.
    /// - Parameters:
    ///   - query: an FTS5 query.
    ///   - directory: the directory of all rows.
    ///   - countedMax: only this many of the newest matches are counted. The total is extrapolated from their density.
    func rowCount(
        of query: String, in directory: RowDirectory, countedMax: Int = Bounds.walk
    ) throws(StoreError) -> Int {
        let statement = try database.statement(
            """
            SELECT count(*), min(rowid)
            FROM (SELECT rowid FROM memories_fts WHERE memories_fts MATCH ?1 ORDER BY rowid DESC LIMIT ?2)
            """)
        defer { statement.reset() }
        try statement.bind(1, query)
        try statement.bind(2, Int64(countedMax))
        guard try statement.step() else { return 0 }
        let count = Int(statement.int64(0))
        guard count >= countedMax else { return count }
        let total = directory.count
        let walked = max(count, directory.count(from: statement.int64(1)))
        return max(count, min(total, count * total / walked))
    }
}

extension Database {
    /// Creates the temporary vocabulary table that recall needs on a read connection.
    func prepareForRecall() throws(StoreError) {
        try execute("CREATE VIRTUAL TABLE IF NOT EXISTS temp.recall_words USING fts5vocab(main, memories_fts, row)")
    }
}
