/// Times that were stored as somebody wrote them, with an offset or in another spelling: the texts are compared, so
/// such a row was over too early or too late.
///
/// After the level has risen to 3, they are rewritten in the one form that sorts, and no new ones come in. The instant
/// that a text names stays the same, and a text that names none is left alone.
extension ApplyContext {
    /// Mends the tables beside the memories, which have few rows. Nothing is recorded as a change: the rows say what they
    /// always said.
    func mendRowsBesideMemories() throws(StoreError) {
        for (table, columns) in [
            (Table.links, ["created_at", "valid_from", "valid_until"]),
            (.archive, ["created_at", "updated_at", "last_accessed_at", "expires_at", "archived_at"]),
            (.aliases, ["created_at"]), (.standards, ["updated_at"]),
        ] {
            try mend(table, columns)
        }
        try trimStandards()
    }

    /// Whether a column holds anything but the stored form. It may find too much, never too little, and reads no text that
    /// has the form.
    private static func isForeign(_ columns: [String]) -> String {
        columns.map { column in
            """
            (\(column) IS NOT NULL AND NOT (length(\(column)) IN (25, 29, 32, 35) AND \(column) GLOB '????-??-??T*+00:00'
            AND \(column) NOT GLOB '*000+00:00' AND \(column) NOT GLOB '*:60*'))
            """
        }.joined(separator: " OR ")
    }

    /// - Returns: the row as it is now.
    func mendTimes(of row: MemoryRow) throws(StoreError) -> MemoryRow {
        var mended = row
        mended.memory.createdAt = Timestamp.normal(row.memory.createdAt) ?? row.memory.createdAt
        mended.memory.updatedAt = Timestamp.normal(row.memory.updatedAt) ?? row.memory.updatedAt
        mended.memory.lastAccessedAt = row.memory.lastAccessedAt.map { Timestamp.normal($0) ?? $0 }
        mended.memory.expiresAt = row.memory.expiresAt.map { Timestamp.normal($0) ?? $0 }
        let memory = mended.memory
        guard !memory.hasSameBytes(as: row.memory) else { return row }
        let statement = try database.statement(
            """
            UPDATE memories SET created_at = ?2, updated_at = ?3, last_accessed_at = ?4, expires_at = ?5 WHERE row = ?1
            """)
        try statement.bind([
            .integer(row.row), .text(memory.createdAt), .text(memory.updatedAt), .optional(memory.lastAccessedAt),
            .optional(memory.expiresAt),
        ])
        try statement.run()
        digest.memoryWritten(row: row.row, memory)
        changes.append(.written(row: row.row, RowFacts(memory)))
        return mended
    }

    private func mend(_ table: Table, _ columns: [String]) throws(StoreError) {
        let places = columns.compactMap { table.columns.firstIndex(of: $0) }
        let found = try rows(
            """
            SELECT \(table.columns.joined(separator: ", ")) FROM \(table.name) WHERE \(Self.isForeign(columns))
            ORDER BY \(table.key)
            """, []
        ) { statement in table.columns.indices.map { statement.value(Int32($0)) } }
        for var values in found {
            for place in places {
                if case .text(let text) = values[place] { values[place] = .text(Timestamp.normal(text) ?? text) }
            }
            try update(table, values)
        }
    }
}
