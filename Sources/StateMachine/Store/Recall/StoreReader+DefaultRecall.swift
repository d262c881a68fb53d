import Glibc

/// The default ranking, which blends lexical (BM25) and semantic scores and gives a bonus to the neighbours of good
/// matches: the rows stored just before and after them in the same namespace.
///
/// docs/internals/ranking.md has the formulas for the candidates and the scores. Values that change with use are
/// ignored, because recalling a memory does not make it more relevant. The number of rows scored is bounded however
/// common the terms are, but the result is never empty if a row that passes the filters contains one of them.
extension StoreReader {
    enum Weights {
        /// The weight of the cosine similarity. The lexical score gets the remainder.
        static let semantic = 0.5
        /// The semantic weight where the words count by their coverage.
        static let semanticWithCoverage = 0.83
        /// The semantic weight there for a query that names someone. It keeps BM25, because a model tells names apart
        /// badly, and falls from 0.7 to the usual weight as the rows become alike.
        static func semanticWithName(atLikeness likeness: Double) -> Double {
            min(0.7, semantic + 1.25 * (coverageLikenessMax - likeness))
        }
        /// Coverage is used below this likeness of the query's nearest rows. The more alike they are, the less their vectors
        /// tell them apart. It is about 0.2 among notes, 0.3 in a large store of code and 0.6 in a conversation.
        static let coverageLikenessMax = 0.5
        /// With coverage, the best BM25 match scores at least this much. A model knows few rare words, so the only row with
        /// such a word would otherwise lose to rows about something else.
        static let lexicalFloor = 0.35
        /// The semantic weight for a non-English query with a multilingual model. It is higher because only English
        /// terms are expanded into their inflected forms, so lexical matching is weaker in other languages.
        static let semanticForNonEnglish = 0.75
        /// A full lexical score requires at least this fraction of the BM25 score of a row that contains every term.
        /// This keeps a weak best match from being normalized into a good one.
        static let goodMatch = 0.6
        /// The lowest BM25 score that can count as a full match. Terms that occur in half of all rows carry no
        /// information.
        static let rankMin = 0.25
        /// The fraction of its weight that a term with no matches adds to `WordScores.allTermsScore`. It is reduced
        /// because the term may be misspelled.
        static let unknownWord = 0.5
        /// The fraction of its weight that a relative time word such as *yesterday* keeps. In a memory it usually
        /// refers to a different day.
        static let relativeWord = 0.1
        /// The fractions of a good match's score that the following and the preceding row receive. An answer may be
        /// next to the memory that has the words of the query, and usually follows it.
        static let following = 0.2
        static let preceding = 0.05
        /// The factor by which the neighbour bonus decays with each further row of distance.
        static let distant = 0.4
        /// Cosine similarities below this are treated as no match.
        static let cosineMin = 0.15
        /// The minimum IDF, used for terms in at least half of all rows, so that a row with the term still beats one
        /// without it.
        static let commonWord = 1e-6
    }
    enum Bounds {
        /// The number of lexical candidates, and also the number of semantic candidates.
        static let pool = 120
        /// The number of top candidates whose neighbours receive a bonus.
        static let neighboured = 40
        /// With coverage, scores lie closer together, and the neighbours of many candidates would bury the second best.
        static let neighbouredWithCoverage = 2
        static let neighbourDistance = 2
        /// The number of top candidates whose replies are included regardless of their content. Each costs a row
        /// lookup.
        static let replied = 5
        /// Maximum number of rows scored with BM25, unless more candidates are requested.
        static let scored = 4_000
        /// Maximum bytes of text read to score candidates against terms by which they were not retrieved. It is far
        /// more than memories of typical length need.
        static let textBytes = 1 << 20
        /// The budget for scanning the postings of the query terms, in rows skipped. Scoring a row costs `scoreCost`
        /// more.
        static let walk = 20_000
        static let scoreCost = 5
        /// Maximum number of common terms in one AND query. Each costs a scan of its postings.
        static let conjunctionTermsMax = 8
        /// For an API key restricted to some namespaces, counting a term's matches in those namespaces stops at this
        /// number. Beyond it the count is estimated from the whole store, which reveals little about so common a term.
        static let ownRows = 1_000
    }

    /// Runs the default ranking. The in-memory filter may pass rows that SQL rejects, so the search is repeated with
    /// more candidates if too few remain.
    /// - Parameter terms: The terms of the query, if the caller has them already.
    func defaultHits(
        _ query: RecallQuery, terms: RecallTerms? = nil, _ view: RecallView, now: String
    ) throws(StoreError) -> [RecallHit] {
        var pool = max(Bounds.pool, 3 * query.limit)
        var isFirst = true
        while true {
            let candidates = try defaultCandidates(query, terms, view, pool: pool, rareWordsSuffice: isFirst, now: now)
            let found = try verifiedWithBonus(candidates, query, view, now: now)
            let isFull = found.hits.count >= Int(StoreReader.limit(query.limit))
            if found.refused == 0 || isFull { return found.hits }
            if !isFirst, found.refused >= Bounds.pool {
                // A larger pool may still be filled by rows that SQL rejects, so switch to an exact filter.
                let exact = try exactView(view, for: query, now: now)
                let passing = try defaultCandidates(query, terms, exact, pool: pool, rareWordsSuffice: false, now: now)
                return try verifiedWithBonus(passing, query, exact, now: now).hits
            }
            if !isFirst { return found.hits }
            pool *= 8
            isFirst = false
        }
    }

    private func defaultCandidates(
        _ query: RecallQuery, _ parsed: RecallTerms?, _ view: RecallView, pool wanted: Int, rareWordsSuffice: Bool,
        now: String
    ) throws(StoreError) -> [RecallCandidate] {
        let filter = narrowedFilter(for: query, view, now: now)
        let constraint = timeConstraint(query, now: now)
        var downweighted = constraint == nil ? [] : TimeConstraint.relativeWords(in: query.context)
        let foreign = query.isMultilingual ? NonEnglishQuery.contentWords(of: query.context) : nil
        var query = query
        query.context =
            query.isPrompt == true ? TopicWords.searched(for: query, database.segmenter) : foreign ?? query.context
        let terms = parsed.flatMap { $0.context == query.context ? $0 : nil } ?? RecallTerms(query.context, segmenter)
        var fromPeriod: [Int64: RecallCandidate] = [:]
        if case .within(let periods) = constraint {
            fromPeriod = try candidates(
                createdIn: periods, query, view, filter, terms: terms, downweighted: downweighted)
        }
        // No row is from that period, so the query may be quoting an old memory that says *last week*. Use the full
        // term weights.
        if fromPeriod.isEmpty { downweighted = basis?.downweighted ?? [] }
        let neighbours = try query.vector.map { vector throws(StoreError) in
            try view.nearest(vector, count: wanted, filter)
        }
        let nearest = neighbours?.filter { Double($0.cosine) > Weights.cosineMin }
        let words =
            query.ranking == .vector
            ? WordScores()
            : try wordScores(
                query, view, filter, wanted: wanted, rareOnesSuffice: rareWordsSuffice, near: nearest?.map(\.row) ?? [],
                terms: terms, downweighted: downweighted)
        let background = (query.ranking == .default ? neighbours ?? [] : []).prefix(Bounds.pool)
        let centroid =
            basis.map(\.centroid) ?? CentroidCorrection(of: background, view, isMultilingual: query.isMultilingual)
        var blend = ScoreBlend(words, hasVector: query.vector != nil, isNonEnglish: foreign != nil, basis: basis)
        if query.isMemoryText == true { blend.requireAllWords() }
        func isNearestTurn() throws(StoreError) -> Bool {
            if let basis { return basis.isNearestTurn == true }
            return try isTurn(background.first?.row, view, filter)
        }
        if query.vector != nil, query.ranking == .vector {
            blend.semanticWeight = 1
        } else if let centroid, centroid.likeness < Weights.coverageLikenessMax, constraint == nil, foreign == nil,
            query.vector != nil, query.isProseThatModelReads,
            try !isNearestTurn()
        {
            if ConversationTurns.hasName(query.context) {
                blend.semanticWeight = Weights.semanticWithName(atLikeness: centroid.likeness)
            } else {
                blend.useCoverage()
            }
        }
        var scoring = DefaultScoring(query, view, filter, blend: blend, centroid: blend.usesCoverage ? nil : centroid)
        for hit in nearest ?? [] { scoring.add(hit.row, match: words.matches[hit.row], cosine: hit.cosine) }
        if query.vector != nil { view.prefetchVectors(of: words.matches.keys) }
        for (row, match) in words.matches { scoring.add(row, match: match) }
        for (row, candidate) in fromPeriod {
            scoring.add(row, match: candidate.parts.textRank.map { WordRank.Match(rank: $0) })
        }
        let settled = snapshotRowCache
        let ranked = try scoring.ranked { (reply, turn) throws(StoreError) in
            settled?[turn]?.isPlainNote == true ? false : try isReply(reply, to: turn, query, now: now)
        }
        guard let constraint else { return ranked }
        return try applyingTimeBonus(ranked, by: constraint, for: query, view, filter)
    }

    /// Whether `reply` is a likely reply to `turn`. The turn must pass the SQL conditions, so that a row hidden from
    /// the caller cannot pull in the row after it.
    private func isReply(_ reply: Int64, to turn: Int64, _ query: RecallQuery, now: String) throws(StoreError) -> Bool {
        guard let question = try memoryIfPresent(row: turn), ConversationTurns.containsQuestion(question),
            let reply = try memoryIfPresent(row: reply), ConversationTurns.isLikelyReply(reply, to: question)
        else { return false }
        return try !verified([RecallCandidate(row: turn, score: 0)], query, now: now).hits.isEmpty
    }

    /// Computes BM25 scores for the best rows that contain any query term, and for the semantic candidates in `near`.
    /// - Parameter downweighted: terms that get a lower weight than their IDF.
    func wordScores(
        _ query: RecallQuery, _ view: RecallView, _ filter: RowFilter, wanted: Int, rareOnesSuffice: Bool,
        near: [Int64], terms: RecallTerms? = nil, downweighted: Set<String> = []
    ) throws(StoreError) -> WordScores {
        let selectivity = view.selectivity(filter)
        let rowsMax = Int(Double(Bounds.walk) / (1 + Double(Bounds.scoreCost) * selectivity))
        let terms = terms ?? RecallTerms(query.context, segmenter)
        var counted = try counted(terms, view)
        for (offset, term) in terms.terms.enumerated() where downweighted.contains(term.word) {
            counted[offset].weight *= Weights.relativeWord
        }
        let phrases = counted.sorted { $0.rows < $1.rows }.filter { !$0.forms.isEmpty }
        guard selectivity > 0, !phrases.isEmpty else { return WordScores() }
        let rare = rareTerms(phrases, rowsMax: rowsMax)
        let scanned = try fewRows(passing: filter, view).flatMap { rows throws(StoreError) -> ScannedTexts? in
            if let counted = ScannedTexts(matchesOf: phrases, among: rows) { return counted }
            return try scan(rows, for: phrases, readAnyway: near.count)
        }
        let length = scanned == nil ? 1 : try averageTextLength()
        func bestRanks(
            _ words: [CountedTerm], _ join: FullTextQuery.Join = .any
        ) throws(StoreError) -> [Int64: WordRank.Match] {
            guard let scanned else { return try ranks(words, joinedBy: join, view, filter, wanted: wanted) }
            var best = BestRows(countMax: wanted)
            for (row, match) in scanned.ranks(by: words, joinedBy: join, averageLength: length) { best.add(row, match) }
            return best.scores
        }
        var rareTermRanks = try bestRanks(rare)
        var allTermRanks = rare.count == phrases.count ? rareTermRanks : nil
        // Without a query vector, only the remaining terms can distinguish an old row from the many others that contain
        // its rarest terms.
        let isCrowded =
            Double(phrases[0].rows) * selectivity > Double(Bounds.scored)
            || (allTermRanks == nil && rareTermRanks.count >= wanted)
        if query.vector == nil, isCrowded, phrases.count > 1 {
            let together = conjunctionTerms(phrases, view, selectivity: selectivity)
            rareTermRanks.merge(try bestRanks(together, .all), uniquingKeysWith: max)
        }
        // The rare terms may occur only in rows that are filtered out. With a query vector one match is enough, because
        // vector search finds the rows that have the common terms.
        let enough = query.vector == nil ? Int(StoreReader.limit(query.limit)) : 1
        if allTermRanks == nil, rareTermRanks.count < enough || !rareOnesSuffice {
            allTermRanks = try bestRanks(phrases)
        }
        var scores = WordScores(matches: allTermRanks ?? [:])
        // If there are fewer than `wanted` matches, they are already all the rows that contain any term.
        if scores.matches.count >= wanted || allTermRanks == nil {
            // Score candidates against all terms, however they were retrieved. Interleave both kinds, best first.
            let best = WordScores(matches: rareTermRanks).bestRows
            let rows = (Array(near.enumerated()) + Array(best.enumerated())).sorted { $0.offset < $1.offset }
            let unranked = rows.map(\.element).filter { scores.matches[$0] == nil }
            if let scanned {
                let found = scanned.among(unranked).ranks(by: phrases, averageLength: length)
                for (row, match) in found { scores.matches[row] = match }
            } else if !unranked.isEmpty {
                scores.matches.merge(try textRanks(phrases, of: unranked)) { ranked, _ in ranked }
            }
            scores.matches.merge(rareTermRanks, uniquingKeysWith: max)
        }
        scores.allTermsScore = counted.allTermsScore
        return scores
    }

    /// Chooses the rarest terms for an AND query: at least two, and enough that few rows are expected to contain them
    /// all.
    /// - Parameter words: sorted by ascending document frequency.
    private func conjunctionTerms(_ words: [CountedTerm], _ view: RecallView, selectivity: Double) -> [CountedTerm] {
        let total = Double(view.directory.count)
        var expectedRows = total * selectivity
        let tooCommon = words.prefix { word in
            expectedRows *= Double(word.rows) / total
            return expectedRows > Double(Bounds.pool / 2)
        }
        return Array(words.prefix(min(max(2, tooCommon.count + 1), Bounds.conjunctionTermsMax)))
    }

    /// Returns the best-scoring rows that match the terms and pass the filter. If there are very many, only the newest
    /// are scored.
    private func ranks(
        _ words: [CountedTerm], joinedBy join: FullTextQuery.Join, _ view: RecallView, _ filter: RowFilter,
        wanted: Int
    ) throws(StoreError) -> [Int64: WordRank.Match] {
        let query = PhraseQuery(groups: words.map(\.forms), join: join)
        let settled = snapshotRowCache
        let scorer = connection.wordRank
        var best = BestRows(countMax: wanted)
        var left = max(wanted, Bounds.scored)
        try scorer.with(words.map(\.ranked), averageLength: try averageTextLength()) {
            () throws(StoreError) in
            try eachCachedMatch(of: query, where: { view.directory.packed($0).map(filter.passes) ?? false }) {
                (row, occurrences) throws(StoreError) in
                // Shorter rows score higher, so length 0 gives an upper bound without a lookup.
                if scorer.match(occurrences, length: 0).rank > best.least {
                    best.add(
                        row, scorer.match(occurrences, length: try textLength(of: row, known: settled?[row]?.length)))
                }
                left -= 1
                return left > 0
            }
        }
        return best.scores
    }

    /// Scores the given rows in order by reading their text, until `Bounds.textBytes` is used up. Rows that contain no
    /// term are omitted.
    private func textRanks(_ words: [CountedTerm], of rows: [Int64]) throws(StoreError) -> [Int64: WordRank.Match] {
        let length = try averageTextLength()
        if try fitsInCaches(), let scanned = try scan(Set(rows).sorted(), for: words, readAnyway: rows.count) {
            return Dictionary(
                uniqueKeysWithValues: scanned.ranks(by: words, averageLength: length).map { ($0.row, $0.match) })
        }
        let byIndex = try database.statement("SELECT word_rank(memories_fts) FROM memories_fts WHERE rowid = ?1")
        let texts = try database.statement("SELECT title, content, tags FROM memories WHERE row = ?1")
        return try connection.wordRank.with(words.map(\.ranked), averageLength: length) {
            () throws(StoreError) in
            var ranks: [Int64: WordRank.Match] = [:]
            for row in rows where ranks[row] == nil && connection.wordRank.readingCost < Bounds.textBytes {
                let readsColumns = connection.wordRank.readsColumns
                let statement = readsColumns ? texts : byIndex
                defer { statement.reset() }
                try statement.bind(1, row)
                guard try statement.step() else { continue }
                let rank = readsColumns ? connection.wordRank.rank(ofColumnsOf: statement) : statement.double(0)
                if rank > 0 { ranks[row] = connection.wordRank.lastMatch }
            }
            return ranks
        }
    }

    /// Returns the rarest term, and as many of the next rarest as fit within `rowsMax` postings in total.
    /// - Parameter words: sorted by ascending document frequency.
    private func rareTerms(_ words: [CountedTerm], rowsMax: Int) -> [CountedTerm] {
        var total = 0
        let count = words.prefix { word in
            total += word.rows
            return total <= rowsMax
        }.count
        return Array(words.prefix(max(1, count)))
    }

    static func weight(ofWordIn rows: Int, of total: Int) -> Double {
        // With fewer than three rows, every word would count as common and even an exact match would score 0.
        let others = Double(max(0, max(total, 3) - rows))
        return max(Weights.commonWord, log((others + 0.5) / (Double(rows) + 0.5)))
    }
}
