/// The list of memories: by priority, then most recently updated, then id.
///
/// A page behind a cursor costs what the first page does, and a filter by a tag reads only rows that may have it.
extension StoreReader {
    /// Live rows by priority, then most recently updated, then id.
    /// - Parameter now: the reader's time as text; rows with `expires_at` at or before it are not live.
    public func list(_ query: ListQuery, now: String) throws(StoreError) -> [Memory] {
        try memories(try rowNumbers(query, now: now))
    }

    func rowNumbers(_ query: ListQuery, now: String) throws(StoreError) -> [Int64] {
        try bookmarked(query, now: now) { (query) throws(StoreError) in try walk(query, now: now) }
    }

    private func walk(_ query: ListQuery, now: String) throws(StoreError) -> [Int64] {
        var parts = conditions(of: query, now: now)
        let table = try (query.namespace == nil ? fewMemories(&parts) : nil) ?? "memories"
        let mayHaveTag = query.tag.flatMap(test(forTag:))
        if mayHaveTag != nil { parts.require("row_passes(row)") }
        return try database.rowTest.with(mayHaveTag ?? { _ in true }) { () throws(StoreError) in
            var found = [Int64]()
            var offset = Int64(max(0, query.offset))
            for stretch in Self.stretches(of: query) {
                let wanted = Self.limit(query.limit) - Int64(found.count)
                guard wanted > 0 else { break }
                var narrowed = parts
                narrowed.append(stretch)
                let statement = try database.statement(
                    """
                    SELECT row FROM \(table) \(narrowed.whereClause)
                    ORDER BY priority DESC, updated_at DESC, id LIMIT ? OFFSET ?
                    """)
                found += try rows(statement, narrowed.arguments + [.integer(wanted), .integer(offset)])
                offset = 0
            }
            return found
        }
    }

    func conditions(of query: ListQuery, now: String) -> QueryParts {
        var parts = QueryParts()
        parts.requireLive(now: now)
        parts.requireFields(
            namespace: query.namespace.map(spelled), tier: query.tier, minPriority: query.minPriority,
            since: query.since, until: query.until, tag: query.tag, agentID: query.agentID)
        parts.requireVisible(from: sight)
        if query.isUnreadOnly { parts.require("access_count = 0") }
        if let inbox = query.onlyInbox { parts.require("(\(MessageRow.isNoneSQL) OR namespace = ?)", .text(inbox)) }
        if let topic = query.topic {
            parts.require(
                "(title = ? OR (instr(metadata, '\"topic\"') AND json_extract(metadata, '$.topic') = ?))", .text(topic),
                .text(topic))
        }
        return parts
    }

    /// What lies behind the cursor, in pieces that an index can seek: the rest of its priority, then the lower ones.
    private static func stretches(of query: ListQuery) -> [QueryParts] {
        guard let after = query.after else { return [QueryParts()] }
        let priority = QueryParts.Argument.integer(Int64(after.priority))
        let later: [QueryParts.Argument] = [priority, .text(after.updatedAt), .text(after.updatedAt), .text(after.id)]
        let restOfPriority = "priority = ? AND updated_at <= ? AND (updated_at < ? OR id > ?)"
        var rest = QueryParts()
        var lower = QueryParts()
        // An offset may reach from one piece into the next, so it gets them as one.
        guard query.offset <= 0 else {
            rest.require("priority <= ? AND (priority < ? OR (\(restOfPriority)))", with: [priority, priority] + later)
            return [rest]
        }
        rest.require(restOfPriority, with: later)
        lower.require("priority < ?", priority)
        return [rest, lower]
    }

    /// Rules rows out by what recall keeps in memory, as far as that is known to be what this reader's snapshot holds.
    private func test(forTag tag: String) -> ((Int64) -> Bool)? {
        guard let settled = settledRows else { return nil }
        let bits = RowDirectory.tagBits(tag)
        return { row in settled[row].map { $0.tagBits & bits == bits } ?? true }
    }
}
