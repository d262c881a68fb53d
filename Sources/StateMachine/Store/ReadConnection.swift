import CSQLite

/// A read-only database connection, with the SQL functions and the cache that full-text searches need.
final class ReadConnection {
    let generation: Generation
    let database: Database
    /// The state of the FTS5 ranking function `word_rank`.
    let wordRank: WordRank
    /// The state of the FTS5 function `count_phrases`.
    let phraseCounter = PhraseCounter()
    /// The connection belongs to a `PinnedRead`, and never returns to the pool.
    var isPinned = false
    /// The tail of the full-text index in this read transaction if it has been searched, or else in an earlier one.
    private var currentTail: TextTail?
    private var earlierTail: TextTail?

    init(_ generation: Generation, cacheBytes: Int) throws(StoreError) {
        self.generation = generation
        database = try Database(
            path: generation.databasePath, files: generation.directory.files, mode: .readOnly, cacheBytes: cacheBytes,
            keeping: generation)
        wordRank = WordRank(database.segmenter)
        guard wordRank.register(database.handle) == SQLITE_OK, phraseCounter.register(database.handle) == SQLITE_OK
        else { throw Database.error(database.handle, doing: "configure \(database.path)") }
    }

    /// Runs `body` on one committed state, and passes it the `Meta` of that state.
    /// - Parameter expected: the `Meta` of the latest commit, to begin the transaction only with the first SQL of `body`.
    ///   If the database has another state by then, `body` runs again.
    func inTransaction<Result>(
        expecting expected: Meta?, _ body: (Meta) throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        do throws(StoreError) {
            let result = if let expected { try deferringBegin(at: expected, body) } else { try body(begin()) }
            if !isPinned, database.isInTransaction { try database.statement("COMMIT").run() }
            return result
        } catch {
            do {
                if database.isInTransaction { try database.statement("ROLLBACK").run() }
            } catch let second {
                throw StoreError(
                    doing: error.doing, message: "\(error.message); then \(second)", sqliteCode: error.sqliteCode)
            }
            throw error
        }
    }

    private func begin() throws(StoreError) -> Meta {
        try database.statement("BEGIN").run()
        return try Meta.read(database)
    }

    private func deferringBegin<Result>(
        at expected: Meta, _ body: (Meta) throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        var other: Meta?
        database.beforeFirstUse = { [self] () throws(StoreError) in
            let found = try begin()
            guard found.applied.index != expected.applied.index else { return }
            other = found
            throw StoreError(doing: "read", message: "the state has changed")
        }
        defer { database.beforeFirstUse = nil }
        let attempt = Swift.Result { () throws(StoreError) in try body(expected) }
        if let other { return try body(other) }
        return try attempt.get()
    }

    /// Returns the tail of the open read transaction.
    func textTail() throws(StoreError) -> TextTail {
        if let currentTail { return currentTail }
        // Take the earlier tail, so that an interrupted read cannot leave it half extended.
        let tail = try TextTail.read(database, extending: earlierTail.take())
        currentTail = tail
        return tail
    }

    /// Call it when a read transaction begins, so that the tail is extended before its next use.
    func expireTextTail() { earlierTail = currentTail.take() ?? earlierTail }

    func discardTextTail() {
        currentTail = nil
        earlierTail = nil
    }
}
