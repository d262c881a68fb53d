/// In how many rows a word stands.
///
/// The counts are FTS5's own statistics, read through a table of the connection. A lookup costs as much as walking the
/// word's rows, so ask only about words that somebody searches for.
extension StoreReader {
    /// - Returns: rows with this word, expired ones included.
    func rowCount(ofWord word: String) throws(StoreError) -> Int {
        let statement = try database.statement("SELECT doc FROM temp.recall_words WHERE term = ?1")
        defer { statement.reset() }
        try statement.bind(1, word)
        return try statement.step() ? Int(statement.int64(0)) : 0
    }

    /// - Parameters:
    ///   - query: in FTS5's language.
    ///   - directory: of all rows.
    ///   - countedMax: of more only the newest are counted, and they are taken to be as dense among the older rows.
    /// - Returns: rows that match, expired ones included.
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
    /// What recall asks of a reading connection.
    func prepareForRecall() throws(StoreError) {
        try execute("CREATE VIRTUAL TABLE IF NOT EXISTS temp.recall_words USING fts5vocab(main, memories_fts, row)")
    }
}
