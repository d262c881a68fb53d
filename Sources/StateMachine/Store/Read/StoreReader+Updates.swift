/// Lists memories in order of their last update, for federation peers that poll for changes.
///
/// The list index orders rows by update time within each priority, so a page is a merge over all priorities. Do not add
/// an index for this order: it would slow every write, and building it would stall a store with a million rows.
extension StoreReader {
    /// Returns one page of memories after the cursor (`since`, `id`). A page may end between rows with the same
    /// timestamp.
    /// - Parameters:
    ///   - since: a timestamp with the offset `+00:00`; nil starts from the beginning.
    ///   - id: the last row already received with that timestamp, or empty if all were received. If that row no longer
    ///     exists, the rows with that timestamp are returned again.
    ///   - bytesMax: the page ends once this much content has been read. It contains at least one row.
    public func memories(
        updatedSince since: String?, afterID id: String, limit: Int, bytesMax: Int = 8 << 20
    ) throws(StoreError) -> [Memory] {
        let limit = Int(StoreReader.limit(limit))
        var page = UpdatePage(countMax: limit, bytesMax: bytesMax)
        if let since, !id.isEmpty {
            let last = try row(id: id) ?? .max
            let ties = try merged("updated_at = ?1 AND row < ?2", order: "row DESC")
            try take([.text(since), .integer(last)], from: ties, into: &page)
        }
        let later = try merged("updated_at > ?1", order: "updated_at, row DESC")
        try take([.text(since ?? "")], from: later, into: &page)
        return page.memories
    }

    /// Returns the memories last updated after `since`, oldest first, including expired ones.
    /// - Parameters:
    ///   - since: a timestamp with the offset `+00:00`, which sorts before other spellings of the same instant; nil
    ///     starts from the beginning.
    ///   - limit: a soft limit. The page continues through all rows with its last timestamp, because the next page
    ///     starts after that timestamp.
    ///   - bytesMax: once this much content has been read, the page ends at the next change of timestamp, regardless of
    ///     `limit`.
    public func memories(
        updatedAfter since: String?, limit: Int, bytesMax: Int = 16 << 20
    ) throws(StoreError) -> [Memory] {
        guard limit > 0, let statement = try merged("updated_at > ?1", order: "updated_at, row DESC") else { return [] }
        defer { statement.reset() }
        try statement.bind(1, since ?? "")
        let begin = since.flatMap { Timestamp.parse($0) } ?? .min
        var page = UpdatePage(countMax: limit, bytesMax: bytesMax)
        while try statement.step() {
            // The same instant written with `Z` sorts later as text, so it would otherwise be returned on every page.
            if let instant = Timestamp.parse(statement.text(1)), instant <= begin, since != nil { continue }
            if page.isFull, let last = page.memories.last, !statement.text(1).hasSameBytes(as: last.updatedAt) { break }
            page.add(try memory(row: statement.int64(0)))
        }
        return page.memories
    }

    private func take(
        _ arguments: [QueryParts.Argument], from statement: Statement?, into page: inout UpdatePage
    ) throws(StoreError) {
        guard let statement, !page.isFull else { return }
        defer { statement.reset() }
        try statement.bind(arguments)
        while !page.isFull, try statement.step() { page.add(try memory(row: statement.int64(0))) }
    }

    /// Prepares a query that merges the matching rows of all priorities as they are read.
    /// - Returns: a statement that yields `row` and `updated_at`, or nil if the store is empty.
    private func merged(_ condition: String, order: String) throws(StoreError) -> Statement? {
        let sql = """
            WITH RECURSIVE found(priority) AS (
                SELECT max(priority) FROM memories UNION ALL
                SELECT (SELECT max(priority) FROM memories WHERE priority < found.priority) FROM found
                WHERE found.priority IS NOT NULL)
            SELECT priority FROM found WHERE priority IS NOT NULL
            """
        let priorities = try rows(sql, [])
        guard !priorities.isEmpty else { return nil }
        let parts = priorities.map { "SELECT row, updated_at FROM memories WHERE priority = \($0) AND \(condition)" }
        return try database.statement(parts.joined(separator: " UNION ALL ") + " ORDER BY \(order)")
    }

    private func row(id: String) throws(StoreError) -> Int64? {
        try database.row("SELECT row FROM memories WHERE \(ApplyStatements.exactID)", [.text(id)]) { $0.int64(0) }
    }
}

private struct UpdatePage {
    let countMax: Int
    let bytesMax: Int
    private(set) var memories: [Memory] = []
    private var bytes = 0

    init(countMax: Int, bytesMax: Int) {
        self.countMax = countMax
        self.bytesMax = bytesMax
    }

    var isFull: Bool { memories.count >= countMax || bytes >= bytesMax }

    mutating func add(_ memory: Memory) {
        bytes += memory.content.utf8.count + memory.metadata.utf8.count
        memories.append(memory)
    }
}
