/// From candidates of the default ranking to their order.
///
/// The blend and the neighbours' share are computed from what is in memory. They ignore what changes with use (access
/// counts, expiry, tier), so that being recalled does not raise a memory's rank.
struct DefaultScoring {
    /// The text rank that counts in full; 0 without words.
    var fullRank: Double
    var view: RecallView
    var filter: RowFilter
    /// Without a vector: words alone.
    var query: RecallQuery
    /// What the cosine has of the blend; the rest is for the words.
    var meaningShare: Double
    /// nil: cosines count as they are.
    var shared: SharedMeaning?

    /// - Parameter isReply: whether a row answers a question that a row shortly before it ends with.
    func ranked(
        _ pool: [Int64: RecallCandidate], isReply: (Int64, _ to: Int64) throws(StoreError) -> Bool
    ) throws(StoreError) -> [RecallCandidate] {
        var pool = pool.mapValues { based($0) }
        guard query.ranking == .default else { return pool.values.sorted(by: Self.isBefore) }
        let leading = pool.values.map { ($0.score, $0.row) }.sorted(by: >).prefix(StoreReader.Bounds.neighboured)
        var given: [Int64: Double] = [:]
        for (score, row) in leading { share(row, score, &given) }
        // A reply such as *Portugal, and nowhere else* means nothing without its question.
        var replies: Set<Int64> = []
        for (_, turn) in leading.prefix(query.vector == nil ? 0 : StoreReader.Bounds.replied) {
            for row in beside(turn, isForward: true) where pool[row] == nil {
                if try isReply(row, turn) { replies.insert(row) }
            }
        }
        for (row, share) in given {
            var candidate = pool[row] ?? based(RecallCandidate(row: row, score: 0))
            // Any other neighbour that has nothing to do with the question is no answer to it.
            guard
                pool[row] != nil || replies.contains(row) || candidate.parts.cosine ?? 0 > StoreReader.Weights.cosineMin
            else { continue }
            // What has the words itself needs none from beside it: near duplicates often stand side by side.
            candidate.parts.neighbours = max(0, share - candidate.parts.words)
            candidate.score += candidate.parts.neighbours
            pool[row] = candidate
        }
        return pool.values.sorted(by: Self.isBefore)
    }

    /// The newer of two equals comes first, as among the rows that a common word leaves.
    static func isBefore(_ left: RecallCandidate, _ right: RecallCandidate) -> Bool {
        left.score == right.score ? left.row > right.row : left.score > right.score
    }

    /// Words and meaning.
    private func based(_ candidate: RecallCandidate) -> RecallCandidate {
        var candidate = candidate
        if query.wantsSequence { candidate.previous = view.directory.packed(candidate.row)?.previous }
        let match = fullRank > 0 ? min(1, max(0, candidate.parts.textRank ?? 0) / fullRank) : 0
        // Half of the words says less than half of what all of them say: any row about the same person has a few.
        let words = match * match
        guard let vector = query.vector else {
            candidate.parts.words = words
            candidate.score = words
            return candidate
        }
        if candidate.parts.cosine == nil {
            candidate.parts.cosine = view.cosine(candidate.row, vector).map(Double.init)
        }
        let share = query.ranking == .vector ? 1 : meaningShare
        let cosine = candidate.parts.cosine ?? 0
        let correction = shared?.correction(of: candidate.row, cosine: cosine, question: vector, view) ?? 0
        candidate.parts.meaning = share * min(1, max(0, cosine + correction))
        candidate.parts.words = (1 - share) * words
        candidate.score = candidate.parts.meaning + candidate.parts.words
        return candidate
    }

    /// To those who stand beside it, in both directions.
    private func share(_ row: Int64, _ score: Double, _ given: inout [Int64: Double]) {
        for isForward in [true, false] {
            var share = score * (isForward ? StoreReader.Weights.following : StoreReader.Weights.preceding)
            for row in beside(row, isForward: isForward) {
                if view.directory.packed(row).map(filter.passes) == true { given[row] = max(given[row] ?? 0, share) }
                share *= StoreReader.Weights.distant
            }
        }
    }

    /// The neighbours on one side, the nearest first.
    private func beside(_ row: Int64, isForward: Bool) -> some Sequence<Int64> {
        let directory = view.directory
        let rows = sequence(first: row) { row in directory.packed(row).map { isForward ? $0.next : $0.previous } }
        return rows.dropFirst().prefix(StoreReader.Bounds.neighbourDistance).lazy.filter { $0 != 0 }
    }
}
