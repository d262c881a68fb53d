import CSQLite

/// How well the words of a question stand in a row: `word_rank(memories_fts)`.
///
/// The function is BM25 as in FTS5's own `rank`, with two differences. All forms of a word are one word, because a rare
/// form of a common word is no rare word. And a long row loses less, because a note with small talk around the one
/// number that was asked for is the answer all the same.
///
/// A row that a query found has its matches in the index. For a row asked for by its number the text is read, which
/// costs less than to look it up in the list of every word. The caller says how common each word is, because FTS5 would
/// read the list of every form again for each query.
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
    /// A row that a query found may get any rank up to this one if its own is no higher. That spares looking up its length.
    var rankOfNoInterest = -Double.infinity
    /// Tells the length of a row that a query found, if that is known without a lookup.
    var knownLength: (Int64) -> Int? = { _ in nil }
    /// By word, in the row that is being ranked.
    private var occurrences: [Int] = []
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
                        .rank(MatchedRow(interface: interface, row: row))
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
        rankOfNoInterest = -.infinity
        occurrences = Array(repeating: 0, count: words.count)
        defer { (self.words, knownLength) = ([], { _ in nil }) }
        return try body()
    }

    private func rank(_ row: MatchedRow) throws(FullTextError) -> Double {
        if averageLength == nil { averageLength = try row.averageLength() }
        guard row.isFound else { return try rankOfText(row) }
        var phrase: Int32 = 0
        for place in words.indices {
            var count = 0
            for _ in 0..<words[place].forms.count {
                count += try row.occurrences(ofPhrase: phrase)
                phrase += 1
            }
            occurrences[place] = count
        }
        // The shorter a row, the higher its rank.
        let rankMax = rank(occurrences, length: 0)
        if rankMax <= rankOfNoInterest { return rankMax }
        return rank(occurrences, length: try row.length(known: knownLength(row.number)))
    }

    /// Whether `rank(ofColumnsOf:)` can be used: `word_rank` has read a row, and so knows the words and the average length.
    var readsColumns: Bool { cutter != nil && counts != nil }

    /// The rank that `word_rank` gives, without the cursor that FTS5 would open and close for each row.
    /// - Parameter row: stands on title, content and tags.
    func rank(ofColumnsOf row: Statement) -> Double {
        guard let cutter, var counts = counts.take() else { preconditionFailure("ask `readsColumns` first") }
        for column: Int32 in 0..<3 {
            row.withBytes(column) { text in
                _ = cutter.cut(text, for: .text) { word, isBeside in
                    counts.add(word, isBeside: isBeside)
                    return 0
                }
                bytesRead += text.count
            }
            counts.endColumn()
        }
        return rank(keeping: &counts)
    }

    private func rankOfText(_ row: MatchedRow) throws(FullTextError) -> Double {
        var counts = try takeCounts(row)
        bytesRead += try row.read(into: &counts)
        return rank(keeping: &counts)
    }

    /// Ranks what was counted, and keeps the counter for the next text.
    private func rank(keeping counts: inout PhraseCounts) -> Double {
        let sum = rank(counts.occurrences, length: counts.length)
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

    private func rank(_ occurrences: [Int], length: Int) -> Double {
        let damping =
            Self.saturation * (1 - Self.lengthShare + Self.lengthShare * Double(length) / (averageLength ?? 1))
        return words.indices.reduce(0) { sum, place in
            let count = Double(occurrences[place])
            return sum + words[place].weight * count * (Self.saturation + 1) / (count + damping)
        }
    }
}
