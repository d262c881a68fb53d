/// Memories in the order of their last change, for other stores that ask what is new.
///
/// The index of lists has the times of each priority in order, and a page is merged from those. This order must not get
/// an index of its own: every write would pay for it, and a store of a million rows would stand still while it is made.
extension StoreReader {
    /// Pages of any size, also among rows of one time.
    /// - Parameters:
    ///   - since: with the offset `+00:00`; nil: from the beginning.
    ///   - id: of the last row that is known of that time; empty: all are. When it is gone, those of its time come again.
    ///   - bytesMax: of content, after which the page ends; it has one row at least.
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

    /// Every row whose last change is later than `since`, oldest first, expired ones included.
    /// - Parameters:
    ///   - since: with the offset `+00:00`, which sorts before every other spelling; nil: from the beginning.
    ///   - limit: rows at least, when there are as many: the page goes on to the last row of its last time, because the next
    ///     one begins after that time.
    ///   - bytesMax: of content, after which the page ends at the next time, whatever the limit.
    public func memories(
        updatedAfter since: String?, limit: Int, bytesMax: Int = 16 << 20
    ) throws(StoreError) -> [Memory] {
        guard limit > 0, let statement = try merged("updated_at > ?1", order: "updated_at, row DESC") else { return [] }
        defer { statement.reset() }
        try statement.bind(1, since ?? "")
        let begin = since.flatMap { Timestamp.parse($0) } ?? .min
        var page = UpdatePage(countMax: limit, bytesMax: bytesMax)
        while try statement.step() {
            // The same instant with a `Z` comes later as text, and would be found for ever.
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

    /// The rows of all priorities, merged as they are read.
    /// - Returns: row and time of each; nil in an empty store.
    private func merged(_ condition: String, order: String) throws(StoreError) -> Statement? {
        let statement = try database.statement(
            """
            WITH RECURSIVE found(priority) AS (
                SELECT max(priority) FROM memories UNION ALL
                SELECT (SELECT max(priority) FROM memories WHERE priority < found.priority) FROM found
                WHERE found.priority IS NOT NULL)
            SELECT priority FROM found WHERE priority IS NOT NULL
            """)
        let priorities = try rows(statement, [])
        guard !priorities.isEmpty else { return nil }
        let parts = priorities.map { "SELECT row, updated_at FROM memories WHERE priority = \($0) AND \(condition)" }
        return try database.statement(parts.joined(separator: " UNION ALL ") + " ORDER BY \(order)")
    }

    private func row(id: String) throws(StoreError) -> Int64? {
        let statement = try database.statement("SELECT row FROM memories WHERE \(ApplyStatements.exactID)")
        defer { statement.reset() }
        try statement.bind(1, id)
        return try statement.step() ? statement.int64(0) : nil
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
