/// Scores and orders the candidates of the default ranking.
///
/// The blend of lexical and semantic scores and the neighbour bonus are computed from in-memory data. A row's
/// neighbours are the rows stored just before and after it in its namespace. Scores ignore values that change with use
/// (access count, expiry, tier), so that recalling a memory does not raise its rank.
struct DefaultScoring {
    private typealias Bounds = StoreReader.Bounds
    private typealias Weights = StoreReader.Weights

    /// The least difference between two scores that rounding keeps.
    private static let leadOfFirst = 0.001

    private let blend: ScoreBlend
    private let view: RecallView
    private let filter: RowFilter
    private let query: RecallQuery
    /// If the query has no vector, only lexical scores are used.
    private let vector: RecallView.Probe?
    private let centroid: CentroidCorrection?
    private let centroidDirection: RecallView.Probe?

    private var candidates: [RecallCandidate] = []
    /// The position of each row in `candidates`.
    private var positions = [IntegerKey: Int](minimumCapacity: Bounds.pool)

    /// - Parameter centroid: the correction applied to cosine similarities, or nil to use them unchanged.
    init(
        _ query: RecallQuery, _ view: RecallView, _ filter: RowFilter, blend: ScoreBlend, centroid: CentroidCorrection?
    ) {
        self.query = query
        self.view = view
        self.filter = filter
        self.blend = blend
        self.centroid = centroid
        vector = query.vector.map { view.probe($0) }
        centroidDirection = centroid.map { view.probe($0.direction) }
        candidates.reserveCapacity(Bounds.pool)
    }

    /// Adds a row with its base score, unless it is a candidate already.
    /// - Parameter cosine: nil if it is not known yet.
    /// - Returns: the row's position among the candidates.
    @discardableResult
    mutating func add(_ row: Int64, match: WordRank.Match? = nil, cosine: Float? = nil) -> Int {
        if let known = positions[IntegerKey(row)] { return known }
        var candidate = RecallCandidate(row: row, score: 0)
        if query.wantsSequence { candidate.previous = view.directory.packed(row)?.previous }
        candidate.parts.textRank = match?.rank
        if let vector {
            let nearest = cosine == nil || centroid != nil ? view.nearestPassage(of: row, to: vector) : nil
            candidate.parts.cosine = (cosine ?? nearest?.cosine).map { Double($0) }
            var corrected = candidate.parts.cosine ?? 0
            if let nearest, let centroid, let centroidDirection,
                let similarity = view.cosine(row, passage: nearest.passage, centroidDirection)
            {
                corrected += centroid.correction(cosine: corrected, similarityToDirection: similarity)
            }
            candidate.parts.meaning = blend.meaning(cosine: corrected)
        }
        candidate.parts.words = blend.words(match, meaning: candidate.parts.meaning)
        candidate.score = candidate.parts.meaning + candidate.parts.words
        positions[IntegerKey(row)] = candidates.count
        candidates.append(candidate)
        return candidates.count - 1
    }

    /// Returns the candidates and their qualifying neighbours, scored and sorted best first. Call it once.
    /// - Parameter isReply: whether a row replies to a question at the end of a row shortly before it.
    mutating func ranked(
        isReply: (Int64, _ to: Int64) throws(StoreError) -> Bool
    ) throws(StoreError) -> [RecallCandidate] {
        var order = candidates.indices.map { SortKey(candidates[$0], at: $0) }
        order.sort()
        // Outside a conversation, a row's neighbours must not lift it into first place.
        let scoreMax = blend.usesCoverage ? (order.first?.score ?? 0) - Self.leadOfFirst : .infinity
        let neighboured = blend.usesCoverage ? Bounds.neighbouredWithCoverage : Bounds.neighboured
        let leading = Array(order.prefix(query.hasBonuses ? neighboured : 0))
        var isIncluded = [Bool](repeating: true, count: candidates.count)
        isIncluded += repeatElement(false, count: 2 * Bounds.neighbourDistance * leading.count)
        for (place, match) in leading.enumerated() {
            for isForward in [true, false] {
                var share = match.score * (isForward ? Weights.following : Weights.preceding)
                var packed = view.directory.packed(match.row)
                for _ in 0..<Bounds.neighbourDistance {
                    guard let row = isForward ? packed?.next : packed?.previous, row != 0 else { break }
                    defer { share *= Weights.distant }
                    packed = view.directory.packed(row)
                    guard let packed, filter.passes(packed) else { continue }
                    let position = add(row)
                    give(share, to: position, scoreMax: scoreMax)
                    guard !isIncluded[position] else { continue }
                    // A neighbour must be related to the query, or reply to one of the best candidates. A reply such as
                    // *Portugal, and nowhere else* does not match the query on its own.
                    if candidates[position].parts.cosine ?? 0 <= Weights.cosineMin {
                        guard isForward, place < Bounds.replied, vector != nil, try isReply(row, match.row) else {
                            continue
                        }
                    }
                    isIncluded[position] = true
                    order.append(SortKey(candidates[position], at: position))
                }
            }
        }
        for index in order.indices { order[index].score = candidates[order[index].position].score }
        order.sort()
        return order.map { candidates[$0.position] }
    }

    /// Gives a candidate a share of a neighbour's score, unless it has a larger one.
    private mutating func give(_ share: Double, to position: Int, scoreMax: Double) {
        let parts = candidates[position].parts
        // Subtract the row's own lexical score from the bonus, because near-duplicates are often adjacent and would
        // boost each other.
        let bonus = max(parts.neighbours, min(share - parts.words, scoreMax - parts.meaning - parts.words))
        candidates[position].parts.neighbours = bonus
        candidates[position].score = parts.meaning + parts.words + bonus
    }

    static func isBefore(_ left: RecallCandidate, _ right: RecallCandidate) -> Bool {
        SortKey(left, at: 0) < SortKey(right, at: 0)
    }

    /// Orders by descending score. Ties go to the newer row, as they do when the matches of a common term are
    /// truncated. A key is much cheaper to move than its candidate.
    private struct SortKey: Comparable {
        var score: Double
        let row: Int64
        let position: Int

        init(_ candidate: RecallCandidate, at position: Int) {
            score = candidate.score
            row = candidate.row
            self.position = position
        }

        static func < (left: SortKey, right: SortKey) -> Bool {
            left.score == right.score ? left.row > right.row : left.score > right.score
        }
    }
}
