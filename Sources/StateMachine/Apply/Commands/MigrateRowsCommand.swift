/// This command brings the next stored rows to the feature level of the cluster.
public struct MigrateRowsCommand: CommandDefinition {
    static let number: UInt8 = 57
    static let featureLevel = FeatureLevel.changes

    /// Rows of one command at most, so that none is slow; the proposer goes on with another command.
    public var countMax: Int
    public init(countMax: Int) { self.countMax = countMax }

    func write(to writer: inout ByteWriter) { writer.varint(UInt64(max(0, countMax))) }
    init(from reader: inout ByteReader) throws(CodecError) {
        let count = try reader.varint("count limit")
        guard count <= UInt64(CommandLimits.collectMax) else {
            throw reader.failure("count limit: \(count) exceeds the limit of \(CommandLimits.collectMax)")
        }
        countMax = Int(count)
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.migrateRows(self) }
}

extension ApplyContext {
    /// - Returns: how much was done; 0 when nothing is left.
    func migrateRows(_ command: MigrateRowsCommand) throws(StoreError) -> Outcome {
        guard let next = nextTextIndex else { return .counted(try removeFormerIndex(command)) }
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
        // The former index first: what this batch changed is in the rows, and the next index takes them as they are.
        try writeText()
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

    /// - Returns: bytes of its text.
    private func migrate(row number: Int64) throws(StoreError) -> Int {
        guard let found = try memory(row: number) else { return 0 }
        let mended = try mendTimes(of: found)
        try addNameKey(row: number, mended.memory)
        try trimNames(of: mended)
        return found.memory.title.utf8.count + found.memory.content.utf8.count + found.tagsText.utf8.count
    }

    private func replaceTextIndex() throws(StoreError) {
        try writeText()
        // Its pages go one by one later. An index without them would be a damaged one to SQLite, so it goes at once.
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
        // Each schema without the index of words is followed by the same one with it.
        try setSchemaVersion(meta.schemaVersion + 1)
        try findTextIndexes()
    }

    private func removeFormerIndex(_ command: MigrateRowsCommand) throws(StoreError) -> Int {
        guard hasFormerTextIndex else { return 0 }
        let pages = try rows(
            "SELECT id FROM memories_former_pages ORDER BY id LIMIT ?1",
            [.count(max(1, command.countMax) * Self.pagesPerRow)]
        ) { $0.int64(0) }
        guard let last = pages.last else {
            try database.execute("DROP TABLE memories_former_pages")
            hasFormerTextIndex = false
            return 1
        }
        let statement = try database.statement("DELETE FROM memories_former_pages WHERE id <= ?1")
        try statement.bind(1, last)
        try statement.run()
        return pages.count
    }

    /// Pages of the former index that go in the place of one row.
    private static let pagesPerRow = 8

    /// Up to this page FTS5 keeps what it needs to open an index.
    private static let openingPageMax = 10
}
