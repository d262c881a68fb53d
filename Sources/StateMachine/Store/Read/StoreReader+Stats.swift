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
            let statement = try database.statement(
                "SELECT namespace, tier, count(*) FROM \(table) \(parts.whereClause) GROUP BY 1, 2 ORDER BY 1")
            defer { statement.reset() }
            try statement.bind(parts.arguments)
            while try statement.step() {
                let namespace = statement.text(0)
                let count = Int(statement.int64(2))
                if let last = namespaces.indices.last, namespaces[last].namespace.hasSameBytes(as: namespace) {
                    namespaces[last].count += count
                } else {
                    namespaces.append(StoreStats.NamespaceCount(namespace: namespace, count: count))
                }
                let tier = Int(statement.int64(1))
                if tierCounts.indices.contains(tier) { tierCounts[tier] += count }
                total += count
            }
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
