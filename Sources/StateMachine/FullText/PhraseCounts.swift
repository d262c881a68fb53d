/// How often the words of a question stand in one text.
///
/// Phrases are found in a stream of tokens, as the text index finds them. Cutting a text into tokens is left to the
/// index, for questions as for rows, so that the two agree.
struct PhraseCounts {
    /// Its bytes: the index tells apart what Unicode calls the same.
    typealias Token = [UInt8]

    private struct Phrase {
        /// Place of the word whose form it is.
        var word: Int
        var tokens: [Token]
    }
    private struct Begun {
        var phrase: Int
        var found: Int
    }
    private var phrases: [Phrase] = []
    /// By their first token.
    private var beginning: [Token: [Int]] = [:]
    /// By the trait of a token, whether a phrase begins with one that has it: most words of a text need no more.
    private var isTraitKnown = [Bool](repeating: false, count: 1 << 10)
    /// Phrases that the word here goes on with, and those that the word after it may.
    private var waiting: [Begun] = []
    private var begun: [Begun] = []
    /// Each word is counted in any of its forms.
    private(set) var occurrences: [Int]
    /// Tokens so far.
    private(set) var length = 0
    /// What all texts took beside reading them: comparisons with what phrases go on with.
    private(set) var comparisons = 0

    init(words: Int) { occurrences = Array(repeating: 0, count: words) }

    /// - Parameter tokens: of one form of the word; with none it stands nowhere.
    mutating func look(for tokens: [Token], word: Int) {
        guard let first = tokens.first else { return }
        beginning[first, default: []].append(phrases.count)
        phrases.append(Phrase(word: word, tokens: tokens))
        first.withUnsafeBytes { isTraitKnown[trait($0)] = true }
    }

    /// - Parameter isBeside: it stands where the last one stands, as the longer pieces of a text without blanks do.
    mutating func add(_ bytes: UnsafeRawBufferPointer, isBeside: Bool = false) {
        if !isBeside {
            length += 1
            swap(&waiting, &begun)
            begun.removeAll(keepingCapacity: true)
        }
        guard !waiting.isEmpty || isTraitKnown[trait(bytes)] else { return }
        comparisons += waiting.count
        let token = Token(bytes)
        for one in waiting where phrases[one.phrase].tokens[one.found] == token { advance(one) }
        for phrase in beginning[token] ?? [] { advance(Begun(phrase: phrase, found: 0)) }
    }

    /// From its length and three of its bytes.
    private func trait(_ token: UnsafeRawBufferPointer) -> Int {
        guard let first = token.first, let last = token.last else { return 0 }
        let bytes = Int(first) &* 961 &+ Int(last) &* 31 &+ Int(token[token.count / 2])
        return (bytes &* 7 &+ token.count) & (isTraitKnown.count - 1)
    }

    private mutating func advance(_ one: Begun) {
        let phrase = phrases[one.phrase]
        if one.found + 1 == phrase.tokens.count {
            occurrences[phrase.word] += 1
        } else {
            begun.append(Begun(phrase: one.phrase, found: one.found + 1))
        }
    }

    /// No phrase goes on from one column into the next.
    mutating func endColumn() {
        waiting.removeAll(keepingCapacity: true)
        begun.removeAll(keepingCapacity: true)
    }

    /// Ready for another text.
    mutating func clear() {
        endColumn()
        length = 0
        for word in occurrences.indices { occurrences[word] = 0 }
    }
}
