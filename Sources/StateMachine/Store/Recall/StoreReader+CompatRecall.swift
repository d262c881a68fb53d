import Glibc

/// Recall as ai-memory v0.6.3 ranks it (`ranking=compat`).
///
/// The keyword and hybrid formulas, described in docs/internals/ranking.md, must stay those of v0.6.3. Improvements
/// belong in `ranking=default`.
extension StoreReader {
    private enum Compat {
        /// A vector hit that matched no term is included only if its cosine similarity exceeds this.
        static let cosineMin = 0.2
        /// The half-life of a score in days, indexed by tier.
        static let halfLifeDays = [7.0, 30.0, 365.0]

        /// The weight of the cosine similarity, which decreases with the length of the content.
        static func cosineShare(contentBytes: Int) -> Double {
            if contentBytes <= 500 { return 0.5 }
            if contentBytes >= 5_000 { return 0.15 }
            return 0.5 - 0.35 * Double(contentBytes - 500) / 4_500
        }
    }

    /// The fields of a row that the hybrid formula uses.
    private struct BlendInputs {
        var contentBytes: Int
        var tier: Int
        /// nil if `created_at` is not a timestamp.
        var ageDays: Double?
    }

    func compatHits(_ query: RecallQuery, _ view: RecallView, now: String) throws(StoreError) -> [RecallHit] {
        let found = try verified(compatCandidates(query, view, now: now), query, now: now)
        // The in-memory filter is approximate, so `verified` may drop candidates. The search fetches spare ones, and is
        // repeated with the slow, exact filter only if many were dropped and too few hits remain.
        guard found.hits.count < query.limit, found.refused > query.limit else { return found.hits }
        let exact = try exactView(view, for: query, now: now)
        return try verified(compatCandidates(query, exact, now: now), query, now: now).hits
    }

    func compatCandidates(
        _ query: RecallQuery, _ view: RecallView, now: String
    ) throws(StoreError) -> [RecallCandidate] {
        guard let vector = query.vector else {
            return try compatKeyword(query, limit: query.limit, now: now)
        }
        var pool = try compatKeyword(query, limit: query.compatPool.byWords, now: now)
        if let least = basis?.compat.scoreMin { pool.removeAll { $0.score < least } }
        let best = pool.reduce(max(1, basis?.compat.bestScore ?? 1)) { max($0, $1.score) }
        let words = Set(pool.map(\.row))
        let wanted = query.compatPool.byMeaning
        for offset in pool.indices {
            pool[offset].parts.cosine = view.cosine(pool[offset].row, vector).map(Double.init)
        }
        let filter = RowFilter(query, now: now, directory: view.directory)
        for hit in try view.nearest(vector, count: wanted, filter) {
            let cosine = Double(hit.cosine)
            guard !words.contains(hit.row), cosine > Compat.cosineMin else { continue }
            if let least = basis?.compat.cosineMin, hit.cosine < least { continue }
            var candidate = RecallCandidate(row: hit.row, score: 0)
            candidate.parts.cosine = cosine
            pool.append(candidate)
        }
        var blended: [RecallCandidate] = []
        for var candidate in pool {
            guard let inputs = try blendInputs(candidate.row, now: now) else { continue }
            let share = Compat.cosineShare(contentBytes: inputs.contentBytes)
            let blend = share * (candidate.parts.cosine ?? 0) + (1 - share) * candidate.score / best
            let halfLife = Compat.halfLifeDays[min(max(0, inputs.tier), 2)]
            let age = inputs.ageDays ?? 0
            let decay = age <= 0 ? 1 : exp(-log(2) * age / halfLife)
            candidate.parts.meaning = decay * share * (candidate.parts.cosine ?? 0)
            candidate.parts.words *= decay * (1 - share) / best
            candidate.parts.standing *= decay * (1 - share) / best
            candidate.score = blend * decay
            blended.append(candidate)
        }
        return blended.sorted { $0.score == $1.score ? $0.row < $1.row : $0.score > $1.score }
    }

    func compatKeyword(
        _ query: RecallQuery, limit: Int, now: String
    ) throws(StoreError) -> [RecallCandidate] {
        var wanted = query
        wanted.limit = limit
        let match = fullTextQuery(query.context, join: .any, isLoose: true)
        return try bestMatches(match, conditions(of: query, now: now), wanted: wanted, by: .recall, now: now).map {
            match in
            var candidate = RecallCandidate(row: match.row, score: match.score)
            candidate.parts.textRank = match.textRank
            candidate.parts.words = match.textRank
            candidate.parts.standing = match.score - match.textRank
            return candidate
        }
    }

    /// - Returns: nil if the row does not exist.
    private func blendInputs(_ row: Int64, now: String) throws(StoreError) -> BlendInputs? {
        let statement = try database.statement(
            """
            SELECT length(CAST(content AS BLOB)), tier,
                (CAST(strftime('%s', ?2) AS INTEGER) - CAST(strftime('%s', created_at) AS INTEGER)) / 86400.0
            FROM memories WHERE row = ?1
            """)
        defer { statement.reset() }
        try statement.bind(1, row)
        try statement.bind(2, now)
        guard try statement.step() else { return nil }
        return BlendInputs(
            contentBytes: Int(statement.int64(0)), tier: Int(statement.int64(1)),
            ageDays: statement.isNull(2) ? nil : statement.double(2))
    }
}

extension RecallQuery {
    /// The number of candidates of each kind in a hybrid recall with `ranking=compat`.
    var compatPool: (byWords: Int, byMeaning: Int) { (max(3 * limit, 30), max(5 * limit, 50)) }
}
