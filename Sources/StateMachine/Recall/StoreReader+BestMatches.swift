// The best matches of a text query by the formulas of v0.6.3, for search and for `ranking=compat`.
//
// The answer is that of scoring every match and sorting them. But reading a row costs many times as much as passing it
// in the text index. So a row is read only if what is in memory of it may beat the worst of the best so far.

struct ScoredMatch {
    var row: Int64
    var id: String
    var textRank: Double
    /// Minus infinity for a row without a score, which comes last.
    var score: Double
}

extension StoreReader {
    enum Formula {
        case search
        /// It adds a bonus for the tier. v0.6.3 fails the whole query on a row without recency; here the row only loses it.
        case recall
    }

    private static let tierBonuses = [0.0, 1.0, 3.0]
    /// The bound and the score add the same numbers in different orders.
    private static let roundingError = 1e-9

    /// - Parameters:
    ///   - match: in FTS5's language.
    ///   - conditions: on `memories`.
    ///   - wanted: its limit counts. Its filters are tried in memory first, so none may be stricter than `conditions`.
    /// - Returns: best first, and equals by id.
    func bestMatches(
        _ match: String, _ conditions: QueryParts, wanted: RecallQuery, by formula: Formula, now: String
    ) throws(StoreError) -> [ScoredMatch] {
        let limit = Int(Self.limit(wanted.limit))
        let standing =
            formula == .search
            ? "\(Self.weights) + \(Self.recency)"
            : "\(Self.weights) + \(Self.tierBonus) + coalesce(\(Self.recency), 0.0)"
        var parts = QueryParts()
        parts.require("memories_fts MATCH ? AND may_lead(memories_fts)", .text(match))
        parts.append(conditions)
        // The newest rows have the best recency, so with them first the bar rises soonest.
        let statement = try database.statement(
            """
            SELECT memories.row, memories.id, own_rank(memories_fts), own_rank(memories_fts) + \(standing)
            FROM memories_fts CROSS JOIN memories ON memories.row = memories_fts.rowid \(parts.whereClause)
            ORDER BY memories_fts.rowid DESC
            """)
        defer { statement.reset() }
        try statement.bind([.double(try julianDay(now))] + parts.arguments)
        let rank = database.ownRank
        rank.begin(among: try ownRows(), known: knownFacts(wanted, formula, now: now))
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

    private func knownFacts(_ wanted: RecallQuery, _ formula: Formula, now: String) -> (Int64) -> OwnRank.Facts {
        guard let settled = settledRows, let nowSeconds = Timestamp.instant(now)?.seconds else {
            return { _ in OwnRank.Facts() }
        }
        // A touch may have changed tier and expiry since the snapshot, so SQL alone judges these.
        var lasting = wanted
        lasting.tier = nil
        // Making the filter may take a look at every namespace, which pays only for more matches than there are of those.
        var filter = RowFilter?.none
        var unfilteredCount = settled.directory.namespaces.count
        let bonuses = formula == .recall ? Self.tierBonuses : Self.tierBonuses.map { _ in 0 }
        return { row in
            guard let packed = settled[row] else { return OwnRank.Facts() }
            unfilteredCount -= 1
            if filter == nil, unfilteredCount < 0 { filter = RowFilter(lasting, now: "", directory: settled.directory) }
            let standing = packed.standing.scoreMax(nowSeconds: nowSeconds) + bonuses[Int(packed.tier)]
            return OwnRank.Facts(
                mayPass: filter?.passes(packed) ?? true, length: packed.length,
                standingMax: standing + Self.roundingError)
        }
    }
}
