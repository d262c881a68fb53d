/// Lists memories, ordered by priority, then most recent update, then id.
///
/// A page after a cursor costs the same as the first page, and a tag filter reads only rows that may have the tag.
extension StoreReader {
    /// Live rows in the order of the query.
    /// - Parameter now: the current time as text. Rows whose `expires_at` is at or before it are excluded.
    public func list(_ query: ListQuery, now: String) throws(StoreError) -> [Memory] {
        try memories(try rowNumbers(query, now: now))
    }

    func rowNumbers(_ query: ListQuery, now: String) throws(StoreError) -> [Int64] {
        switch query.order {
        case .priority: try bookmarked(query, now: now) { (query) throws(StoreError) in try walk(query, now: now) }
        case .updated: try rowsByUpdate(query, now: now)
        case .expiry: try rowsByExpiry(query, now: now)
        }
    }

    private func walk(_ query: ListQuery, now: String) throws(StoreError) -> [Int64] {
        var parts = conditions(of: query, now: now)
        let few = try query.namespace == nil ? restrictToFewRows(&parts) : nil
        let table = if let few { few } else { try restrictToMatchingRows(&parts, of: query) ?? "memories" }
        return try withPrefilter(for: query, parts) { (parts) throws(StoreError) in
            var found = [Int64]()
            var offset = Int64(max(0, query.offset))
            for range in Self.seekRanges(of: query) {
                let wanted = Self.limit(query.limit) - Int64(found.count)
                guard wanted > 0 else { break }
                var narrowed = parts
                narrowed.append(range)
                let sql = """
                    SELECT row FROM \(table) \(narrowed.whereClause)
                    ORDER BY priority DESC, updated_at DESC, id LIMIT ? OFFSET ?
                    """
                found += try rows(sql, narrowed.arguments + [.integer(wanted), .integer(offset)])
                offset = 0
            }
            return found
        }
    }

    /// Runs `body` with conditions that also skip the rows that cannot have the query's tag.
    func withPrefilter<Value>(
        for query: ListQuery, _ conditions: QueryParts, _ body: (QueryParts) throws(StoreError) -> Value
    ) throws(StoreError) -> Value {
        var parts = conditions
        let mayHaveTag = query.tag.flatMap(prefilter(forTag:))
        if mayHaveTag != nil { parts.require("row_passes(row)") }
        return try database.rowPredicate.with(mayHaveTag ?? { _ in true }) { () throws(StoreError) in try body(parts) }
    }

    func conditions(of query: ListQuery, now: String) -> QueryParts {
        var parts = QueryParts()
        parts.requireLive(now: now)
        if let author = query.author {
            parts.require(
                "(agent_id = ? OR (agent_id >= ? AND agent_id < ?))",
                with: ["", ":pid-", ":pid."].map { .text(author + $0) })
        }
        parts.requireNamespace(query.namespace.map(storedSpelling), orBelow: query.reachesSubtree)
        parts.requireFields(
            tier: query.tier, minPriority: query.minPriority, since: query.since, until: query.until, tag: query.tag,
            agentID: query.agentID)
        parts.requireVisible(from: visibilityScope)
        parts.requireMetadata(query.filter)
        if query.isUnreadOnly { parts.require("\(AccessCounts.countSQL) = 0") }
        if let inbox = query.onlyInbox {
            parts.require("(\(MessageRow.isNotMessageSQL) OR namespace = ?)", .text(inbox))
        }
        if let topic = query.topic {
            parts.require(
                "(title = ? OR (instr(metadata, '\"topic\"') AND json_extract(metadata, '$.topic') = ?))", .text(topic),
                .text(topic))
        }
        return parts
    }

    /// Splits the rows after the cursor into ranges that an index can seek: the rest of the cursor's priority, then all
    /// lower priorities.
    private static func seekRanges(of query: ListQuery) -> [QueryParts] {
        guard let after = query.after else { return [QueryParts()] }
        let priority = QueryParts.Argument.integer(Int64(after.priority))
        let later: [QueryParts.Argument] = [priority, .text(after.updatedAt), .text(after.updatedAt), .text(after.id)]
        let restOfPriority = "priority = ? AND updated_at <= ? AND (updated_at < ? OR id > ?)"
        var rest = QueryParts()
        var lower = QueryParts()
        // An offset may span both ranges, so combine them into one query.
        guard query.offset <= 0 else {
            rest.require("priority <= ? AND (priority < ? OR (\(restOfPriority)))", with: [priority, priority] + later)
            return [rest]
        }
        rest.require(restOfPriority, with: later)
        lower.require("priority < ?", priority)
        return [rest, lower]
    }

    /// Returns a predicate that rules out rows without the tag, using the recall index's Bloom filter. It passes any
    /// row for which the index may differ from this reader's snapshot.
    private func prefilter(forTag tag: String) -> ((Int64) -> Bool)? {
        guard let settled = snapshotRowCache else { return nil }
        let bits = RowDirectory.tagBits(tag)
        return { row in settled[row].map { $0.tagBits & bits == bits } ?? true }
    }
}
