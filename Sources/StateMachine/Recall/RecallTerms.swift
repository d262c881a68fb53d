/// The words of a question that its answer may hold, each with its other forms.
///
/// The index holds words as they were written, which is what `search` needs, so recall asks for all regular forms of a
/// word. English question and filler words are left out, unless the question has no others: then all are asked for.
struct RecallTerms {
    struct Term: Hashable {
        var word: String
        /// What is looked for: the word and its other forms. Empty when that would take too long.
        var forms: [String]
    }
    let terms: [Term]

    /// Words of one question; further ones are ignored.
    static let termsMax = 64
    private static let runPiecesMax = 192
    /// Words that are several to the index, such as a date, and are asked for as they stand. To find them takes a walk
    /// through the rows of their parts, common as these may be, so of further ones only the parts are asked for.
    private static let compoundsMax = 8
    /// One such word has at most this many parts, because the walk takes longer with each.
    private static let partsMax = 16
    /// The same of what is one word to its readers: the index cuts Thai and Hindi at the signs of their vowels.
    private static let piecesMax = 64
    /// Shorter words have no forms.
    private static let inflectedLengthMin = 3

    /// - Parameter cutter: of the index of words; nil for the former index.
    init(_ context: String, _ cutter: WordCutter? = nil) {
        var seen: Set<String> = []
        var names: Set<String> = []
        var words: [String] = []
        var startsSentence = true
        for written in context.unicodeScalars.split(whereSeparator: RecallTerms.isGap).map(String.init) {
            let word = RecallTerms.signed(written) ?? RecallTerms.trimmed(RecallTerms.plain(written))
            if !startsSentence, let name = RecallTerms.namesakes[word], written.contains(name) { names.insert(word) }
            startsSentence = written.last.map { ".?!:".contains($0) } ?? true
            guard !word.isEmpty else { continue }
            let pieces = cutter.map { RecallTerms.pieces(of: word, $0) } ?? [word]
            // A text without blanks has a piece for each of its characters.
            let countMax = pieces.count > 1 ? RecallTerms.runPiecesMax : RecallTerms.termsMax
            for piece in pieces where words.count < countMax && seen.insert(piece).inserted { words.append(piece) }
        }
        let telling = words.filter { !RecallTerms.fillers.contains($0) || names.contains($0) }
        var known: Set<String> = []
        terms = RecallTerms.terms(telling.isEmpty ? words : telling, &known)
    }

    /// - Parameter known: words that are asked for, each with its forms; two forms of one word are one word.
    private static func terms(_ words: [String], _ known: inout Set<String>) -> [Term] {
        var terms: [Term] = []
        var compounds = 0
        for word in words where !known.contains(word) {
            var forms = forms(of: word)
            known.formUnion(forms)
            let parts = split(word).count
            if parts > 1 { compounds += 1 }
            if compounds > compoundsMax || parts > partsMax { forms.removeAll { split($0).count > 1 } }
            forms.removeAll { $0.unicodeScalars.split { !SearchText.isOfWord($0) }.count > piecesMax }
            terms.append(Term(word: word, forms: forms))
        }
        return terms
    }

    /// What to ask for instead of a word that was not found as it stands: perhaps only the question joins its parts, as in
    /// *lantern/lamp*. Parts with digits are left out: all those of a date may stand in another date.
    /// - Parameters:
    ///   - countMax: further ones are ignored: a pasted table may be one word with a hundred thousand.
    ///   - known: as above.
    static func parts(
        of term: Term, countMax: Int, _ known: inout Set<String>, _ cutter: WordCutter? = nil
    ) -> [Term] {
        let words = cutter.map { $0.words(of: term.word).map { String(decoding: $0, as: UTF8.self) } }
        let parts = (words ?? split(term.word)).filter { part in
            // The *t* of *mustn't* stands in every *don't*.
            part.utf8.count > 1 && !fillers.contains(part)
                && !part.unicodeScalars.contains { $0.properties.generalCategory == .decimalNumber }
        }
        return terms(Array(parts.prefix(max(0, countMax))), &known)
    }

    private static func split(_ word: String) -> [String] {
        word.unicodeScalars.split { !isOfWord($0) }.map(String.init)
    }

    /// White space, and what separates words without any.
    private static func isGap(_ scalar: Unicode.Scalar) -> Bool {
        scalar.properties.isWhitespace || ["\u{2013}", "\u{2014}", "\u{2026}"].contains(scalar)
    }

    /// In lower case, with one kind of apostrophe, and without what would end a phrase.
    private static func plain(_ written: String) -> String {
        var plain = String.UnicodeScalarView()
        plain.append(
            contentsOf: written.lowercased().unicodeScalars.map { scalar in
                switch scalar {
                case "\"", "\0": " "
                case "\u{2019}": "'"
                default: scalar
                }
            })
        return String(plain)
    }

    /// `C++` and `F#` are words to the index, and would lose their ends as punctuation.
    private static func signed(_ written: String) -> String? {
        let marks: Set<Character> = [",", ".", ";", ":", "?", "!", "(", ")", "\"", "'"]
        let word = String(written.lowercased().drop { marks.contains($0) }.prefix { !marks.contains($0) })
        guard word.utf8.count <= 3, let first = word.utf8.first, first &- 0x61 < 26 else { return nil }
        return word.dropFirst() == "++" || word.dropFirst() == "#" ? word : nil
    }

    /// Cuts a text without blanks into the pieces that the index has, and takes the accents off a word.
    private static func pieces(of word: String, _ cutter: WordCutter) -> [String] {
        if ComposedText.isASCII(word) { return [word] }
        let pieces = cutter.pieces(of: word).map { signed($0) ?? withoutPunctuation($0) }
        return pieces.filter { !$0.isEmpty }.map { piece in
            let words = cutter.words(of: piece)
            return words.count == 1 ? String(decoding: words[0], as: UTF8.self) : piece
        }
    }

    /// What a word may end with beside itself: a genitive, a short verb, a plural that is left open.
    private static let endings = ["'s", "'m", "'d", "'re", "'ve", "'ll", "(s", "(es"]

    /// Without such an ending, and without punctuation around it.
    private static func trimmed(_ phrase: String) -> String {
        let word = withoutPunctuation(phrase)
        guard let ending = endings.first(where: word.hasSuffix) else { return word }
        return withoutPunctuation(String(word.dropLast(ending.count)))
    }

    private static func withoutPunctuation(_ phrase: String) -> String {
        var scalars = phrase.unicodeScalars[...]
        while let last = scalars.last, !isOfWord(last) { scalars.removeLast() }
        while let first = scalars.first, !isOfWord(first) { scalars.removeFirst() }
        return String(scalars)
    }

    /// Accents that stand by themselves belong to the letter before them, to the index as well.
    private static func isOfWord(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .nonspacingMark, .spacingMark: true
        default:
            scalar.properties.isAlphabetic || scalar.properties.numericType != nil || LetterTable.isSign(scalar.value)
        }
    }

    // MARK: inflection

    /// The regular forms of an English word. A form that is no word costs a look into the index and finds nothing.
    static func forms(of word: String) -> [String] {
        let bytes = Array(word.utf8)
        guard bytes.count >= inflectedLengthMin, bytes.allSatisfy({ $0 >= 0x61 && $0 <= 0x7A }) else {
            // The index splits words at characters that show nothing, as Persian has them; a pasted one means nothing.
            let shown = FullTextQuery.visible(word)
            return shown == word ? [word] : [word] + forms(of: shown)
        }
        var forms = [word]
        for base in lookalikes.contains(word) ? [word] : bases(of: word) {
            let others = inflections(of: base).filter { !lookalikes.contains($0) && !fillers.contains($0) }
            for form in [base] + others where !forms.contains(form) { forms.append(form) }
        }
        return forms
    }

    /// What the word may be a form of.
    private static func bases(of word: String) -> [String] {
        var found = [word]
        func add(_ base: String) {
            if base.utf8.count >= inflectedLengthMin, !found.contains(base) { found.append(base) }
        }
        func stem(_ suffix: String, _ endings: [String]) {
            guard word.hasSuffix(suffix) else { return }
            let stem = String(word.dropLast(suffix.count))
            for ending in endings { add(stem + ending) }
            // *Herring* is no form of *her*.
            if let short = undoubled(stem), !fillers.contains(short) { add(short) }
        }
        if word.hasSuffix("ies") {
            stem("ies", ["y", "ie"])
        } else if word.hasSuffix("es") {
            // *Notes* is no form of *not*.
            let stemmed = word.dropLast(2)
            stem("es", stemmed.hasSuffix("o") || hisses(stemmed) ? ["", "e"] : ["e"])
        } else if word.hasSuffix("s"), !word.hasSuffix("ss"), !word.hasSuffix("us"), !word.hasSuffix("is") {
            stem("s", [""])
        }
        func verb(_ suffix: String) {
            // *Caring* is no form of *car*, which would be *carring*: an e was lost.
            stem(suffix, doublesAlways(String(word.dropLast(suffix.count))) ? ["e"] : ["", "e"])
        }
        if word.hasSuffix("ied") {
            stem("ied", ["y", "ie"])
        } else {
            verb("ed")
        }
        verb("ing")
        return found
    }

    private static func inflections(of base: String) -> [String] {
        var forms = [base + "s", base + "ed", base + "ing"]
        if base.hasSuffix("ee") {
            forms = [base + "s", base + "d", base + "ing"]
        } else if base.hasSuffix("e") {
            let stem = String(base.dropLast())
            forms = [base + "s", base + "d", stem + "ing"]
        } else if base.hasSuffix("y"), let before = base.dropLast().last, !"aeiou".contains(before) {
            let stem = String(base.dropLast())
            forms = [stem + "ies", stem + "ied", base + "ing"]
        } else if hisses(base) {
            forms = [base + "es", base + "ed", base + "ing"]
        } else if base.hasSuffix("o") {
            forms.append(base + "es")
        } else if let doubled = doubled(base) {
            if doublesAlways(base) { forms = [base + "s"] }
            forms += [doubled + "ed", doubled + "ing"]
        }
        return forms
    }

    /// Its plural ends in *es*.
    private static func hisses(_ word: some StringProtocol) -> Bool {
        ["s", "x", "z", "ch", "sh"].contains { word.hasSuffix($0) }
    }

    /// `stopp` gives `stop`.
    private static func undoubled(_ stem: String) -> String? {
        let bytes = Array(stem.utf8)
        guard bytes.count >= 4, let last = bytes.last, bytes[bytes.count - 2] == last else { return nil }
        return String(stem.dropLast())
    }

    private static let vowels = Array("aeiou".utf8)

    /// With one vowel; *visited* has one *t*.
    private static func doublesAlways(_ word: String) -> Bool {
        doubled(word) != nil && word.utf8.count { vowels.contains($0) } == 1
    }

    /// `stop` gives `stopp`: a consonant after one vowel after a consonant.
    private static func doubled(_ base: String) -> String? {
        let bytes = Array(base.utf8)
        guard bytes.count >= 3, bytes.count <= 8, let last = bytes.last, !vowels.contains(last),
            !Array("wxy".utf8).contains(last), vowels.contains(bytes[bytes.count - 2]),
            !vowels.contains(bytes[bytes.count - 3])
        else { return nil }
        return base + String(decoding: [last], as: UTF8.self)
    }

    /// They look like forms of words that have nothing to do with them: of *even*, *fee*, *good*, *new*, *out*, *see*,
    /// *she* and *wed*.
    private static let lookalikes: Set<String> = [
        "evening", "feed", "goods", "news", "outing", "seed", "shed", "wedding",
    ]

    /// Fillers that are names when they are written so inside a sentence.
    private static let namesakes = ["it": "IT", "may": "May", "us": "US", "will": "Will"]

    /// Words that stand in questions and say nothing of their answers.
    static let fillers: Set<String> = [
        "a", "about", "after", "again", "ain't", "all", "also", "am", "an", "and", "any", "are", "aren't",
        "as", "at", "be", "been", "before", "being", "but", "by", "can", "can't", "could", "couldn't", "did",
        "didn't", "do", "does", "doesn't", "doing", "don't", "during", "for", "from", "get", "give", "had",
        "hadn't", "has", "hasn't", "have", "haven't", "he", "her", "hers", "him", "his", "how", "i", "if",
        "in", "into", "is", "isn't", "it", "its", "just", "kind", "know", "many", "may", "me", "might",
        "mightn't", "mine", "much", "must", "mustn't", "my", "near", "needn't", "no", "not", "of", "on", "or",
        "our", "ours", "please", "remember", "shall", "shan't", "she", "should", "shouldn't", "so", "some",
        "tell", "than", "that", "the", "their", "theirs", "them", "then", "there", "these", "they", "thing",
        "things", "this", "those", "to", "us", "was", "wasn't", "we", "were", "weren't", "what", "when",
        "where", "which", "while", "who", "whom", "whose", "why", "will", "with", "won't", "would",
        "wouldn't", "you", "your", "yours",
    ]
}
