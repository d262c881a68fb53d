// What one shard reports about a query before any shard ranks it.
//
// A score depends on the other rows of the store: on how rare each word is, on the best match, and on what the nearest
// rows have in common. A survey has this shard's share of those, and no text of a memory.

/// The size of a set of texts, and the number of them that contain each word of a query.
struct WordCounts: Codable {
    var rows = 0
    var tokens = 0.0
    var rowsByWord: [String: Int] = [:]

    var averageLength: Double { max(1, tokens) / Double(max(1, rows)) }

    mutating func add(_ other: WordCounts) {
        rows += other.rows
        tokens += other.tokens
        rowsByWord.merge(other.rowsByWord, uniquingKeysWith: +)
    }

    /// Gives a term that one shard has counted the weight that it has in all.
    func weighing(_ term: RecallTerms.Term, _ local: CountedTerm) -> CountedTerm {
        var counted = local
        let count = rowsByWord[term.word] ?? 0
        // A term without forms counts as unknown, which it is not if another shard has it.
        counted.forms = count == 0 ? [] : local.forms.isEmpty ? term.forms : local.forms
        counted.weight = StoreReader.weight(ofWordIn: count, of: rows)
        counted.averageLength = averageLength
        return counted
    }

    /// Returns the scorer of search and `ranking=compat`.
    func scorer(for query: PhraseQuery) -> ScopedRank { scorer(for: query.words) }

    func scorer(for words: [String]) -> ScopedRank {
        ScopedRank(rowCount: rows, averageLength: averageLength, matchCounts: words.map { rowsByWord[$0] ?? 0 })
    }
}

extension PhraseQuery {
    /// The keys of the groups in `WordCounts`.
    fileprivate var words: [String] { groups.map { $0.joined(separator: "\"") } }
}

/// A shard's best matches of a text, in a form from which their ranks can be computed with other weights.
struct MatchSample: Codable {
    struct Match: Codable {
        /// The frequency of each of `words`.
        var occurrences: [Int]
        var length: Int
        /// What `ranking=compat` adds to the text rank.
        var standing: Double?
        /// The local day on which the row was created. Set only for the mentions of an event.
        var day: Int?
    }

    var text = ""
    var words: [String] = []
    var matches: [Match] = []
}

/// One shard's share of a `RankingBasis`.
public struct RankingSurvey: Codable, Sendable {
    /// The number of consecutive nearest rows that are represented by their mean vector. Only the one group that the
    /// fleet's nearest rows include in part makes their centroid inexact.
    static let groupRows = 8

    var counts = WordCounts()
    var best = MatchSample()
    /// The mentions of the event by which the query names a time.
    var event: MatchSample?
    /// The words of a relative time, if the shard has candidates from that time.
    var downweighted: Set<String> = []
    var isHybrid = false
    /// The similarities of the nearest rows, in descending order.
    var cosines: [Float] = []
    /// The mean vector of each group of the nearest rows, as 16-bit floats in hexadecimal.
    var groupMeans: [String] = []
    /// Whether the nearest row is a turn of a conversation.
    var isNearestTurn: Bool?
    /// Texts that the caller must embed before repeating the survey. See `LateVectors`.
    public var wantedTexts: [String] = []

    /// The nearest rows, each with the mean vector of its group.
    var nearest: [(cosine: Float, vector: [Float])] {
        let means = groupMeans.compactMap { text in
            [UInt8](hexadecimal: text, count: text.utf8.count / 2)?.withUnsafeBytes {
                VectorBytes.vectors(ofHalves: $0, count: 1)[0]
            }
        }
        return zip(cosines, means.lazy.flatMap { repeatElement($0, count: Self.groupRows) }).map { ($0, $1) }
    }
}

extension StoreReader {
    /// So few texts of any length fit `Bounds.textBytes`.
    private static let longMatchesMax = 8

    /// Surveys the rows that `recall` would consider.
    public func survey(_ query: RecallQuery, now: String) throws(StoreError) -> RankingSurvey {
        var query = query
        var survey = RankingSurvey()
        let (view, wantedTexts) = try prepare(&query, now: now)
        guard wantedTexts.isEmpty else { return RankingSurvey(wantedTexts: wantedTexts) }
        let filter = narrowedFilter(for: query, view, now: now)
        if query.ranking == .compat {
            survey = try compatSurvey(query, now: now)
        } else if query.ranking != .vector {
            survey = try wordSurvey(query, view, filter, now: now)
        }
        survey.isHybrid = query.vector != nil
        guard let vector = query.vector, query.ranking != .vector else { return survey }
        let isCompat = query.ranking == .compat
        let nearest = try view.nearest(vector, count: isCompat ? query.compatPool.byMeaning : Bounds.pool, filter)
        survey.cosines = nearest.map(\.cosine)
        survey.isNearestTurn = try isTurn(nearest.first?.row, view, filter)
        let vectors = isCompat ? [] : nearest.compactMap { view.vector($0.row) }
        survey.groupMeans = stride(from: 0, to: vectors.count, by: RankingSurvey.groupRows).map { start in
            let group = vectors[start...].prefix(RankingSurvey.groupRows)
            let sum = group.dropFirst().reduce(vectors[start]) { zip($0, $1).map(+) }
            return hexadecimal(VectorBytes.halfBytes(sum.map { $0 / Float(group.count) }))
        }
        return survey
    }

    /// Counts the words of a search.
    public func survey(_ query: SearchQuery) throws(StoreError) -> RankingSurvey {
        RankingSurvey(counts: try counts(of: fullTextQuery(query.text, join: .all)))
    }

    /// Surveys the records that a read with a query ranks.
    public func survey(
        _ selection: RecordSelection, for query: TextQuery, at now: Int64
    ) throws(StoreError) -> RankingSurvey {
        let text = (query.isMultilingual ? NonEnglishQuery.contentWords(of: query.text) : nil) ?? query.text
        let versions = try versionsWithText(in: visibleRanges(of: selection), at: now)
        let terms = try counted(text, in: versions, basis: nil)
        let blank = MatchSample.Match(occurrences: terms.map { _ in 0 }, length: 0)
        let best = WordScores(of: terms).bestRows.prefix(Bounds.pool)
        var matches = Dictionary(uniqueKeysWithValues: best.map { ($0, blank) })
        for (offset, term) in terms.enumerated() {
            for match in term.matches {
                matches[match.row]?.occurrences[offset] = match.occurrences
                matches[match.row]?.length = match.length
            }
        }
        var survey = RankingSurvey(
            counts: WordCounts(
                rows: versions.count, tokens: Double(versions.count) * (terms.first?.averageLength ?? 1)),
            best: MatchSample(text: text, words: terms.map(\.word), matches: Array(matches.values)))
        for term in terms { survey.counts.rowsByWord[term.word] = term.rows }
        return survey
    }

    private func wordSurvey(
        _ query: RecallQuery, _ view: RecallView, _ filter: RowFilter, now: String
    ) throws(StoreError) -> RankingSurvey {
        let rows = try ownRows()?.count ?? view.directory.count
        var survey = RankingSurvey(counts: WordCounts(rows: rows, tokens: Double(rows) * (try averageTextLength())))
        func sample(_ text: String, _ found: WordScores, hasDays: Bool) throws(StoreError) -> MatchSample {
            let terms = try counted(RecallTerms(text, segmenter), view)
            for term in terms { survey.counts.rowsByWord[term.word] = term.readableRows ?? term.rows }
            let matches = try texts(of: found.bestRows, terms).map { text in
                MatchSample.Match(
                    occurrences: text.occurrences, length: text.length,
                    day: hasDays ? view.day(of: text.row, for: query) : nil)
            }
            return MatchSample(text: text, words: terms.map(\.word), matches: matches)
        }
        var searched = query
        if query.isMultilingual { searched.context = NonEnglishQuery.contentWords(of: query.context) ?? query.context }
        switch timeConstraint(query, now: now) {
        case .within(let periods):
            let relative = TimeConstraint.relativeWords(in: query.context)
            if !relative.isEmpty,
                try !candidates(createdIn: periods, searched, view, filter, downweighted: relative).isEmpty
            {
                survey.downweighted = relative
            }
        case .relativeToEvent(let event, _):
            let mentioned = try sample(event, mentions(of: event, view, filter), hasDays: true)
            survey.event = mentioned
        case .unknown, nil: break
        }
        let found = try wordScores(
            searched, view, filter, wanted: Bounds.pool, rareOnesSuffice: true, near: [],
            downweighted: survey.downweighted)
        let best = try sample(searched.context, found, hasDays: false)
        survey.best = best
        return survey
    }

    private func compatSurvey(_ query: RecallQuery, now: String) throws(StoreError) -> RankingSurvey {
        let match = fullTextQuery(query.context, join: .any, isLoose: true)
        var survey = RankingSurvey(counts: try counts(of: match))
        guard query.vector != nil else { return survey }
        let found = try compatKeyword(query, limit: query.compatPool.byWords, now: now)
        let standings = Dictionary(found.map { ($0.row, $0.parts.standing) }, uniquingKeysWith: max)
        let matches = try texts(of: found.map(\.row), match.groups.map { CountedTerm(forms: $0, rows: 0) }).map {
            MatchSample.Match(occurrences: $0.occurrences, length: $0.length, standing: standings[$0.row])
        }
        survey.best = MatchSample(words: match.words, matches: matches)
        return survey
    }

    /// Returns the statistics of `scopedRank(for:)`.
    private func counts(of query: PhraseQuery) throws(StoreError) -> WordCounts {
        let own = try ownRows()
        let all = try textTotals()
        let rows = own?.count ?? all.rows
        var counts = WordCounts(rows: rows, tokens: Double(rows) * (own?.averageLength ?? all.averageLength))
        for (word, group) in zip(query.words, query.groups) {
            counts.rowsByWord[word] = try matchCount(of: group, where: own?.contains)
        }
        return counts
    }

    /// Reads the texts of the rows, or only of the first few if they are long.
    private func texts(of rows: [Int64], _ terms: [CountedTerm]) throws(StoreError) -> [ScannedTexts.Text] {
        for read in [rows, Array(rows.prefix(Self.longMatchesMax))] {
            if let scanned = try scan(read.sorted(), for: terms, readAnyway: read.count) { return scanned.texts }
        }
        return []
    }
}
