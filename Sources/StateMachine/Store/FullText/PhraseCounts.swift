/// Counts the term frequencies of a query's terms in one text.
///
/// Phrases are matched in a stream of tokens, as the full-text index does. The index's tokenizer is used for both
/// queries and rows, so that the results agree.
struct PhraseCounts {
    /// Tokens are compared as bytes, because the index distinguishes canonically equivalent strings.
    typealias Token = [UInt8]

    private struct Phrase {
        /// The index of the query term of which this phrase is a form.
        var word: Int
        var tokens: [Token]
    }
    private struct PartialMatch {
        var phrase: Int
        var found: Int
    }
    private var phrases: [Phrase] = []
    /// Indexes into `phrases`, keyed by the phrase's first token.
    private var phrasesByFirstToken: [Token: [Int]] = [:]
    /// Indexed by `quickHash`: whether any phrase starts with a token that has this hash. It rules out most tokens of a
    /// text.
    private var prefilter = [Bool](repeating: false, count: 1 << 10)
    /// `waiting` holds the partial matches that the current token may extend, and `advanced` holds those for the next
    /// token.
    private var waiting: [PartialMatch] = []
    private var advanced: [PartialMatch] = []
    /// The frequency of each term, summed over its forms.
    private(set) var occurrences: [Int]
    /// The number of tokens read so far.
    private(set) var length = 0
    /// The number of comparisons with partial matches over all texts, which measures the work beyond reading them.
    private(set) var comparisons = 0

    init(words: Int) { occurrences = Array(repeating: 0, count: words) }

    /// Registers one form of the term with index `word`.
    /// - Parameter tokens: the form's tokens. A form without tokens never matches.
    mutating func look(for tokens: [Token], word: Int) {
        guard let first = tokens.first else { return }
        phrasesByFirstToken[first, default: []].append(phrases.count)
        phrases.append(Phrase(word: word, tokens: tokens))
        first.withUnsafeBytes { prefilter[quickHash($0)] = true }
    }

    /// Consumes all tokens of one column.
    mutating func read(_ text: UnsafeRawBufferPointer, _ segmenter: TextSegmenter) {
        _ = segmenter.tokenize(text, for: .document) { word, isColocated in
            add(word, isColocated: isColocated)
            return 0
        }
        endColumn()
    }

    /// Consumes the next token of the text.
    /// - Parameter isColocated: whether it has the same position as the previous token, as the longer n-grams of a
    ///   script without spaces do.
    mutating func add(_ bytes: UnsafeRawBufferPointer, isColocated: Bool = false) {
        if !isColocated {
            length += 1
            swap(&waiting, &advanced)
            advanced.removeAll(keepingCapacity: true)
        }
        guard !waiting.isEmpty || prefilter[quickHash(bytes)] else { return }
        comparisons += waiting.count
        let token = Token(bytes)
        for one in waiting where phrases[one.phrase].tokens[one.found] == token { advance(one) }
        for phrase in phrasesByFirstToken[token] ?? [] { advance(PartialMatch(phrase: phrase, found: 0)) }
    }

    /// Hashes a token's length and three of its bytes into an index for `prefilter`.
    private func quickHash(_ token: UnsafeRawBufferPointer) -> Int {
        guard let first = token.first, let last = token.last else { return 0 }
        let bytes = Int(first) &* 961 &+ Int(last) &* 31 &+ Int(token[token.count / 2])
        return (bytes &* 7 &+ token.count) & (prefilter.count - 1)
    }

    private mutating func advance(_ one: PartialMatch) {
        let phrase = phrases[one.phrase]
        if one.found + 1 == phrase.tokens.count {
            occurrences[phrase.word] += 1
        } else {
            advanced.append(PartialMatch(phrase: one.phrase, found: one.found + 1))
        }
    }

    /// Discards partial matches, because a phrase cannot span two columns.
    mutating func endColumn() {
        waiting.removeAll(keepingCapacity: true)
        advanced.removeAll(keepingCapacity: true)
    }

    /// Resets the counts for another text.
    mutating func clear() {
        endColumn()
        length = 0
        for word in occurrences.indices { occurrences[word] = 0 }
    }
}
