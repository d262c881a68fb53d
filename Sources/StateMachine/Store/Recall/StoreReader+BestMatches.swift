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
    ///   - conditions: SQL conditions on `memories`.
    ///   - wanted: supplies the limit and the in-memory prefilter, which must not be stricter than `conditions`.
    /// - Returns: the matches, best first, with ties ordered by id.
    func bestMatches(
        _ match: PhraseQuery, _ conditions: QueryParts, wanted: RecallQuery, by formula: Formula, now: String
    ) throws(StoreError) -> [ScoredMatch] {
        let limit = Int(Self.limit(wanted.limit))
        let now = basis?.now ?? now
        let metadataScore =
            formula == .search
            ? "\(Self.weights) + \(Self.recency)"
            : "\(Self.weights) + \(Self.tierBonus) + coalesce(\(Self.recency), 0.0)"
        var parts = QueryParts()
        parts.require("memories.row = ?", .integer(0))
        parts.append(conditions)
        let statement = try database.statement(
            "SELECT memories.id, ? + \(metadataScore) FROM memories NOT INDEXED \(parts.whereClause)")
        try statement.bind([.double(0), .double(try julianDay(now))] + parts.arguments)
        let rowInfo = cachedRowInfo(wanted, formula, now: now)
        let few = try scanOfFewRows(for: match, wanted: wanted)
        var knownScorer = basis?.counts.scorer(for: match) ?? few?.scorer
        var scoreMin = -Double.infinity
        var best: [ScoredMatch] = []
        guard limit > 0 else { return [] }
        func add(_ row: Int64, _ occurrences: [Int]) throws(StoreError) -> Bool {
            let info = rowInfo(row)
            guard info.mayPass else { return true }
            if knownScorer == nil { knownScorer = try scopedRank(for: match) }
            guard let rank = knownScorer?.rank(occurrences, length: try textLength(of: row, known: info.length)),
                rank + info.bonusMax >= scoreMin
            else { return true }
            defer { statement.reset() }
            try statement.bind(1, rank)
            try statement.bind(3, row)
            guard try statement.step() else { return true }
            let score = statement.isNull(1) ? -.infinity : statement.double(1)
            if score >= scoreMin {
                best.append(ScoredMatch(row: row, id: statement.text(0), textRank: rank, score: score))
            }
            guard best.count >= 2 * limit else { return true }
            Self.keep(limit, of: &best)
            scoreMin = best[limit - 1].score
            return true
        }
        // The newest rows come first. They have the best recency, so the pruning threshold rises fastest.
        if let few {
            for text in few.texts where match.join == .any || !text.occurrences.contains(0) {
                _ = try add(text.row, text.occurrences)
            }
        } else {
            try eachMatch(of: match, add)
        }
        Self.keep(limit, of: &best)
        return best
    }

    /// Reads the texts of the rows in reach, and collects the statistics that `scopedRank(for:)` would.
    /// - Returns: nil if it is cheaper to ask the full-text index.
    private func scanOfFewRows(
        for match: PhraseQuery, wanted: RecallQuery
    ) throws(StoreError) -> (texts: [ScannedTexts.Text], scorer: ScopedRank)? {
        // A restricted key's statistics come from all of its rows, so these must all be read.
        var reach = namespaces == nil ? wanted : RecallQuery(context: "")
        reach.namespaces = namespaces
        guard let rows = fewRows(inReachOf: reach) else { return nil }
        let terms = try match.groups.map { group throws(StoreError) in
            CountedTerm(forms: group, rows: try matchCount(of: group))
        }
        let own = try ownRows()
        guard let scanned = try scan(own.map { rows.filter($0.contains) } ?? rows, for: terms) else { return nil }
        let all = try textTotals()
        let scorer = ScopedRank(
            rowCount: own?.count ?? all.rows, averageLength: own?.averageLength ?? all.averageLength,
            matchCounts: own == nil ? terms.map(\.rows) : terms.indices.map { scanned.matches(ofTerm: $0).count })
        return (scanned.texts, scorer)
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
        let filter = RowFilter(lasting, now: "", directory: settled.directory)
        let bonuses = formula == .recall ? Self.tierBonuses : Self.tierBonuses.map { _ in 0 }
        return { row in
            guard let packed = settled[row] else { return ScopedRank.RowInfo() }
            let bonusMax = packed.scoreBound.scoreMax(nowSeconds: nowSeconds) + bonuses[Int(packed.tier)]
            return ScopedRank.RowInfo(
                mayPass: filter.passes(packed), length: packed.length,
                bonusMax: bonusMax + Self.roundingError)
        }
    }
}
