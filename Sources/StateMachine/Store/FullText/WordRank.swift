import CSQLite

/// Implements the FTS5 function `word_rank(memories_fts)`, the lexical score of the default ranking.
///
/// It is BM25 as in FTS5's `rank`, with two differences. All forms of a word count as one term, because a rare form of
/// a common word is not a rare term. Length normalization is also weaker, because a long, chatty note that contains the
/// requested fact is still the right result.
///
/// The function tokenizes the text of a row that was selected by rowid, which is cheaper than searching every term's
/// postings. The caller supplies the IDF weights, because FTS5 would rescan the postings of every form for each query.
final class WordRank {
    /// One term of the query.
    struct Word {
        /// The term's forms without quotes, in the same order as in the FTS5 query.
        var forms: [String]
        /// The score of one occurrence in a row of average length (the IDF).
        var weight: Double
    }
    /// How well a text matches the terms. The better match has the higher rank.
    struct Match: Comparable {
        /// The BM25 score.
        var rank = 0.0
        /// The sum of the weights of the terms that the text has, however often.
        var weight = 0.0

        mutating func add(weight: Double, occurrences: Int, damping: Double) {
            guard occurrences > 0 else { return }
            rank += WordRank.rank(weight: weight, occurrences: occurrences, damping: damping)
            self.weight += weight
        }

        static func < (left: Match, right: Match) -> Bool { left.rank < right.rank }
    }
    /// The BM25 parameters k1 (term frequency saturation) and b (length normalization). FTS5 uses 0.75 for b, and so
    /// prefers a short, unrelated row to a long one that has the requested number.
    private static let saturation = 1.2
    private static let lengthShare = 0.3

    private let segmenter: TextSegmenter
    private var words: [Word] = []
    /// The average number of tokens per row.
    private var averageLength = 1.0
    /// The term frequency counter, created when the first text is read.
    private var counts: PhraseCounts?
    /// The bytes of text read for the current query.
    private var bytesRead = 0
    /// The cost of reading texts so far, in bytes. It includes phrase comparisons, because every token of a text could
    /// start a long phrase.
    var readingCost: Int { bytesRead + (counts?.comparisons ?? 0) }

    /// The match of the text that was read last. SQL returns only its rank.
    private(set) var lastMatch = Match()

    /// - Parameter segmenter: the tokenizer of the connection's full-text index.
    init(_ segmenter: TextSegmenter) { self.segmenter = segmenter }

    /// Registers the function with a connection. This object must outlive every query that calls it.
    func register(_ handle: OpaquePointer) -> Int32 {
        guard let fullText = mneme_sqlite_fts5(handle) else { return SQLITE_ERROR }
        return fullText.pointee.xCreateFunction(
            fullText, "word_rank", Unmanaged.passUnretained(self).toOpaque(),
            { interface, row, context, _, _ in
                guard let interface, let row, let rank = interface.pointee.xUserData(row) else { return }
                do throws(FullTextError) {
                    let rank = try Unmanaged<WordRank>.fromOpaque(rank).takeUnretainedValue()
                        .rankOfText(MatchedRow(interface: interface, row: row))
                    sqlite3_result_double(context, rank)
                } catch {
                    sqlite3_result_error_code(context, error.code)
                }
            }, nil)
    }

    /// Makes `word_rank` score against `words` for statements that are stepped within `body`.
    /// - Parameter averageLength: the average number of tokens per row.
    func with<Result>(
        _ words: [Word], averageLength: Double, _ body: () throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        self.words = words
        self.averageLength = averageLength
        counts = nil
        bytesRead = 0
        defer { self.words = [] }
        return try body()
    }

    /// Whether `rank(ofColumnsOf:)` can be used. That requires `word_rank` to have read one row, which initializes the
    /// counter.
    var readsColumns: Bool { counts != nil }

    /// Computes the same score as `word_rank`, without the cursor that FTS5 would open and close for each row.
    /// - Parameter row: a statement whose current row has the columns title, content and tags.
    func rank(ofColumnsOf row: Statement) -> Double {
        guard var counts = counts.take() else {
            preconditionFailure("`readsColumns` must be true before this call")
        }
        for column: Int32 in 0..<3 {
            let text = row.bytes(column)
            counts.read(text, segmenter)
            bytesRead += text.count
        }
        return rank(keeping: &counts)
    }

    private func rankOfText(_ row: MatchedRow) throws(FullTextError) -> Double {
        var counts = takeCounts()
        bytesRead += try row.read(into: &counts)
        return rank(keeping: &counts)
    }

    /// Scores the counted frequencies, then clears the counter and stores it for the next text.
    private func rank(keeping counts: inout PhraseCounts) -> Double {
        lastMatch = match(counts.occurrences, length: counts.length)
        counts.clear()
        self.counts = counts
        return lastMatch.rank
    }

    private func takeCounts() -> PhraseCounts {
        if let counts {
            // Drop this reference, so that the counter is mutated without a copy.
            self.counts = nil
            return counts
        }
        var counts = PhraseCounts(words: words.count)
        for (term, word) in words.enumerated() {
            for form in word.forms {
                counts.look(for: segmenter.words(of: form), word: term)
            }
        }
        return counts
    }

    /// Scores a row of `length` tokens from the frequency of each term.
    func match(_ occurrences: [Int], length: Int) -> Match {
        let damping = Self.damping(length: length, average: averageLength)
        return words.indices.reduce(into: Match()) { match, term in
            match.add(weight: words[term].weight, occurrences: occurrences[term], damping: damping)
        }
    }

    /// Returns the number of occurrences that give a term half of its highest rank in a text of `length` tokens.
    static func damping(length: Int, average: Double) -> Double {
        saturation * (1 - lengthShare + lengthShare * Double(length) / average)
    }

    /// Returns what one term adds to the rank of a text.
    static func rank(weight: Double, occurrences: Int, damping: Double) -> Double {
        weight * Double(occurrences) * (saturation + 1) / (Double(occurrences) + damping)
    }
}
