/// Shortens English memories for the reranker, whose time is proportional to the number of tokens that it reads.
///
/// It removes what rarely changes the model's judgement: filler words, punctuation inside sentences, and the dates and
/// serial numbers of a heading. Of a long text it keeps the part with the most words of the query. Negations stay.
struct CondensedText {
    private static let wordsMax = 40
    /// A heading in the content, such as `[8 May 2023] Ana:`, has at most this many words.
    private static let headingWordsMax = 10
    /// Words are compared by this many letters, so that most inflections match.
    private static let stemLength = 5

    private static let fillers = Set(
        """
        a about absolutely all also am an and any are as at be been but by can could did do for from had has have he \
        her here hey him his how i if in into is it its just lot me much my of oh on our out really she so some than \
        thanks that the their them then there these they this those to too totally up us very was we were what will \
        with would wow yeah you your
        """.split(separator: " ").map(String.init))
    private static let months = Set(
        """
        january february march april may june july august september october november december \
        jan feb mar apr jun jul aug sep sept oct nov dec
        """.split(separator: " ").map(String.init))
    private static let contractions = ["s", "m", "d", "re", "ve", "ll"]

    private struct Word {
        /// The word without the punctuation around it and without a contracted verb.
        var text: Substring
        /// `text` in lower case.
        let key: String
        /// The `.`, `?`, `!` or `:` after the word, or nothing.
        var mark: Substring
        let closesBracket: Bool

        init(_ written: Substring) {
            let start = written.drop { "\"'“‘([*".contains($0) }
            let ending = start.suffix(start.reversed().prefix { "\"'”’)]*,;.?!:…–—-|".contains($0) }.count)
            text = start[..<ending.startIndex]
            if let apostrophe = text.lastIndex(where: { $0 == "'" || $0 == "’" }),
                contractions.contains(String(text[apostrophe...].dropFirst()))
            {
                text = text[..<apostrophe]
            }
            key = text.lowercased()
            mark = ending.filter { ".?!:".contains($0) }.suffix(1)
            closesBracket = ending.contains("]")
        }

        var stem: Substring { key.prefix(stemLength) }

        /// Capitals make *IT* and *US* names.
        var isFiller: Bool {
            key.isEmpty || (fillers.contains(key) && !(text.count > 1 && text.allSatisfy(\.isUppercase)))
        }

        /// Whether it is a month, or numbers with a separator as in `2023-05-08`, `13:56` and `D1:3`.
        var isDate: Bool {
            months.contains(key) || key.split { "-/:".contains($0) }.count { $0.last?.isNumber == true } > 1
        }
    }

    private let queryStems: Set<Substring>

    init(for query: String) {
        queryStems = Set(Self.words(of: query.prefix(1_000)).filter { !$0.isFiller }.map(\.stem))
    }

    func of(title: String, content: String) -> String {
        var body = Self.words(of: content[...])
        // A title that repeats the start of the content adds nothing.
        var heading = content.hasPrefix(title) ? [] : Self.words(of: title[...])
        if let last = body.prefix(Self.headingWordsMax).firstIndex(where: { $0.mark == ":" || $0.closesBracket }),
            body[...last].contains(where: \.isDate)
        {
            heading += body[...last]
            body.removeSubrange(...last)
        }
        if heading.contains(where: \.isDate) {
            heading.removeAll { word in
                !queryStems.contains(word.stem)
                    && (word.isDate || word.key == "pm" || word.key.contains(where: \.isNumber))
            }
        }
        let kept = Self.withoutFillers(heading).prefix(Self.wordsMax) + bestPart(of: Self.withoutFillers(body))
        return kept.map { String($0.text + $0.mark) }.joined(separator: " ")
    }

    private static func words(of text: Substring) -> [Word] {
        text.split(whereSeparator: \.isWhitespace).map(Word.init)
    }

    /// The mark after a removed word moves to the word before it, so that sentences and questions keep their ends.
    private static func withoutFillers(_ words: [Word]) -> [Word] {
        var kept: [Word] = []
        for word in words {
            // A capitalized word before a colon is a speaker, such as *Will*.
            if !word.isFiller || (word.mark == ":" && word.text.first?.isUppercase == true) {
                kept.append(word)
            } else if kept.last?.mark.isEmpty == true {
                kept[kept.count - 1].mark = word.mark
            }
        }
        return kept
    }

    /// Returns the `wordsMax` consecutive words with the most different words of the query. Of several such parts in a
    /// row it takes the middle one, which leaves context on both sides, unless they begin with the text.
    private func bestPart(of words: [Word]) -> ArraySlice<Word> {
        guard words.count > Self.wordsMax else { return words[...] }
        let matches = words.indices.filter { queryStems.contains(words[$0].stem) }
        let counts = (0...words.count - Self.wordsMax).map { start in
            Set(matches.filter { (start..<start + Self.wordsMax).contains($0) }.map { words[$0].stem }).count
        }
        let most = counts.max()
        let best = counts.drop { $0 != most }.prefix { $0 == most }.indices
        return words[(best.lowerBound == 0 ? 0 : best.lowerBound + best.count / 2)...].prefix(Self.wordsMax)
    }
}
