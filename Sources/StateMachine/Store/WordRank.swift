/// How well the words of a question stand in a row: `word_rank(memories_fts)`.
///
/// The function is BM25 as in FTS5's own `rank`, with two differences. All forms of a word are one word, because a rare
/// form of a common word is no rare word. And a long row loses less, because a note with small talk around the one
/// number that was asked for is the answer all the same.
///
/// A row that a query found has its matches in the index. For a row asked for by its number the text is read, which
/// costs less than to look it up in the list of every word. The caller says how common each word is, because FTS5 would
/// read the list of every form again for each query.
import CSQLite

final class WordRank {
    /// One word of the question.
    struct Word {
        /// As they stand in the query, without quotes, in its order.
        var forms: [String]
        /// What one occurrence in a row of average length counts.
        var weight: Double
    }
    /// How soon a word that comes again stops counting (k1), and how much the length of the row counts (b).
    private static let saturation = 1.2
    private static let lengthShare = 0.3

    private var words: [Word] = []
    /// Cuts them for the index of words; nil: the former index does that itself.
    private var cutter: WordCutter?
    /// This is the mean over all rows, in words. It is known from the first row of a query on.
    private var averageLength: Double?
    /// The words as the index cuts them; from the first text that is read.
    private var counts: PhraseCounts?
    /// Bytes of texts, since the words are these.
    private var bytesRead = 0
    /// What reading texts has cost, in bytes: a text may begin long phrases with every word.
    var readingCost: Int { bytesRead + (counts?.comparisons ?? 0) }

    /// Makes the function known to a connection, which this object has to outlive.
    func register(_ handle: OpaquePointer) -> Int32 {
        guard let fullText = mneme_sqlite_fts5(handle) else { return SQLITE_ERROR }
        return fullText.pointee.xCreateFunction(
            fullText, "word_rank", Unmanaged.passUnretained(self).toOpaque(),
            { interface, row, context, _, _ in
                guard let interface, let row, let rank = interface.pointee.xUserData(row) else { return }
                do throws(FullTextError) {
                    let rank = try Unmanaged<WordRank>.fromOpaque(rank).takeUnretainedValue()
                        .rank(MatchedRow(interface: interface.pointee, row: row))
                    sqlite3_result_double(context, rank)
                } catch {
                    sqlite3_result_error_code(context, error.code)
                }
            }, nil)
    }

    /// Statements that are stepped within `body` weigh `words`.
    /// - Parameters:
    ///   - cutter: of the index of words; nil for the former index.
    ///   - averageLength: nil takes that of all rows.
    func with<Result>(
        _ words: [Word], _ cutter: WordCutter?, averageLength: Double? = nil, _ body: () throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        self.words = words
        self.cutter = cutter
        self.averageLength = averageLength
        counts = nil
        bytesRead = 0
        defer { self.words = [] }
        return try body()
    }

    private func rank(_ row: MatchedRow) throws(FullTextError) -> Double {
        if averageLength == nil { averageLength = try row.averageLength() }
        guard row.isFound else { return try rankOfText(row) }
        let damping = damping(length: try row.length())
        var sum = 0.0
        var phrase: Int32 = 0
        for word in words {
            var occurrences = 0
            for _ in word.forms {
                occurrences += try row.occurrences(ofPhrase: phrase)
                phrase += 1
            }
            sum += Self.share(word, occurrences, damping)
        }
        return sum
    }

    private func rankOfText(_ row: MatchedRow) throws(FullTextError) -> Double {
        var counts = try takeCounts(row)
        bytesRead += try row.read(into: &counts)
        let damping = damping(length: counts.length)
        let sum = zip(words, counts.occurrences).reduce(0.0) { $0 + Self.share($1.0, $1.1, damping) }
        counts.clear()
        self.counts = counts
        return sum
    }

    private func takeCounts(_ row: MatchedRow) throws(FullTextError) -> PhraseCounts {
        if let counts {
            // Not shared while it changes.
            self.counts = nil
            return counts
        }
        var counts = PhraseCounts(words: words.count)
        for (place, word) in words.enumerated() {
            for form in word.forms {
                counts.look(for: try tokens(of: form, row), word: place)
            }
        }
        return counts
    }

    private func tokens(of form: String, _ row: MatchedRow) throws(FullTextError) -> [PhraseCounts.Token] {
        if let cutter { return cutter.words(of: form) }
        return try row.tokens(of: form)
    }

    private func damping(length: Int) -> Double {
        Self.saturation * (1 - Self.lengthShare + Self.lengthShare * Double(length) / (averageLength ?? 1))
    }

    private static func share(_ word: Word, _ occurrences: Int, _ damping: Double) -> Double {
        word.weight * Double(occurrences) * (saturation + 1) / (Double(occurrences) + damping)
    }
}
