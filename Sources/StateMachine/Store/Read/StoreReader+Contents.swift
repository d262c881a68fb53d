import CSQLite

/// What takes the space in the database.
extension StoreReader {
    /// The kind of content in a table, by the start of its name. The first match counts.
    private static let kindsByPrefix: KeyValuePairs<String, String> = [
        "memories_f": "text_index", "memories": "memories", "links": "memories", "archive": "archive",
        "record": "records", "vectors": "vectors", "passages": "vectors", "changes": "audit_log",
        "sessions": "outcomes", "pending": "approval_requests", "registers": "registers", "tombstones": "tombstones",
        "accesses": "memories", "deleted_texts": "tombstones", "trimmed_removals": "audit_log",
    ]

    /// Returns the bytes of each kind of content, with its indexes. It reads every page in use. If SQLite lacks the
    /// `dbstat` table, all but history and free pages counts as `other`.
    public func contentBytes() throws(StoreError) -> [String: Int64] {
        let pageBytes = try database.integer("PRAGMA page_size")
        var sizes = ["free_pages": try database.integer("PRAGMA freelist_count") * pageBytes]
        if sqlite3_compileoption_used("ENABLE_DBSTAT_VTAB") != 0 {
            // Without dbstat's own aggregation, the read can be interrupted after any page.
            let tables = try database.rows(
                """
                SELECT tbl_name, (SELECT sum(pgsize) FROM dbstat WHERE dbstat.name = tree.name)
                FROM sqlite_master AS tree WHERE rootpage > 0
                """, []
            ) { (name: $0.text(0), bytes: $0.int64(1)) }
            for table in tables {
                guard let kind = Self.kindsByPrefix.first(where: { table.name.hasPrefix($0.key) }) else { continue }
                sizes[kind.value, default: 0] += table.bytes
            }
        }
        let history = try database.integer("SELECT coalesce(sum(length(before)), 0) FROM changes")
        sizes["history"] = history
        sizes["audit_log"]? -= history
        sizes["other"] = try database.integer("PRAGMA page_count") * pageBytes - sizes.values.reduce(0, +)
        return sizes
    }
}
