// Per-table and per-row digests, for comparing the content of nodes.
//
// These queries scan whole tables, so they are for operators, not for ordinary requests. They return only keys and
// digests, never the content of a row.

/// The row count and content digest of one table.
public struct TableDigest: Hashable, Sendable {
    public var table: String
    public var rows: Int
    /// SHA-256 over all columns of all rows, in key order.
    public var digest: [UInt8]
}

/// The key and content digest of one row.
public struct RowDigest: Hashable, Sendable {
    /// The key's columns as a JSON array.
    public var key: String
    public var digest: [UInt8]
}

extension StoreReader {
    /// Maximum number of row digests in one page.
    public static let rowDigestsMax = 10_000

    /// Computes the digest of every replicated table.
    public func tableDigests() throws(StoreError) -> [TableDigest] {
        var found: [TableDigest] = []
        for table in database.tables {
            let hash = SHA256Digest()
            var line = ByteWriter(capacity: 4_096)
            var rows = 0
            try database.scan("SELECT * FROM \(table.name) ORDER BY \(table.key)", []) { row in
                line.removeAll()
                row.writeColumns(to: &line)
                hash.add(line.bytes)
                rows += 1
                return true
            }
            found.append(TableDigest(table: table.name, rows: rows, digest: hash.finish()))
        }
        return found
    }

    /// Returns one page of a table's row digests, in key order.
    /// - Returns: nil if there is no such table.
    public func rowDigests(of table: String, offset: Int, limit: Int) throws(StoreError) -> [RowDigest]? {
        guard let key = database.tables.first(where: { $0.name == table })?.key else { return nil }
        let sql = "SELECT json_array(\(key)), * FROM \(table) ORDER BY \(key) LIMIT ? OFFSET ?"
        let values: [Value] = [.count(min(max(0, limit), StoreReader.rowDigestsMax)), .count(max(0, offset))]
        let hash = SHA256Digest()
        var line = ByteWriter(capacity: 4_096)
        return try database.rows(sql, values) { row -> RowDigest in
            line.removeAll()
            row.writeColumns(to: &line)
            hash.reset()
            hash.add(line.bytes)
            return RowDigest(key: row.text(0), digest: hash.finish())
        }
    }
}
