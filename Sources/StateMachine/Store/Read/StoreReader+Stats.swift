/// Store statistics.
extension StoreReader {
    struct MemoryCounts {
        var namespaces: [StoreStats.NamespaceCount] = []
        /// By the raw value of the tier.
        var tiers = [Int](repeating: 0, count: Tier.allCases.count)
    }

    /// Counts the memories and links that this reader can see.
    /// - Parameter now: the current time as text.
    public func stats(now: String) throws(StoreError) -> StoreStats {
        let counts = if let known = directoryCounts() { known } else { try indexCounts() }
        let tiers = Tier.allCases.map { StoreStats.TierCount(tier: $0, count: counts.tiers[Int($0.rawValue)]) }
        // Hide the file size from a key restricted to some namespaces, because it reveals how much others store.
        let fileBytes = namespaces == nil ? try connection.generation.directory.files.size(database.path) : 0
        return StoreStats(
            byNamespace: counts.namespaces.largestFirst, byTier: tiers.largestFirst, databaseSizeBytes: fileBytes,
            expiringSoon: try expiring(from: now), linksCount: try linksCount(), total: counts.tiers.reduce(0, +))
    }

    /// Counts from memory, or returns nil unless the row directory has exactly the rows that this reader sees.
    func directoryCounts() -> MemoryCounts? {
        guard let directory = exactDirectory, !visibilityScope.hidesRows else { return nil }
        var counts = MemoryCounts()
        directory.eachRow { _, row in counts.tiers[Int(row.tier)] += 1 }
        for number in stride(from: 1, through: UInt32(directory.namespaces.count), by: 1) {
            let entry = directory.namespaces[number]
            if entry.rows > 0 { counts.namespaces.append(.init(namespace: entry.name, count: entry.rows)) }
        }
        return counts
    }

    /// Counts from a covering index, so the table's rows are not read.
    func indexCounts() throws(StoreError) -> MemoryCounts {
        var parts = QueryParts()
        parts.requireVisible(from: visibilityScope)
        let table = try restrictToFewRows(&parts) ?? "memories"
        // Grouping by the tier too would sort all rows.
        let sums = Tier.allCases.map { "sum(tier = \($0.rawValue))" }.joined(separator: ", ")
        let statement = try database.statement(
            "SELECT \(sums), namespace FROM \(table) \(parts.whereClause) GROUP BY namespace")
        defer { statement.reset() }
        try statement.bind(parts.arguments)
        var counts = MemoryCounts()
        while try statement.step() {
            let tiers = counts.tiers.indices.map { Int(statement.int64(Int32($0))) }
            counts.tiers = zip(counts.tiers, tiers).map(+)
            counts.namespaces.append(.init(namespace: statement.text(Int32(tiers.count)), count: tiers.reduce(0, +)))
        }
        return counts
    }

    private func linksCount() throws(StoreError) -> Int {
        var parts = QueryParts()
        parts.requireVisible(from: visibilityScope, ids: ["source_id", "target_id"])
        return try count("links", parts)
    }

    private func count(_ table: String, _ parts: QueryParts) throws(StoreError) -> Int {
        Int(try rows("SELECT count(*) FROM \(table) \(parts.whereClause)", parts.arguments).first ?? 0)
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
