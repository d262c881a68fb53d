// How the memories of a store that rose to feature level 3 become those of that level, while everybody goes on
// writing.
//
// Each command `migrateRows` takes the next rows, mends their times and names, and adds them to the index of words.
// Writes maintain that index for rows the walk has passed. When no row is left, it replaces the former index, in the
// same entry on every node; until then the former one answers everybody. Its pages go afterwards, also some at a time,
// because no command may take long, whatever the size of the store.

/// The index of words while it does not have all rows yet.
struct NextTextIndex {
    /// Rows up to this one are in it.
    var through: Int64
    let insertText: Statement
    let deleteText: Statement
}

extension ApplyContext {
    /// A store of so few rows is migrated at once.
    private static let rowsAtOnceMax: Int64 = 1_000

    /// Whether there is a next step to take.
    var isMigrating: Bool { nextTextIndex != nil || hasFormerTextIndex }

    /// Where the walk is, from the indexes themselves: the next one holds every row that the walk has passed.
    func findTextIndexes() throws(StoreError) {
        func exists(_ table: String) throws(StoreError) -> Bool {
            try database.integer("SELECT count(*) FROM sqlite_master WHERE name = '\(table)'") > 0
        }
        hasFormerTextIndex = try exists("memories_former_pages")
        nextTextIndex = nil
        guard !meta.hasWords, try exists("memories_next") else { return }
        nextTextIndex = NextTextIndex(
            through: try database.integer("SELECT coalesce(max(id), 0) FROM memories_next_docsize"),
            insertText: try database.statement(
                "INSERT INTO memories_next (rowid, title, content, tags) VALUES (?1, ?2, ?3, ?4)"),
            deleteText: try database.statement(
                "INSERT INTO memories_next (memories_next, rowid, title, content, tags) VALUES ('delete', ?1, ?2, ?3, ?4)"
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

    /// What the batch changed in the text, for whoever looks into the index before the batch is over.
    func writeText() throws(StoreError) {
        changes += try textChanges.write(statements, next: nextTextIndex, database.cutter)
    }
}
