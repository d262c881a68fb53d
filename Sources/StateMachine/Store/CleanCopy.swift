/// Copies a database row by row into an empty one, and builds the full-text index from the copied rows.
///
/// Unlike a copy of the pages, the result has nothing of deleted rows: no free pages, no stale bytes inside a page, and
/// no words that FTS5 has only marked as deleted.
struct CleanCopy {
    private static let rowsPerCheck: Int64 = 1_024
    private static let textIndex = "memories_fts"

    /// A connection with an open read transaction, which the copy ends. No row migration may be in progress, because
    /// its steps depend on the pages of the old full-text index.
    let source: Database
    let target: Database

    /// - Parameter check: called between batches of rows. It aborts the copy by throwing.
    func run(check: () throws(StoreError) -> Void) throws(StoreError) {
        // FTS5 creates the tables behind its virtual table itself.
        let objects = try source.rows(
            """
            SELECT name, sql, type = 'table', type = 'index' AND tbl_name IN ('memories', 'changes', 'passages')
            FROM sqlite_master
            WHERE sql NOT NULL AND name NOT GLOB '\(Self.textIndex)_*' ORDER BY rowid
            """, []
        ) { (name: $0.text(0), definition: $0.text(1), isTable: $0.int64(2) == 1, isDeferred: $0.int64(3) == 1) }
        try target.execute("PRAGMA page_size = \(Schema.pageBytes)")
        try target.execute("BEGIN")
        for object in objects where !object.isDeferred { try target.execute(object.definition) }
        // The new index will be complete, so its journal starts empty.
        if try Meta.read(source).has(.externalVectors) { try target.execute(TextIndexChanges.journalDefinition) }
        for table in objects where table.isTable && table.name != Self.textIndex { try copyRows(table.name, check) }
        try source.execute("COMMIT")
        // Sorting the keys is faster than inserting them, but holds them in memory. These tables have short keys.
        for index in objects where index.isDeferred {
            try check()
            try target.execute(index.definition)
        }
        try buildTextIndex(check)
        try target.execute("COMMIT")
        try target.execute("PRAGMA journal_mode = WAL")
    }

    private func copyRows(_ table: String, _ check: () throws(StoreError) -> Void) throws(StoreError) {
        let select = try source.statement("SELECT * FROM \(table) NOT INDEXED")
        defer { select.reset() }
        let placeholders = repeatElement("?", count: select.columnCount).joined(separator: ", ")
        let insert = try target.statement("INSERT INTO \(table) VALUES (\(placeholders))")
        var count: Int64 = 0
        while try select.step() {
            if count.isMultiple(of: Self.rowsPerCheck) { try check() }
            try insert.bind(rowOf: select)
            try insert.run()
            count += 1
        }
    }

    private func buildTextIndex(_ check: () throws(StoreError) -> Void) throws(StoreError) {
        try target.execute(Schema.mergingSQL(Self.textIndex))
        let insert = try target.statement(
            """
            INSERT INTO \(Self.textIndex) (rowid, title, content, tags)
            SELECT row, title, content, tags FROM memories WHERE row >= ?1 AND row < ?1 + \(Self.rowsPerCheck) ORDER BY row
            """)
        let nextRow = try Meta.read(target).nextRow
        for first in stride(from: 0, to: nextRow, by: Int(Self.rowsPerCheck)) {
            try check()
            try insert.bind(1, first)
            try insert.run()
        }
        // The new index has no delete markers. Record all removed rows as merged in `user_version`, so that compaction
        // does not merge it again (see `CompactionProgress`).
        let removedRows = try nextRow - 1 - target.integer("SELECT count(*) FROM memories")
        try target.execute("PRAGMA user_version = \(Int32(clamping: removedRows))")
    }
}
