/// Keeps the access count and time of recalled memories apart from their rows, from feature level 14 on.
///
/// The hits of a recall are scattered over `memories`, so counting them there rewrites a page for each. In `accesses`,
/// the counts of a namespace are adjacent.
///
/// Invariant: a row of `accesses` overrides these two columns of its memory, and is removed whenever they are written
/// or the memory is removed. Queries must therefore read them through `countSQL` and `timeSQL`.
enum AccessCounts {
    static let definition = """
        CREATE TABLE accesses (
            namespace TEXT NOT NULL, row INTEGER NOT NULL, access_count INTEGER NOT NULL,
            last_accessed_at TEXT NOT NULL, PRIMARY KEY (namespace, row)) WITHOUT ROWID
        """

    static let countSQL = currentValue(of: "access_count")
    static let timeSQL = currentValue(of: "last_accessed_at")

    private static func currentValue(of column: String) -> String {
        """
        coalesce((SELECT \(column) FROM accesses WHERE namespace = memories.namespace AND row = memories.row), \
        memories.\(column))
        """
    }

    /// Rewrites a query for a store that does not have the table yet.
    static func withoutTable(_ sql: String) -> String {
        sql.replacing(countSQL, with: "memories.access_count").replacing(timeSQL, with: "memories.last_accessed_at")
    }
}

extension Table {
    /// The digest, moves and exports have these values as part of their memory.
    static let accesses = Table(
        0, "accesses", key: ["namespace", "row"], [], move: .converted, export: .omitted, erase: .nothing)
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
