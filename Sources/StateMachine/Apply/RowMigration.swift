// Migrates the stored memories to feature level 3 in the background, while writes continue.
//
// Each `migrateRows` command normalizes the timestamps and names of the next rows and adds them to the new word index.
// Writes maintain that index for the rows already migrated. When no row is left, the new index replaces the old one, in
// the same entry on every node; until then queries use the old index. The old index's pages are then deleted in
// batches, because no command may take long, however large the store is.
//
// Garbage collection is suspended meanwhile, because times that are not yet normalized do not sort correctly.

/// The new word index while it is being built.
package struct NextTextIndex {
    /// The last row number that has been indexed.
    var through: Int64
    let insertText: Statement
    let deleteText: Statement
}

extension ApplyContext {
    /// A store with at most this many rows is migrated immediately.
    private static let rowsAtOnceMax: Int64 = 1_000

    /// Whether more `migrateRows` commands are needed.
    package var isMigrating: Bool { nextTextIndex != nil || hasOldTextIndex }

    /// Derives the migration's progress from the indexes themselves: the new index holds every migrated row.
    func findTextIndexes() throws(StoreError) {
        func exists(_ table: String) throws(StoreError) -> Bool {
            try database.integer("SELECT count(*) FROM sqlite_master WHERE name = '\(table)'") > 0
        }
        hasOldTextIndex = try exists("memories_former_pages")
        nextTextIndex = nil
        guard !meta.hasWordIndex, try exists("memories_next") else { return }
        nextTextIndex = NextTextIndex(
            through: try database.integer("SELECT coalesce(max(id), 0) FROM memories_next_docsize"),
            insertText: try database.statement(
                "INSERT INTO memories_next (rowid, title, content, tags) VALUES (?1, ?2, ?3, ?4)"),
            deleteText: try database.statement(
                """
                INSERT INTO memories_next (memories_next, rowid, title, content, tags) \
                VALUES ('delete', ?1, ?2, ?3, ?4)
                """
            ))
    }

    func beginRowMigration() throws(StoreError) {
        try database.execute(
            """
            CREATE VIRTUAL TABLE memories_next USING fts5(
                title, content, tags, content = 'memories', content_rowid = 'row', tokenize = '\(WordTokenizer.name)')
            """)
        try database.execute(Schema.mergingSQL("memories_next"))
        try findTextIndexes()
        guard meta.nextRow <= Self.rowsAtOnceMax else { return }
        while isMigrating { _ = try migrateRows(MigrateRowsCommand(countMax: Int(Self.rowsAtOnceMax))) }
    }
}
