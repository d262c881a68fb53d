/// Scores and orders the candidates of the default ranking.
///
/// The blend of lexical and semantic scores and the neighbour bonus are computed from in-memory data. A row's
/// neighbours are the rows stored just before and after it in its namespace. Scores ignore values that change with use
/// (access count, expiry, tier), so that recalling a memory does not raise its rank.
struct DefaultScoring {
    var blend: ScoreBlend
    var view: RecallView
    var filter: RowFilter
    /// If the query has no vector, only lexical scores are used.
    var query: RecallQuery
    /// The correction applied to cosine similarities, or nil to use them unchanged.
    var centroidCorrection: CentroidCorrection?

    /// Returns the candidates and their qualifying neighbours, scored and sorted best first.
    /// - Parameter isReply: whether a row replies to a question at the end of a row shortly before it.
    func ranked(
        _ pool: [Int64: RecallCandidate], isReply: (Int64, _ to: Int64) throws(StoreError) -> Bool
    ) throws(StoreError) -> [RecallCandidate] {
        var pool = pool.mapValues { withBaseScore($0) }
        guard query.ranking == .default else { return pool.values.sorted(by: Self.isBefore) }
        let leading = pool.values.map { ($0.score, $0.row) }.sorted(by: >).prefix(StoreReader.Bounds.neighboured)
        var given: [Int64: Double] = [:]
        for (score, row) in leading { propagateScore(row, score, &given) }
        // Include replies to the best candidates. A reply such as *Portugal, and nowhere else* does not match the query
        // on its own.
        var replies: Set<Int64> = []
        for (_, turn) in leading.prefix(query.vector == nil ? 0 : StoreReader.Bounds.replied) {
            for row in neighbours(turn, isForward: true) where pool[row] == nil {
                if try isReply(row, turn) { replies.insert(row) }
            }
        }
        for (row, share) in given {
            var candidate = pool[row] ?? withBaseScore(RecallCandidate(row: row, score: 0))
            // Skip any other neighbour that is unrelated to the query.
            guard
                pool[row] != nil || replies.contains(row) || candidate.parts.cosine ?? 0 > StoreReader.Weights.cosineMin
            else { continue }
            // Subtract the row's own lexical score from the bonus, because near-duplicates are often adjacent and would
            // boost each other.
            candidate.parts.neighbours = max(0, share - candidate.parts.words)
            candidate.score += candidate.parts.neighbours
            pool[row] = candidate
        }
        return pool.values.sorted(by: Self.isBefore)
    }

    /// Orders by descending score. Ties go to the newer row, as they do when the matches of a common term are
    /// truncated.
    static func isBefore(_ left: RecallCandidate, _ right: RecallCandidate) -> Bool {
        left.score == right.score ? left.row > right.row : left.score > right.score
    }

    /// Computes a candidate's base score from its lexical and semantic parts.
    private func withBaseScore(_ candidate: RecallCandidate) -> RecallCandidate {
        var candidate = candidate
        if query.wantsSequence { candidate.previous = view.directory.packed(candidate.row)?.previous }
        candidate.parts.words = blend.words(rank: candidate.parts.textRank)
        if let vector = query.vector {
            if candidate.parts.cosine == nil {
                candidate.parts.cosine = view.cosine(candidate.row, vector).map(Double.init)
            }
            let cosine = candidate.parts.cosine ?? 0
            let correction = centroidCorrection?.correction(of: candidate.row, cosine: cosine, query: vector, view) ?? 0
            candidate.parts.meaning = blend.meaning(cosine: cosine + correction)
        }
        candidate.score = candidate.parts.meaning + candidate.parts.words
        return candidate
    }

    /// Passes a fraction of a row's score to its neighbours in both directions.
    private func propagateScore(_ row: Int64, _ score: Double, _ given: inout [Int64: Double]) {
        for isForward in [true, false] {
            var share = score * (isForward ? StoreReader.Weights.following : StoreReader.Weights.preceding)
            for row in neighbours(row, isForward: isForward) {
                if view.directory.packed(row).map(filter.passes) == true { given[row] = max(given[row] ?? 0, share) }
                share *= StoreReader.Weights.distant
            }
        }
    }

    /// Returns a row's neighbours in one direction, nearest first.
    private func neighbours(_ row: Int64, isForward: Bool) -> some Sequence<Int64> {
        let directory = view.directory
        let rows = sequence(first: row) { row in directory.packed(row).map { isForward ? $0.next : $0.previous } }
        return rows.dropFirst().prefix(StoreReader.Bounds.neighbourDistance).lazy.filter { $0 != 0 }
    }
}
