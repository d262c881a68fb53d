/// Store statistics.
///
/// Memories are counted from a covering index, so the table's rows are not read.
extension StoreReader {
    /// Counts the memories and links that this reader can see.
    /// - Parameter now: the current time as text.
    public func stats(now: String) throws(StoreError) -> StoreStats {
        var namespaces: [StoreStats.NamespaceCount] = []
        var tierCounts: [Int] = Array(repeating: 0, count: Tier.allCases.count)
        var total = 0
        do {
            var parts = QueryParts()
            parts.requireVisible(from: visibilityScope)
            let table = try restrictToFewRows(&parts) ?? "memories"
            // Grouping by the tier too would sort all rows.
            let sums = Tier.allCases.dropLast().map { "sum(tier = \($0.rawValue))" }.joined(separator: ", ")
            let statement = try database.statement(
                "SELECT namespace, count(*), \(sums) FROM \(table) \(parts.whereClause) GROUP BY 1 ORDER BY 1")
            defer { statement.reset() }
            try statement.bind(parts.arguments)
            while try statement.step() {
                let count = Int(statement.int64(1))
                namespaces.append(StoreStats.NamespaceCount(namespace: statement.text(0), count: count))
                for tier in tierCounts.indices.dropLast() { tierCounts[tier] += Int(statement.int64(Int32(2 + tier))) }
                total += count
            }
            tierCounts[tierCounts.count - 1] = total - tierCounts.reduce(0, +)
        }
        let tiers = Tier.allCases.map { StoreStats.TierCount(tier: $0, count: tierCounts[Int($0.rawValue)]) }
        // Hide the file size from a key restricted to some namespaces, because it reveals how much others store.
        let fileBytes = self.namespaces == nil ? try connection.generation.directory.files.size(database.path) : 0
        return StoreStats(
            byNamespace: namespaces.largestFirst, byTier: tiers.largestFirst, databaseSizeBytes: fileBytes,
            expiringSoon: try expiring(from: now), linksCount: try linksCount(), total: total)
    }

    private func linksCount() throws(StoreError) -> Int {
        var parts = QueryParts()
        parts.requireVisible(from: visibilityScope, ids: ["source_id", "target_id"])
        return try count("links", parts)
    }

    private func count(_ table: String, _ parts: QueryParts) throws(StoreError) -> Int {
        let statement = try database.statement("SELECT count(*) FROM \(table) \(parts.whereClause)")
        return Int(try rows(statement, parts.arguments).first ?? 0)
    }

    private func expiring(from now: String) throws(StoreError) -> Int {
        guard let instant = Timestamp.parse(now) else {
            throw StoreError(doing: "count memories", message: "`now` is not a timestamp: \(now)")
        }
        let soon = Timestamp.text(nanoseconds: Timestamp.adding(seconds: 3_600, to: instant))
        var parts = QueryParts()
        parts.require("expires_at > ? AND expires_at <= ?", .text(now), .text(soon))
        parts.requireVisible(from: visibilityScope)
        return try count("memories", parts)
    }
}
