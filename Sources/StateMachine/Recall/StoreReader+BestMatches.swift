// Top-k full-text search with the ranking formulas of ai-memory v0.6.3, for search and for `ranking=compat`.
//
// The result equals that of scoring and sorting every match. However, reading a row costs many times as much as
// skipping it in the full-text index, so a row is read only if its in-memory score bound can beat the current k-th best
// score.

struct ScoredMatch {
    var row: Int64
    var id: String
    var textRank: Double
    /// Negative infinity for a row whose score is NULL, so that it sorts last.
    var score: Double
}

extension StoreReader {
    enum Formula {
        case search
        /// Adds a tier bonus. v0.6.3 fails the whole query if a row's recency is NULL; here that row just gets no
        /// recency.
        case recall
    }

    private static let tierBonuses = [0.0, 1.0, 3.0]
    /// Tolerance for floating-point error, because the bound and the score add the same numbers in different orders.
    private static let roundingError = 1e-9

    /// Returns the highest-scoring matches of a full-text query.
    /// - Parameters:
    ///   - match: an FTS5 query.
    ///   - conditions: SQL conditions on `memories`.
    ///   - wanted: supplies the limit and the in-memory prefilter, which must not be stricter than `conditions`.
    /// - Returns: the matches, best first, with ties ordered by id.
    func bestMatches(
        _ match: String, _ conditions: QueryParts, wanted: RecallQuery, by formula: Formula, now: String
    ) throws(StoreError) -> [ScoredMatch] {
        let limit = Int(Self.limit(wanted.limit))
        let metadataScore =
            formula == .search
            ? "\(Self.weights) + \(Self.recency)"
            : "\(Self.weights) + \(Self.tierBonus) + coalesce(\(Self.recency), 0.0)"
        var parts = QueryParts()
        parts.require("memories_fts MATCH ? AND may_lead(memories_fts)", .text(match))
        parts.append(conditions)
        // Scan the newest rows first. They have the best recency, so the pruning threshold rises fastest.
        let statement = try database.statement(
            """
            SELECT memories.row, memories.id, own_rank(memories_fts), own_rank(memories_fts) + \(metadataScore)
            FROM memories_fts CROSS JOIN memories ON memories.row = memories_fts.rowid \(parts.whereClause)
            ORDER BY memories_fts.rowid DESC
            """)
        defer { statement.reset() }
        try statement.bind([.double(try julianDay(now))] + parts.arguments)
        let rank = database.scopedRank
        rank.begin(among: try ownRows(), known: cachedRowInfo(wanted, formula, now: now))
        defer { rank.end() }
        var best: [ScoredMatch] = []
        while limit > 0, try statement.step() {
            let score = statement.isNull(3) ? -.infinity : statement.double(3)
            guard score >= rank.scoreMin else { continue }
            best.append(
                ScoredMatch(row: statement.int64(0), id: statement.text(1), textRank: statement.double(2), score: score)
            )
            guard best.count >= 2 * limit else { continue }
            Self.keep(limit, of: &best)
            rank.scoreMin = best[limit - 1].score
        }
        Self.keep(limit, of: &best)
        return best
    }

    private static func keep(_ count: Int, of matches: inout [ScoredMatch]) {
        matches.sort { $0.score == $1.score ? $0.id.utf8.lexicographicallyPrecedes($1.id.utf8) : $0.score > $1.score }
        matches.removeLast(max(0, matches.count - count))
    }

    private func cachedRowInfo(_ wanted: RecallQuery, _ formula: Formula, now: String) -> (Int64) -> ScopedRank.RowInfo
    {
        guard let settled = snapshotRowCache, let nowSeconds = Timestamp.instant(now)?.seconds else {
            return { _ in ScopedRank.RowInfo() }
        }
        // A concurrent recall may have changed a row's tier and expiry since the snapshot, so only SQL checks those.
        var lasting = wanted
        lasting.tier = nil
        // Building the filter may scan every namespace, so it is deferred until there are more matches than namespaces.
        var filter = RowFilter?.none
        var unfilteredCount = settled.directory.namespaces.count
        let bonuses = formula == .recall ? Self.tierBonuses : Self.tierBonuses.map { _ in 0 }
        return { row in
            guard let packed = settled[row] else { return ScopedRank.RowInfo() }
            unfilteredCount -= 1
            if filter == nil, unfilteredCount < 0 { filter = RowFilter(lasting, now: "", directory: settled.directory) }
            let bonusMax = packed.scoreBound.scoreMax(nowSeconds: nowSeconds) + bonuses[Int(packed.tier)]
            return ScopedRank.RowInfo(
                mayPass: filter?.passes(packed) ?? true, length: packed.length,
                bonusMax: bonusMax + Self.roundingError)
        }
    }
}
