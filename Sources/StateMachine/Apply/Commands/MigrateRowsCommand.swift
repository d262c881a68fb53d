/// Migrates the next batch of stored rows to the format of feature level 3.
public struct MigrateRowsCommand: CommandDefinition {
    static let number: UInt8 = 57
    static let featureLevel = FeatureLevel.changeStream

    /// The maximum number of rows to process, which keeps each command short. The proposer continues with another
    /// command.
    public var countMax: Int
    public init(countMax: Int) { self.countMax = countMax }

    package func write(to writer: inout ByteWriter) { writer.varint(UInt64(max(0, countMax))) }
    package init(from reader: inout ByteReader) throws(CodecError) {
        let count = try reader.varint("count limit")
        guard count <= UInt64(CommandLimits.collectMax) else {
            throw reader.failure("count limit: \(count) exceeds the limit of \(CommandLimits.collectMax)")
        }
        countMax = Int(count)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.migrateRows(self) }
}

extension ApplyContext {
    /// - Returns: the number of rows or index pages processed, or 0 when the migration is complete.
    func migrateRows(_ command: MigrateRowsCommand) throws(StoreError) -> Outcome {
        guard let next = nextTextIndex else { return .counted(try removeOldTextIndex(command)) }
        let numbers = try rows(
            "SELECT row FROM memories WHERE row > ?1 ORDER BY row LIMIT ?2",
            [.integer(next.through), .count(max(1, command.countMax))]
        ) { $0.int64(0) }
        var count = 0
        var bytes = 0
        var last = next.through
        for number in numbers where bytes < Self.textBytesMax {
            bytes += try migrate(row: number)
            last = number
            count += 1
        }
        guard count > 0 else {
            try replaceTextIndex()
            return .counted(1)
        }
        // Flush pending text changes first. The rows already include them, and the new index is filled from the rows
        // below.
        try flushTextIndex()
        let statement = try database.statement(
            """
            INSERT INTO memories_next (rowid, title, content, tags)
            SELECT row, title, content, tags FROM memories WHERE row > ?1 AND row <= ?2 ORDER BY row
            """)
        try statement.bind([.integer(next.through), .integer(last)])
        try statement.run()
        nextTextIndex?.through = last
        return .counted(count)
    }

    /// One command takes at most this many bytes of text.
    private static let textBytesMax = 1 << 20

    /// - Returns: the size of the row's indexed text in bytes.
    private func migrate(row number: Int64) throws(StoreError) -> Int {
        guard let found = try memory(row: number) else { return 0 }
        let normalized = try normalizeTimes(of: found)
        try addNameKey(row: number, normalized.memory)
        try trimNames(of: normalized)
        return found.memory.title.utf8.count + found.memory.content.utf8.count + found.tagsText.utf8.count
    }

    private func replaceTextIndex() throws(StoreError) {
        try flushTextIndex()
        // The old index's pages are moved aside and deleted gradually. SQLite would treat an index with missing pages
        // as corrupt, so the index itself is dropped now.
        try database.execute("ALTER TABLE memories_fts RENAME TO memories_former")
        try database.execute("ALTER TABLE memories_former_data RENAME TO memories_former_pages")
        try database.execute("CREATE TABLE memories_former_data (id INTEGER PRIMARY KEY, block BLOB)")
        try database.execute(
            """
            INSERT INTO memories_former_data SELECT id, block FROM memories_former_pages
            WHERE id <= \(Self.openingPageMax)
            """)
        try database.execute("DROP TABLE memories_former")
        try database.execute("ALTER TABLE memories_next RENAME TO memories_fts")
        // Each schema version without the word index is followed by the same schema with it.
        try setSchemaVersion(meta.schemaVersion + 1)
        digest.migrated(to: meta.schemaVersion)
        try findTextIndexes()
    }

    private func removeOldTextIndex(_ command: MigrateRowsCommand) throws(StoreError) -> Int {
        guard hasOldTextIndex else { return 0 }
        let pages = try rows(
            "SELECT id FROM memories_former_pages ORDER BY id LIMIT ?1",
            [.count(max(1, command.countMax) * Self.pagesPerRow)]
        ) { $0.int64(0) }
        guard let last = pages.last else {
            try database.execute("DROP TABLE memories_former_pages")
            hasOldTextIndex = false
            return 1
        }
        let statement = try database.statement("DELETE FROM memories_former_pages WHERE id <= ?1")
        try statement.bind(1, last)
        try statement.run()
        return pages.count
    }

    /// The number of old index pages deleted per unit of `countMax`.
    private static let pagesPerRow = 8

    /// The last page id of the data that FTS5 needs to open an index.
    private static let openingPageMax = 10
}
