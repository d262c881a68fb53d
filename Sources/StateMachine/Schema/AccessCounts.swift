import CSQLite

/// Keeps the access count and time of recalled memories apart from their rows, from feature level 14 on.
///
/// The hits of a recall are scattered over `memories`, so counting them there rewrites a page for each. In `accesses`,
/// the counts of a namespace are adjacent.
///
/// Invariant: a row of `accesses` overrides these two columns of its memory, and is removed whenever the count is written
/// there or the memory is removed. Queries must therefore read them through the SQL below.
package enum AccessCounts {
    static let definition = """
        CREATE TABLE accesses (key INTEGER PRIMARY KEY, access_count INTEGER NOT NULL, last_accessed_at TEXT NOT NULL)
        """

    package static let countSQL = currentValue(of: "access_count")
    /// Selects each row number with its overriding count, for a scan of all memories.
    package static let overridesSQL = "SELECT key & ((1 << 47) - 1), access_count FROM accesses"
    static let timeSQL = currentValue(of: "last_accessed_at")

    private static func currentValue(of column: String) -> String {
        """
        coalesce((SELECT \(column) FROM accesses WHERE key = access_key(memories.namespace, memories.row)), \
        memories.\(column))
        """
    }

    /// Registers `access_key(namespace, row)`. An integer key is found faster than one with a text.
    /// - Returns: SQLite's result code.
    static func register(_ handle: OpaquePointer) -> Int32 {
        sqlite3_create_function(
            handle, "access_key", 2, SQLITE_UTF8 | SQLITE_DETERMINISTIC, nil,
            { context, _, arguments in
                let start = sqlite3_value_blob(arguments?[0])
                let namespace = UnsafeRawBufferPointer(start: start, count: Int(sqlite3_value_bytes(arguments?[0])))
                sqlite3_result_int64(context, AccessCounts.key(namespace, row: sqlite3_value_int64(arguments?[1])))
            }, nil, nil)
    }

    /// Puts 16 bits of the namespace's FNV-1a hash above the row number, which alone makes the key unique. Keys are
    /// stored, so this must never change.
    private static func key(_ namespace: UnsafeRawBufferPointer, row: Int64) -> Int64 {
        let hash: UInt32 = namespace.reduce(0x811C_9DC5) { ($0 ^ UInt32($1)) &* 0x0100_0193 }
        return Int64(hash & 0xFFFF) << 47 | row
    }

    /// Rewrites a query for a store that does not have the table yet.
    static func withoutTable(_ sql: String) -> String {
        sql.replacing(countSQL, with: "memories.access_count").replacing(timeSQL, with: "memories.last_accessed_at")
    }
}

extension Table {
    /// The running digest, moves and exports have these values as part of their memory.
    static let accesses = Table(
        0, "accesses", key: ["key"], [], move: .converted, export: .omitted, erase: .nothing)
}

extension ApplyContext {
    /// Stores a touch that changes only the access count and time.
    func writeAccess(count: Int64, at time: String, row: Int64, in namespace: String) throws(StoreError) {
        let statement = statements.putAccess ?? statements.updateAccessed
        try statement.bind(1, row)
        try statement.bind(2, count)
        try statement.bind(3, time)
        if statements.putAccess != nil { try statement.bind(4, namespace) }
        try statement.run()
    }

    func removeAccess(row: Int64, in namespace: String) throws(StoreError) {
        guard let statement = statements.deleteAccess else { return }
        try statement.bind(1, row)
        try statement.bind(2, namespace)
        try statement.run()
    }
}
