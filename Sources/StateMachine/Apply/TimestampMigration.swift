/// Normalizes stored timestamps during the migration to feature level 3.
///
/// Earlier levels stored timestamps as the client wrote them, for example with a UTC offset. Timestamps are compared as
/// text, so such rows expired too early or too late. The migration rewrites them in the single form that sorts
/// correctly, and later writes use only that form. The instant never changes, and unparsable text is left alone.
extension ApplyContext {
    /// Normalizes the small tables other than `memories`. No change is recorded, because the rows keep their meaning.
    func normalizeAuxiliaryTables() throws(StoreError) {
        for (table, columns) in [
            (Table.links, ["created_at", "valid_from", "valid_until"]),
            (.archive, ["created_at", "updated_at", "last_accessed_at", "expires_at", "archived_at"]),
            (.aliases, ["created_at"]), (.standards, ["updated_at"]),
        ] {
            try normalize(table, columns)
        }
        try trimStandards()
    }

    /// Returns an SQL condition for rows in which any of the columns is not in the normal form. It may match too many
    /// rows but never too few, and avoids parsing timestamps that are already normal.
    private static func needsNormalizingSQL(_ columns: [String]) -> String {
        columns.map { column in
            """
            (\(column) IS NOT NULL AND NOT (length(\(column)) IN (25, 29, 32, 35) \
            AND \(column) GLOB '????-??-??T*+00:00'
            AND \(column) NOT GLOB '*000+00:00' AND \(column) NOT GLOB '*:60*'))
            """
        }.joined(separator: " OR ")
    }

    /// - Returns: the row with normalized timestamps.
    func normalizeTimes(of row: MemoryRow) throws(StoreError) -> MemoryRow {
        var normalized = row
        normalized.memory.createdAt = Timestamp.normalized(row.memory.createdAt) ?? row.memory.createdAt
        normalized.memory.updatedAt = Timestamp.normalized(row.memory.updatedAt) ?? row.memory.updatedAt
        normalized.memory.lastAccessedAt = row.memory.lastAccessedAt.map { Timestamp.normalized($0) ?? $0 }
        normalized.memory.expiresAt = row.memory.expiresAt.map { Timestamp.normalized($0) ?? $0 }
        let memory = normalized.memory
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
        touchTargets[memory.id] = nil
        digest.memoryWritten(row: row.row, memory)
        changes.append(.written(row: row.row, memory, MetadataFields(metadata: memory.metadata)))
        return normalized
    }

    private func normalize(_ table: Table, _ columns: [String]) throws(StoreError) {
        let positions = columns.compactMap { table.columns.firstIndex(of: $0) }
        let found = try rows(
            """
            SELECT \(table.columns.joined(separator: ", ")) FROM \(table.name) WHERE \(Self.needsNormalizingSQL(columns))
            ORDER BY \(table.key)
            """, []
        ) { statement in table.columns.indices.map { statement.value(Int32($0)) } }
        for var values in found {
            for position in positions {
                if case .text(let text) = values[position] {
                    values[position] = .text(Timestamp.normalized(text) ?? text)
                }
            }
            try update(table, values)
        }
    }
}
