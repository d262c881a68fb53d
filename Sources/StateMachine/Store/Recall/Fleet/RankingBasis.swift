// Ranking across the shards of a fleet. docs/internals/ranking.md describes the two rounds.
//
// The cost is a second round trip and a second search for candidates. Scoring on one node would need rows that are not
// candidates, such as neighbours and corrections. The rounds may read different snapshots, because the basis only
// affects scores.

/// What a score depends on besides its own row, taken over all shards. Stores that rank by the same basis give scores
/// that can be compared.
public struct RankingBasis: Codable, Sendable {
    /// The bounds of the candidates of a hybrid recall with `ranking=compat`. Nil if there are no more candidates than
    /// it takes.
    struct Compat: Codable {
        var bestScore: Double?
        var scoreMin: Double?
        var cosineMin: Float?
    }

    /// The amount by which a score of the survey may differ from the same row's in the ranking, through the passing of
    /// time and the order of additions.
    private static let scoreTolerance = 1e-4

    var counts = WordCounts()
    /// The time from which the age of a row is measured, because the shards' clocks differ.
    var now: String
    var isHybrid: Bool
    var downweighted: Set<String>
    var bestRank = 0.0
    var eventDays: ClosedRange<Int>?
    var centroid: CentroidCorrection?
    var isNearestTurn: Bool?
    var compat = Compat()

    /// Combines the surveys of a search, or of a read of records.
    public init(_ surveys: [RankingSurvey], now: String) {
        self.now = now
        isHybrid = surveys.contains(where: \.isHybrid)
        downweighted = Set(surveys.flatMap(\.downweighted))
        for survey in surveys { counts.add(survey.counts) }
        bestRank = scores(of: surveys.map(\.best), downweighted: downweighted).bestRank
    }

    /// Combines the surveys of a recall.
    public init(_ surveys: [RankingSurvey], for query: RecallQuery, now: String) {
        self.init(surveys, now: now)
        guard query.ranking != .compat else {
            compat = compatBounds(surveys, for: query)
            return
        }
        let events = surveys.compactMap(\.event)
        let days = events.flatMap(\.matches).map(\.day)
        eventDays = StoreReader.days(ofEvent: scores(of: events)) { days[Int($0)] }
        let nearest = surveys.flatMap(\.nearest).sorted { $0.cosine > $1.cosine }.prefix(StoreReader.Bounds.pool)
        centroid = CentroidCorrection(
            of: nearest.map(\.vector), cosines: nearest.map(\.cosine), isMultilingual: query.isMultilingual)
        isNearestTurn = surveys.max { $0.cosines.first ?? -1 < $1.cosines.first ?? -1 }?.isNearestTurn
    }

    /// Ranks the matches of all samples with the weights of all shards. A match's position among them is its row.
    private func scores(of samples: [MatchSample], downweighted: Set<String> = []) -> WordScores {
        guard let text = samples.first?.text, !text.isEmpty else { return WordScores() }
        var matches: [String: [CountedTerm.Match]] = [:]
        let rows = samples.flatMap { sample in sample.matches.map { (words: sample.words, match: $0) } }
        for (row, (words, match)) in rows.enumerated() {
            for (word, count) in zip(words, match.occurrences) where count > 0 {
                matches[word, default: []].append(.init(row: Int64(row), occurrences: count, length: match.length))
            }
        }
        let segmenter = TextSegmenter()
        let counted = RecallTerms(text, segmenter).counted(segmenter) { (terms) throws(Never) in
            terms.map { term in
                var counted = counts.weighing(term, CountedTerm(forms: [], rows: 0, matches: matches[term.word] ?? []))
                if downweighted.contains(term.word) { counted.weight *= StoreReader.Weights.relativeWord }
                return counted
            }
        }
        return WordScores(of: counted)
    }

    private func compatBounds(_ surveys: [RankingSurvey], for query: RecallQuery) -> Compat {
        let scores = surveys.flatMap { survey in
            let scorer = counts.scorer(for: survey.best.words)
            return survey.best.matches.map { scorer.rank($0.occurrences, length: $0.length) + ($0.standing ?? 0) }
        }.sorted(by: >)
        let (byWords, byMeaning) = query.compatPool
        return Compat(
            bestScore: scores.first, scoreMin: scores.dropFirst(byWords - 1).first.map { $0 - Self.scoreTolerance },
            cosineMin: surveys.flatMap(\.cosines).sorted(by: >).dropFirst(byMeaning - 1).first)
    }
}

/// A result of a search, with the score by which the results of several shards are ordered.
public struct ScoredMemory: Codable, Sendable {
    public var memory: Memory
    var score: Double

    /// Returns the best results of all shards, in the order of one store.
    public static func merged(_ parts: [[ScoredMemory]], limit: Int) -> [Memory] {
        parts.joined().sorted { left, right in
            left.score == right.score ? left.memory.idPrecedes(right.memory) : left.score > right.score
        }.prefix(limit).map(\.memory)
    }
}

extension StoreReader {
    /// Returns a reader of the same state whose searches and recalls score by `basis`.
    public func ranking(by basis: RankingBasis?) -> StoreReader {
        var reader = self
        reader.basis = basis
        return reader
    }

    /// Returns what `search` would, with the scores.
    /// - Returns: nil if the memories have more than `bytesMax`.
    public func scoredSearch(_ query: SearchQuery, bytesMax: Int, now: String) throws(StoreError) -> [ScoredMemory]? {
        var found = [ScoredMemory]()
        var bytes = 0
        for match in try matches(query, now: now) {
            let memory = try memory(row: match.row)
            bytes += memory.estimatedBytes
            guard bytes <= bytesMax else { return nil }
            found.append(ScoredMemory(memory: memory, score: match.score))
        }
        return found
    }
}

extension RecallQuery {
    /// The query for one shard. It leaves corrections and the token budget to `RecallResult.init(merging:for:)`.
    public var forOneShard: RecallQuery {
        var part = self
        part.isForReranking = true
        part.budgetTokens = nil
        return part
    }
}

extension RecallResult {
    /// Selects from the results of `query.forOneShard` as one store selects from its candidates.
    public init(merging parts: [RecallResult], for query: RecallQuery) {
        var hits = parts.flatMap(\.hits)
        for index in hits.indices { hits[index].score = hits[index].parts.sum }
        func isBefore(_ left: RecallHit, _ right: RecallHit) -> Bool {
            left.score == right.score ? left.memory.idPrecedes(right.memory) : left.score > right.score
        }
        hits.sort { left, right in
            guard left.score == right.score, query.ranking != .compat, left.memory.createdAt != right.memory.createdAt
            else { return isBefore(left, right) }
            return left.memory.createdAt > right.memory.createdAt
        }
        let selected = StoreReader.boosted(hits.prefix(query.limit).sorted(by: isBefore), for: query)
        let successors = parts.reduce(into: [String: RecallHit]()) { $0.merge($1.successors) { first, _ in first } }
        self.init(selecting: selected, successors: query.isForReranking ? [:] : successors, for: query)
        if query.isForReranking { self.successors = successors }
        isHybrid = parts.contains(where: \.isHybrid)
        if selected.isEmpty { countBelow = parts.reduce(0) { $0 + $1.countBelow } }
    }
}

extension NearestResult {
    /// Selects the nearest memory of all shards.
    public init(merging parts: [NearestResult]) {
        let all = parts.compactMap(\.found)
        self.init(found: all.max { $0.cosine < $1.cosine })
        found?.compared = all.reduce(0) { $0 + $1.compared }
    }
}

extension Memory {
    fileprivate func idPrecedes(_ other: Memory) -> Bool { id.utf8.lexicographicallyPrecedes(other.id.utf8) }
}
