// Lists of memories by last change or by expiry, and the number of memories in a list.

/// The order of a list of memories. Ties are broken by id.
public enum ListOrder: String, CaseIterable, Sendable, Codable {
    /// Highest priority first, then most recently updated.
    case priority
    /// Most recently updated first.
    case updated
    /// Soonest to expire first. Memories that never expire are left out.
    case expiry
}

/// A row's position in a list that is sorted by a time, used as a pagination cursor.
public struct TimePosition: Hashable, Sendable, Codable {
    public var time: String
    public var id: String
    public init(time: String, id: String) {
        self.time = time
        self.id = id
    }
}

extension StoreReader {
    /// Counts the memories of a list on all its pages, and stops at `limit`.
    public func count(_ query: ListQuery, now: String, limit: Int) throws(StoreError) -> Int {
        var parts = conditions(of: query, now: now)
        if query.order == .expiry { parts.require("expires_at > ?", .text(now)) }
        let table = try restrictToFewRows(&parts, of: query, wanted: limit) ?? "memories"
        return try withPrefilter(for: query, parts) { (parts) throws(StoreError) in
            let sql = "SELECT count(*) FROM (SELECT 1 FROM \(table) \(parts.whereClause) LIMIT ?)"
            return Int(try rows(sql, parts.arguments + [.integer(Int64(limit))]).first ?? 0)
        }
    }

    /// Counts a list that selects only by namespace, from the sizes of its namespaces.
    /// - Returns: nil for any other list, and for a short one, whose rows cost less to count than all expired rows.
    public func countOfNamespaces(_ query: ListQuery, now: String) throws(StoreError) -> Int? {
        guard query.selectsOnlyNamespaces, viewingNamespace == nil, hidingFleet == nil, plansForFewRows,
            let directory = exactDirectory
        else { return nil }
        let filter = RowFilter(query, readable: namespaces, directory: directory)
        let stored = filter.namespaceRows(directory) ?? directory.count
        guard stored >= Reach.scanMin else { return nil }
        var expired = QueryParts()
        expired.require("expires_at <= ?", .text(now))
        expired.requireNamespace(query.namespace.map(storedSpelling), orBelow: query.reachesSubtree)
        expired.requireVisible(from: visibilityScope)
        let sql = "SELECT count(*) FROM memories INDEXED BY memories_expiry \(expired.whereClause)"
        return try stored - Int(rows(sql, expired.arguments).first ?? 0)
    }

    func rowsByExpiry(_ query: ListQuery, now: String) throws(StoreError) -> [Int64] {
        var parts = conditions(of: query, now: now)
        let table = try restrictToFewRows(&parts, of: query) ?? "memories INDEXED BY memories_expiry"
        parts.require("expires_at >= ?", .text(query.afterTime?.time ?? now))
        if let after = query.afterTime {
            parts.require("(expires_at > ? OR id > ?)", .text(after.time), .text(after.id))
        }
        return try page(of: query, from: table, parts, merging: [QueryParts()], by: "expires_at")
    }

    /// The list indexes are sorted by time within each priority. Merging one range per priority therefore reads little
    /// more than a page, and spares every write a further index.
    func rowsByUpdate(_ query: ListQuery, now: String) throws(StoreError) -> [Int64] {
        var parts = conditions(of: query, now: now)
        if let after = query.afterTime {
            parts.require(
                "updated_at <= ? AND (updated_at < ? OR id > ?)", .text(after.time), .text(after.time), .text(after.id))
        }
        if let table = try restrictToFewRows(&parts, of: query) {
            return try page(of: query, from: table, parts, merging: [QueryParts()], by: "updated_at", "DESC")
        }
        let ranges = try priorities().map { priority in
            var range = QueryParts()
            range.require("priority = ?", .integer(priority))
            return range
        }
        let index = query.namespace == nil || query.reachesSubtree ? "memories_order" : "memories_namespace_order"
        return try page(
            of: query, from: "memories INDEXED BY \(index)", parts, merging: ranges, by: "updated_at", "DESC")
    }

    /// SQLite runs a sorted `UNION ALL` as a merge, and stops reading its parts at the limit.
    private func page(
        of query: ListQuery, from table: String, _ parts: QueryParts, merging ranges: [QueryParts], by column: String,
        _ direction: String = "ASC"
    ) throws(StoreError) -> [Int64] {
        guard !ranges.isEmpty else { return [] }
        return try withPrefilter(for: query, parts) { (parts) throws(StoreError) in
            var selects = [String]()
            var arguments = [QueryParts.Argument]()
            for var range in ranges {
                range.append(parts)
                selects.append("SELECT row, \(column), id FROM \(table) \(range.whereClause)")
                arguments += range.arguments
            }
            let sql = "\(selects.joined(separator: " UNION ALL ")) ORDER BY 2 \(direction), 3 LIMIT ? OFFSET ?"
            arguments += [.integer(Self.limit(query.limit)), .integer(Int64(max(0, query.offset)))]
            return try rows(sql, arguments)
        }
    }

    /// Returns the priorities that memories have, with one index lookup for each.
    private func priorities() throws(StoreError) -> [Int64] {
        let sql = "SELECT priority FROM memories WHERE priority < ? ORDER BY 1 DESC LIMIT 1"
        var found = [Int64]()
        while let next = try rows(sql, [.integer(found.last ?? .max)]).first { found.append(next) }
        return found
    }

    /// Restricts a list to the rows of its namespace and those below, or else of its key or labels, if they are few.
    private func restrictToFewRows(
        _ parts: inout QueryParts, of query: ListQuery, wanted: Int? = nil
    ) throws(StoreError) -> String? {
        let subtree = query.namespace.flatMap { NamespaceSet(subtree: storedSpelling($0) + "/**") }
        if let table = try restricted(to: subtree).restrictToFewRows(&parts) { return table }
        if let table = try restrictToFewRows(&parts) { return table }
        return try restrictToMatchingRows(&parts, of: query, wanted: wanted)
    }
}

extension ListQuery {
    fileprivate var selectsOnlyNamespaces: Bool {
        var plain = ListQuery(namespace: namespace, limit: limit, offset: offset, after: after)
        plain.reachesSubtree = reachesSubtree
        plain.afterTime = afterTime
        plain.order = order
        return self == plain && order != .expiry
    }
}
