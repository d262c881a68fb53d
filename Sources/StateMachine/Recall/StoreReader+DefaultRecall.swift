import Glibc

/// The default ranking: words and meaning together, and a share from what stands beside a good match.
///
/// docs/recall.md says how the candidates and weights were found. Nothing that changes with use counts, because a
/// memory does not become a better answer by being recalled. The number of rows scored is bounded however common the
/// words are, yet the answer is never empty while a row that passes holds one of them.
extension StoreReader {
    enum Weights {
        /// The cosine has this share; the rest is for the words.
        static let meaning = 0.5
        /// The same where the model knows the question's language and the words have no forms, so that they say less.
        static let meaningOfOtherLanguages = 0.75
        /// Words count in full from this part of what a row with every word of the question would have. Below it the best
        /// match by words is no good match, and is not to look like one.
        static let goodMatch = 0.6
        /// No lower rank counts in full: words that stand in half of all rows say nothing.
        static let rankMin = 0.25
        /// What a word that stands nowhere adds to what every word would give: it may be misspelt.
        static let unknownWord = 0.5
        /// The part of its weight that a word such as *yesterday* keeps: in a memory it mostly means another day.
        static let relativeWord = 0.1
        /// What follows a good match, and what comes before it, get these shares of its score.
        static let following = 0.2
        static let preceding = 0.05
        /// The row behind the neighbour gets this part of that share.
        static let distant = 0.4
        /// Cosines below are as good as none.
        static let cosineMin = 0.15
        /// A word in half of all rows or more weighs this much, so that a row with it still beats one without.
        static let commonWord = 1e-6
    }
    enum Bounds {
        /// Candidates by words, and by meaning.
        static let pool = 120
        /// The best, whose neighbours are looked at.
        static let neighboured = 40
        static let neighbourDistance = 2
        /// The best, whose replies come in whatever they say. Each costs a look at its row.
        static let replied = 5
        /// Rows whose text rank is computed, unless more candidates are wanted.
        static let scored = 4_000
        /// What is read of their texts to rank candidates by words that they were not found by: it is far more than that of
        /// memories of usual length.
        static let textBytes = 1 << 20
        /// What the rows of the words asked for may cost together, in rows passed over; one that is scored costs as much
        /// as some.
        static let walk = 20_000
        static let scoreCost = 5
        /// Common words that are looked for together. Each costs a walk through its rows.
        static let wordsToMeet = 8
        /// A word that a key finds in this many of its own rows is no secret from it, and is not counted further.
        static let ownRows = 1_000
    }

    /// Filters in memory may let rows pass that SQL does not: then there are more candidates, until enough is found.
    func defaultHits(_ query: RecallQuery, _ view: RecallView, now: String) throws(StoreError) -> [RecallHit] {
        var pool = max(Bounds.pool, 3 * query.limit)
        var isFirst = true
        while true {
            let candidates = try defaultCandidates(query, view, pool: pool, rareWordsSuffice: isFirst, now: now)
            let found = try verified(candidates, query, now: now)
            let isFull = found.hits.count >= Int(StoreReader.limit(query.limit))
            if found.refused == 0 || isFull { return found.hits }
            if !isFirst, found.refused >= Bounds.pool {
                // However large the pool, there may be more such rows in front of the answer.
                let exact = try exactView(view, for: query, now: now)
                let passing = try defaultCandidates(query, exact, pool: pool, rareWordsSuffice: false, now: now)
                return try verified(passing, query, now: now).hits
            }
            if !isFirst { return found.hits }
            pool *= 8
            isFirst = false
        }
    }

    private func defaultCandidates(
        _ query: RecallQuery, _ view: RecallView, pool wanted: Int, rareWordsSuffice: Bool, now: String
    ) throws(StoreError) -> [RecallCandidate] {
        let filter = RowFilter(query, now: now, directory: view.directory)
        let asked = askedTime(query, now: now)
        var faint = asked == nil ? [] : AskedTime.relativeWords(in: query.context)
        let foreign = query.isMultilingual ? OtherLanguages.tellingWords(of: query.context) : nil
        var query = query
        query.context = foreign ?? query.context
        var timely: [Int64: RecallCandidate] = [:]
        if case .within(let periods) = asked {
            timely = try candidates(madeIn: periods, query, view, filter, faint: faint)
        }
        // Nothing is from that time, so the question may quote a memory that said *last week* long ago.
        if timely.isEmpty { faint = [] }
        let crowd = try query.vector.map { vector throws(StoreError) in try view.nearest(vector, count: wanted, filter)
        }
        let nearest = crowd?.filter { Double($0.cosine) > Weights.cosineMin }
        let words =
            query.ranking == .vector
            ? WordScores()
            : try wordScores(
                query, view, filter, wanted: wanted, rareOnesSuffice: rareWordsSuffice, near: nearest?.map(\.row) ?? [],
                faint: faint)
        var pool: [Int64: RecallCandidate] = [:]
        for (row, rank) in words.ranks { pool[row, default: RecallCandidate(row: row, score: 0)].parts.textRank = rank }
        for hit in nearest ?? [] {
            pool[hit.row, default: RecallCandidate(row: hit.row, score: 0)].parts.cosine = Double(hit.cosine)
        }
        pool.merge(timely) { found, _ in found }
        let background = (query.ranking == .default ? crowd ?? [] : []).prefix(Bounds.pool)
        let scoring = DefaultScoring(
            fullRank: max(words.ranks.values.max() ?? 0, Weights.goodMatch * words.everyWord, Weights.rankMin),
            view: view, filter: filter, query: query,
            meaningShare: foreign == nil ? Weights.meaning : Weights.meaningOfOtherLanguages,
            shared: SharedMeaning(of: background, view, isMultilingual: query.isMultilingual))
        let ranked = try scoring.ranked(pool) { (reply, turn) throws(StoreError) in
            try isReply(reply, to: turn, query, now: now)
        }
        guard let asked else { return ranked }
        return try weighed(ranked, by: asked, in: query.context, view, filter)
    }

    /// The turn has to pass in SQL, or one that the caller cannot get would bring in what follows it.
    private func isReply(_ reply: Int64, to turn: Int64, _ query: RecallQuery, now: String) throws(StoreError) -> Bool {
        guard let turn = try verified([RecallCandidate(row: turn, score: 0)], query, now: now).hits.first?.memory,
            Turns.asks(turn), let reply = try memoryIfPresent(row: reply)
        else { return false }
        return Turns.isLikelyReply(reply, to: turn)
    }

    /// Text rank of the best rows with any of the question's words, and of those near in meaning.
    /// - Parameter faint: words that count for less than their rarity says.
    func wordScores(
        _ query: RecallQuery, _ view: RecallView, _ filter: RowFilter, wanted: Int, rareOnesSuffice: Bool,
        near: [Int64], faint: Set<String> = []
    ) throws(StoreError) -> WordScores {
        let share = view.share(filter)
        let rowsMax = Int(Double(Bounds.walk) / (1 + Double(Bounds.scoreCost) * share))
        let terms = RecallTerms(query.context, cutter)
        var counted = try counted(terms, view.directory)
        for (place, term) in terms.terms.enumerated() where faint.contains(term.word) {
            counted[place].weight *= Weights.relativeWord
        }
        let phrases = counted.sorted { $0.rows < $1.rows }.filter { !$0.forms.isEmpty }
        guard share > 0, !phrases.isEmpty else { return WordScores() }
        let rare = rareOnes(phrases, rowsMax: rowsMax)
        var found = try ranks(rare, view, filter, wanted: wanted)
        var byAll = rare.count == phrases.count ? found : nil
        // Without meaning, nothing else tells an old row from the many others that have its rarest words.
        let isCrowded =
            Double(phrases[0].rows) * share > Double(Bounds.scored) || (byAll == nil && found.count >= wanted)
        if query.vector == nil, isCrowded, phrases.count > 1 {
            let together = wordsToMeet(phrases, view, share: share)
            found.merge(try ranks(together, joinedBy: "AND", view, filter, wanted: wanted), uniquingKeysWith: max)
        }
        // The rare words may stand only in rows that do not pass. Beside them meaning finds what has the common ones.
        let enough = query.vector == nil ? Int(StoreReader.limit(query.limit)) : 1
        if byAll == nil, found.count < enough || !rareOnesSuffice {
            byAll = try ranks(phrases, view, filter, wanted: wanted)
        }
        var scores = WordScores(ranks: byAll ?? [:])
        // With fewer than wanted they are all that have any of the words.
        if scores.ranks.count >= wanted || byAll == nil {
            // Whatever they were found by, candidates are judged by all words; the best of both kinds first.
            let best = found.keys.sorted { (found[$0] ?? 0, $0) > (found[$1] ?? 0, $1) }
            let rows = (Array(near.enumerated()) + Array(best.enumerated())).sorted { $0.offset < $1.offset }
            let unranked = rows.map(\.element).filter { scores.ranks[$0] == nil }
            scores.ranks.merge(try textRanks(phrases, of: unranked)) { ranked, _ in ranked }
            scores.ranks.merge(found, uniquingKeysWith: max)
        }
        scores.everyWord = everyWord(counted)
        return scores
    }

    /// The rarest words, as many as few rows will have together; at least two.
    /// - Parameter words: ascending by rows.
    private func wordsToMeet(_ words: [CountedTerm], _ view: RecallView, share: Double) -> [CountedTerm] {
        let total = Double(view.directory.count)
        var expectedRows = total * share
        let tooCommon = words.prefix { word in
            expectedRows *= Double(word.rows) / total
            return expectedRows > Double(Bounds.pool / 2)
        }
        return Array(words.prefix(min(max(2, tooCommon.count + 1), Bounds.wordsToMeet)))
    }

    /// Finds the best rows that pass and have the words, among the newest ones where there are very many.
    private func ranks(
        _ words: [CountedTerm], joinedBy join: String = "OR", _ view: RecallView, _ filter: RowFilter, wanted: Int
    ) throws(StoreError) -> [Int64: Double] {
        let statement = try database.statement(
            """
            SELECT rowid, word_rank(memories_fts) FROM memories_fts WHERE memories_fts MATCH ?1 AND row_passes(rowid)
            ORDER BY rowid DESC
            """)
        defer { statement.reset() }
        try statement.bind(1, words.map { "(\($0.query))" }.joined(separator: " \(join) "))
        let length = try ownRows()?.averageLength
        return try database.rowTest.with({ view.directory.packed($0).map(filter.passes) ?? false }) {
            () throws(StoreError) in
            try database.wordRank.with(words.map(\.ranked), cutter, averageLength: length) {
                () throws(StoreError) in
                if let settled = settledRows { database.wordRank.knownLength = { settled[$0]?.length } }
                var best = BestRows(countMax: wanted)
                var left = max(wanted, Bounds.scored)
                while left > 0, try statement.step() {
                    left -= 1
                    best.add(statement.int64(0), statement.double(1))
                    database.wordRank.rankOfNoInterest = best.least
                }
                return best.scores
            }
        }
    }

    /// Ranks these rows in order, as long as the bound allows. A row without any of the words gets no rank.
    private func textRanks(_ words: [CountedTerm], of rows: [Int64]) throws(StoreError) -> [Int64: Double] {
        let byIndex = try database.statement("SELECT word_rank(memories_fts) FROM memories_fts WHERE rowid = ?1")
        let texts = try database.statement("SELECT title, content, tags FROM memories WHERE row = ?1")
        let length = try ownRows()?.averageLength
        return try database.wordRank.with(words.map(\.ranked), cutter, averageLength: length) { () throws(StoreError) in
            var ranks: [Int64: Double] = [:]
            for row in rows where ranks[row] == nil && database.wordRank.readingCost < Bounds.textBytes {
                let readsColumns = database.wordRank.readsColumns
                let statement = readsColumns ? texts : byIndex
                defer { statement.reset() }
                try statement.bind(1, row)
                guard try statement.step() else { continue }
                let rank = readsColumns ? database.wordRank.rank(ofColumnsOf: statement) : statement.double(0)
                if rank > 0 { ranks[row] = rank }
            }
            return ranks
        }
    }

    /// The rank of a row of average length in which every word stands once.
    private func everyWord(_ counted: [CountedTerm]) -> Double {
        counted.reduce(0) { $0 + $1.weight * ($1.forms.isEmpty ? Weights.unknownWord : 1) }
    }

    /// The rarest word, and as many others as may be walked beside it.
    /// - Parameter words: ascending by rows.
    private func rareOnes(_ words: [CountedTerm], rowsMax: Int) -> [CountedTerm] {
        var total = 0
        let count = words.prefix { word in
            total += word.rows
            return total <= rowsMax
        }.count
        return Array(words.prefix(max(1, count)))
    }

    private func counted(_ terms: RecallTerms, _ directory: RowDirectory) throws(StoreError) -> [CountedTerm] {
        var counted: [CountedTerm] = []
        let reach = namespaces.map { RowFilter($0, directory: directory) }
        for term in terms.terms { counted.append(try count(term, directory, within: reach)) }
        var known = Set(terms.terms.flatMap { $0.forms + [$0.word] })
        var left = RecallTerms.termsMax - counted.count
        for (place, term) in terms.terms.enumerated() where counted[place].forms.isEmpty {
            let parts = RecallTerms.parts(of: term, countMax: left, &known, cutter)
            left -= parts.count
            for part in parts {
                let part = try count(part, directory, within: reach)
                guard !part.forms.isEmpty else { continue }
                counted.append(part)
                // They stand for it now.
                counted[place].weight = 0
            }
        }
        return counted
    }

    /// The one word that a form is to the index; nil when it is several, which have to be walked.
    private func indexed(_ form: String) -> String? {
        if form.utf8.allSatisfy({ ($0 >= 0x61 && $0 <= 0x7A) || ($0 >= 0x30 && $0 <= 0x39) }) { return form }
        guard let words = cutter?.words(of: form), words.count == 1 else { return nil }
        return String(decoding: words[0], as: UTF8.self)
    }

    private func count(_ term: RecallTerms.Term, _ directory: RowDirectory) throws(StoreError) -> CountedTerm {
        let store = WordCounts.StoreSize(rows: directory.count, rowsEver: Int(rowsEver))
        var rows = 0
        var present: [String] = []
        for form in term.forms {
            let count = try index.wordCounts.rows(of: form, in: store) { () throws(StoreError) in
                if let word = indexed(form) { return try rowCount(ofWord: word) }
                return try rowCount(of: "\"\(form)\"", in: directory)
            }
            if count > 0 {
                present.append(form)
                rows = count
            }
        }
        var counted = CountedTerm(forms: present, rows: rows)
        if present.count > 1 {
            // Not the sum: often one row has several forms.
            counted.rows = try index.wordCounts.rows(of: counted.query, in: store) { () throws(StoreError) in
                try rowCount(of: counted.query, in: directory)
            }
        }
        counted.weight = Self.weight(ofWordIn: counted.rows, of: store.rows)
        return counted
    }

    /// Weights from the whole store would let a key read from its scores which words other namespaces hold.
    private func count(
        _ term: RecallTerms.Term, _ directory: RowDirectory, within reach: RowFilter?
    ) throws(StoreError) -> CountedTerm {
        var counted = try count(term, directory)
        guard let reach, let total = reach.namespaceRows(directory), total < directory.count else { return counted }
        let own =
            counted.forms.isEmpty
            ? 0 : try rowsInReach(matching: counted.query, directory, reach, limit: Bounds.ownRows)
        if own == 0 { counted.forms = [] }
        let rows = own < Bounds.ownRows ? own : max(own, counted.rows * total / directory.count)
        counted.weight = Self.weight(ofWordIn: rows, of: total)
        return counted
    }

    private static func weight(ofWordIn rows: Int, of total: Int) -> Double {
        let others = Double(max(0, total - rows))
        return max(Weights.commonWord, log((others + 0.5) / (Double(rows) + 0.5)))
    }
}

/// A word of the question with those of its forms that stand anywhere, and in how many rows.
private struct CountedTerm {
    var forms: [String]
    var rows: Int
    /// That of BM25: high for a rare word.
    var weight = 0.0

    /// In FTS5's language.
    var query: String { forms.map { "\"\($0)\"" }.joined(separator: " OR ") }
    var ranked: WordRank.Word { WordRank.Word(forms: forms, weight: weight) }
}

/// What the words say of the rows.
struct WordScores {
    /// Text rank of the best rows.
    var ranks: [Int64: Double] = [:]
    /// That of an average row with every word of the question; unlike the best rank it does not depend on what is there.
    var everyWord = 0.0
}

/// The rows with the highest scores so far, the newer one of equals. They come in descending order.
private struct BestRows {
    let countMax: Int
    private var rows: [(row: Int64, score: Double)] = []
    /// No row with this score or a lower one is taken any more.
    private(set) var least = -Double.infinity

    init(countMax: Int) { self.countMax = countMax }

    mutating func add(_ row: Int64, _ score: Double) {
        guard score > least else { return }
        rows.append((row, score))
        if rows.count >= 2 * countMax { cut() }
    }

    private mutating func cut() {
        rows.sort { $0.score == $1.score ? $0.row > $1.row : $0.score > $1.score }
        if rows.count > countMax { rows.removeLast(rows.count - countMax) }
        least = rows.count == countMax ? rows.last?.score ?? least : least
    }

    var scores: [Int64: Double] {
        mutating get {
            cut()
            return Dictionary(rows.map { ($0.row, $0.score) }, uniquingKeysWith: max)
        }
    }
}
