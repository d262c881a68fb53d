/// How often the terms of a query occur in a few rows, found by reading their texts.
///
/// The postings of a common word grow with the store, however few of its rows a request can reach. Reading those rows
/// gives the same frequencies and lengths as the full-text index does.
struct ScannedTexts {
    struct Text {
        var row: Int64
        /// The number of tokens.
        var length: Int
        /// The frequency of each term.
        var occurrences: [Int]
    }

    /// The rows that contain any term, newest first.
    fileprivate(set) var texts: [Text] = []

    /// Returns the rows that contain a term, newest first.
    func matches(ofTerm term: Int) -> [CountedTerm.Match] {
        texts.compactMap { text in
            text.occurrences[term] > 0
                ? .init(row: text.row, occurrences: text.occurrences[term], length: text.length) : nil
        }
    }

    func among(_ rows: [Int64]) -> ScannedTexts {
        let wanted = Set(rows.lazy.map { IntegerKey($0) })
        return ScannedTexts(texts: texts.filter { wanted.contains(IntegerKey($0.row)) })
    }

    /// Scores the rows as `word_rank` does, newest first.
    /// - Parameter words: the first of the terms that were looked for.
    func ranks(
        by words: [CountedTerm], joinedBy join: FullTextQuery.Join = .any, averageLength: Double
    ) -> [(row: Int64, match: WordRank.Match)] {
        texts.compactMap { text in
            let found = words.indices.count { text.occurrences[$0] > 0 }
            guard found >= (join == .all ? words.count : 1) else { return nil }
            let damping = WordRank.damping(length: text.length, average: averageLength)
            let match = words.indices.reduce(into: WordRank.Match()) { match, term in
                match.add(weight: words[term].weight, occurrences: text.occurrences[term], damping: damping)
            }
            return (text.row, match)
        }
    }
}

extension ScannedTexts {
    /// Reuses the scan by which the terms were counted for a restricted key, or returns nil if there was none.
    /// - Parameter rows: some of the key's rows, in ascending order.
    init?(matchesOf terms: [CountedTerm], among rows: [Int64]) {
        guard terms.allSatisfy({ !$0.matches.isEmpty }) else { return nil }
        var positions = terms.map { _ in 0 }
        for row in rows.reversed() {
            for term in terms.indices {
                while positions[term] < terms[term].matches.count, terms[term].matches[positions[term]].row >= row {
                    let match = terms[term].matches[positions[term]]
                    positions[term] += 1
                    guard match.row == row else { continue }
                    if texts.last?.row != row {
                        texts.append(Text(row: row, length: match.length, occurrences: terms.map { _ in 0 }))
                    }
                    texts[texts.count - 1].occurrences[term] = match.occurrences
                }
            }
        }
    }
}

extension StoreReader {
    /// The time that each step takes, in tokens read. A cached row takes next to none.
    private enum ScanCost {
        static let rowLookup = 100
        static let posting = 4
        /// Opening the postings of a term in every segment of the index.
        static let term = 1_000
        /// What a read may spend on filling the cache, about 300 short rows, so that later reads need no SQL.
        static let caching = 45_000
    }

    /// Reads the texts of rows, if that is cheaper than asking the full-text index or they are worth caching.
    /// - Parameters:
    ///   - rows: in ascending order.
    ///   - terms: the forms of each term, and the number of rows in the store that contain it.
    ///   - readAnyway: the number of these rows whose texts the caller would read after asking the index.
    /// - Returns: nil if the caller must ask the index.
    func scan(_ rows: [Int64], for terms: [CountedTerm], readAnyway: Int = 0) throws(StoreError) -> ScannedTexts? {
        let snapshot = snapshotRowCache
        let directory = snapshot?.directory ?? index.state.withLock { $0.directory }
        let cached = cachedTexts(of: rows)
        var scanCost = 0
        for offset in rows.indices where cached[offset] == nil {
            scanCost += ScanCost.rowLookup + (directory.packed(rows[offset])?.length ?? 0)
        }
        let indexCost = terms.reduce(0) { $0 + ScanCost.term + $1.rows * ScanCost.posting }
        let isWorthCaching = scanCost <= ScanCost.caching && index.rowTexts.hasRoom
        guard isWorthCaching || scanCost <= indexCost + scanCost * readAnyway / max(1, rows.count) else { return nil }
        if scanCost > ScanCost.term { index.statistics.recordMiss() }
        let matcher = TermMatcher(terms, segmenter)
        var scanned = ScannedTexts()
        var budget = Bounds.textBytes
        for offset in rows.indices.reversed() {
            guard let text = try hashedText(of: rows[offset], cached: cached[offset], in: snapshot) else { continue }
            // The directory does not know the length of every text.
            budget -= text.textBytes
            let occurrences = matcher.occurrences(in: text, budget: &budget)
            guard budget > 0 else { return nil }
            if !occurrences.isEmpty {
                scanned.texts.append(.init(row: rows[offset], length: text.length, occurrences: occurrences))
            }
        }
        return scanned
    }
}

/// Finds the forms of a query's terms in hashed texts, with a chained hash table of their first tokens.
private struct TermMatcher {
    private static var bucketCount: Int { 2_048 }

    private let termCount: Int
    private var forms: [(phrase: TokenSequence.Phrase, term: Int, next: Int32)] = []
    /// The position in `forms` of each bucket's first form, or -1.
    private var buckets = [Int32](repeating: -1, count: bucketCount)

    init(_ terms: [CountedTerm], _ segmenter: TextSegmenter) {
        termCount = terms.count
        for (offset, term) in terms.enumerated() {
            for form in term.forms {
                guard let phrase = TokenSequence.phrase(form, segmenter) else { continue }
                let next = exchange(&buckets[Self.bucket(phrase[0])], with: Int32(forms.count))
                forms.append((phrase, offset, next))
            }
        }
    }

    private static func bucket(_ token: Int) -> Int { (token >> 1) & (bucketCount - 1) }

    /// Returns the frequency of each term, or an empty array if none occurs.
    /// - Parameter budget: is reduced by the tokens compared within phrases. The search ends when it is used up.
    func occurrences(in text: TokenSequence, budget: inout Int) -> [Int] {
        var found: [Int] = []
        for offset in text.offsets {
            var next = buckets[Self.bucket(text[offset])]
            while next >= 0, budget > 0 {
                let form = forms[Int(next)]
                next = form.next
                let matched = text.matchLength(of: form.phrase, at: offset)
                budget -= min(matched, form.phrase.count - 1)
                guard matched == form.phrase.count else { continue }
                if found.isEmpty { found = Array(repeating: 0, count: termCount) }
                found[form.term] += 1
            }
        }
        return found
    }
}
