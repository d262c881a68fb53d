/// Extracts the search terms from a query and expands each into its inflected forms.
///
/// The full-text index is not stemmed, because `search` needs exact words, so recall queries all regular forms of a
/// word. English stop words are removed, unless the query has no other words.
struct RecallTerms {
    struct Term: Hashable {
        var word: String
        /// The word and its inflected forms. Empty if searching for them would be too expensive.
        var forms: [String]
    }
    /// The text that the terms come from.
    let context: String
    let terms: [Term]

    /// Maximum number of terms per query. Further terms are ignored.
    static let termsMax = 64
    private static let ngramsMax = 192
    /// Maximum number of compounds searched as phrases. A compound, such as a date, consists of several tokens. A
    /// phrase query scans the postings of all its tokens, however common, so for further compounds only the parts are
    /// searched.
    private static let compoundsMax = 8
    /// Maximum number of parts in a compound, because each part makes the phrase query slower.
    private static let partsMax = 16
    /// Maximum number of runs of letters and digits in a word, which marks such as vowel signs also separate.
    private static let fragmentsMax = 64
    /// Shorter words are not inflected.
    private static let inflectedLengthMin = 3

    /// - Parameter segmenter: the tokenizer of the full-text index.
    init(_ context: String, _ segmenter: TextSegmenter) {
        self.context = context
        var seen = Set<String>(minimumCapacity: 12)
        var names: Set<String> = []
        var words: [String] = []
        var startsSentence = true
        for written in context.unicodeScalars.split(whereSeparator: RecallTerms.isSeparator).map(String.init) {
            let word = RecallTerms.word(written)
            if !startsSentence, let name = RecallTerms.capitalizedNames[word], written.contains(name) {
                names.insert(word)
            }
            startsSentence = written.last.map { $0 == "." || $0 == "?" || $0 == "!" || $0 == ":" } ?? true
            guard !word.isEmpty else { continue }
            let segments = RecallTerms.segments(of: word, segmenter)
            // Text in a script without spaces yields one n-gram per character, so it gets a higher limit.
            let countMax = segments.count > 1 ? RecallTerms.ngramsMax : RecallTerms.termsMax
            for segment in segments where words.count < countMax && seen.insert(segment).inserted {
                words.append(segment)
            }
        }
        let contentWords = words.filter { !RecallTerms.stopWords.contains($0) || names.contains($0) }
        var known = Set<String>(minimumCapacity: 5 * words.count)
        terms = RecallTerms.terms(contentWords.isEmpty ? words : contentWords, &known)
    }

    /// - Parameter known: the words and forms already in the query. Another form of a known word adds no term.
    private static func terms(_ words: [String], _ known: inout Set<String>) -> [Term] {
        var terms: [Term] = []
        var compounds = 0
        for word in words where !known.contains(word) {
            var forms = forms(of: word)
            known.formUnion(forms)
            // A word of ASCII letters is one token in all its forms.
            if word.utf8.allSatisfy({ $0 >= 0x61 && $0 <= 0x7A }) {
                terms.append(Term(word: word, forms: forms))
                continue
            }
            let parts = split(word).count
            if parts > 1 { compounds += 1 }
            if compounds > compoundsMax || parts > partsMax { forms.removeAll { split($0).count > 1 } }
            forms.removeAll { $0.unicodeScalars.split { !SearchText.isTokenCharacter($0) }.count > fragmentsMax }
            terms.append(Term(word: word, forms: forms))
        }
        return terms
    }

    /// Returns the parts of a compound, as replacement terms for a compound that was not found. The parts may be joined
    /// only in the query, as in *lantern/lamp*. Parts with digits are omitted, because all parts of one date may occur
    /// in another date.
    /// - Parameters:
    ///   - countMax: further parts are ignored. A pasted table can be a single word with a hundred thousand parts.
    ///   - known: the words and forms already in the query. The new terms are added to it.
    static func parts(
        of term: Term, countMax: Int, _ known: inout Set<String>, _ segmenter: TextSegmenter
    ) -> [Term] {
        let words = segmenter.words(of: term.word).map { String(decoding: $0, as: UTF8.self) }
        let parts = words.filter { part in
            // Skip single letters: the *t* of *mustn't* would match every *don't*.
            part.utf8.count > 1 && !stopWords.contains(part)
                && !part.unicodeScalars.contains { $0.properties.generalCategory == .decimalNumber }
        }
        return terms(Array(parts.prefix(max(0, countMax))), &known)
    }

    private static func split(_ word: String) -> [String] {
        word.unicodeScalars.split { !isWordCharacter($0) }.map(String.init)
    }

    /// Whether a scalar separates words: whitespace, an en or em dash, or an ellipsis.
    private static func isSeparator(_ scalar: Unicode.Scalar) -> Bool {
        if scalar.isASCII { return scalar == " " || (0x09...0x0D).contains(scalar.value) }
        return scalar.properties.isWhitespace || ["\u{2013}", "\u{2014}", "\u{2026}"].contains(scalar)
    }

    /// Returns a word of the query as it is searched for.
    private static func word(_ written: String) -> String {
        if written.utf8.allSatisfy(isASCIIAlphanumeric) { return written.lowercased() }
        return symbolSuffixedWord(written) ?? trimmed(normalized(written))
    }

    private static func isASCIIAlphanumeric(_ byte: UInt8) -> Bool { (byte | 0x20) &- 0x61 < 26 || byte &- 0x30 < 10 }

    /// Lowercases a word, normalizes its apostrophes, and replaces the characters that would end an FTS5 phrase.
    private static func normalized(_ written: String) -> String {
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

    /// Recognizes words such as `C++` and `F#`, which are single tokens in the index and must not lose their suffix as
    /// punctuation.
    private static func symbolSuffixedWord(_ written: String) -> String? {
        guard written.utf8.contains(where: "+#".utf8.contains) else { return nil }
        let marks: Set<Character> = [",", ".", ";", ":", "?", "!", "(", ")", "\"", "'"]
        let word = String(written.lowercased().drop { marks.contains($0) }.prefix { !marks.contains($0) })
        guard word.utf8.count <= 3, let first = word.utf8.first, first &- 0x61 < 26 else { return nil }
        return word.dropFirst() == "++" || word.dropFirst() == "#" ? word : nil
    }

    /// Splits text in a script without spaces into the n-grams of the index, and removes accents from other words.
    private static func segments(of word: String, _ segmenter: TextSegmenter) -> [String] {
        if ComposedText.isASCII(word) { return [word] }
        let segments = segmenter.segments(of: word).map { symbolSuffixedWord($0) ?? withoutPunctuation($0) }
        return segments.filter { !$0.isEmpty }.map { segment in
            let words = segmenter.words(of: segment)
            return words.count == 1 ? String(decoding: words[0], as: UTF8.self) : segment
        }
    }

    /// Suffixes to strip from a word: a possessive, a contracted verb, or an optional plural such as `(s)`.
    private static let endings = ["'s", "'m", "'d", "'re", "'ve", "'ll", "(s", "(es"]

    /// Strips surrounding punctuation and any suffix in `endings`.
    private static func trimmed(_ phrase: String) -> String {
        let word = withoutPunctuation(phrase)
        guard let ending = endings.first(where: word.hasSuffix) else { return word }
        return withoutPunctuation(String(word.dropLast(ending.count)))
    }

    private static func withoutPunctuation(_ phrase: String) -> String {
        var scalars = phrase.unicodeScalars[...]
        while let last = scalars.last, !isWordCharacter(last) { scalars.removeLast() }
        while let first = scalars.first, !isWordCharacter(first) { scalars.removeFirst() }
        return String(scalars)
    }

    /// Whether a scalar is part of a word. Combining marks belong to the preceding letter, as they do in the index.
    private static func isWordCharacter(_ scalar: Unicode.Scalar) -> Bool {
        if scalar.isASCII { return isASCIIAlphanumeric(UInt8(scalar.value)) }
        return switch scalar.properties.generalCategory {
        case .nonspacingMark, .spacingMark: true
        default:
            scalar.properties.isAlphabetic || scalar.properties.numericType != nil
                || CharacterTable.isSymbol(scalar.value)
        }
    }

    // MARK: inflection

    /// Returns the regular inflections of an English word. A generated form that is not a real word only costs one
    /// index lookup.
    static func forms(of word: String) -> [String] {
        let bytes = word.utf8
        guard bytes.count >= inflectedLengthMin, bytes.allSatisfy({ $0 >= 0x61 && $0 <= 0x7A }) else {
            // The index splits words at invisible characters, which Persian uses. Also try the word without them,
            // because they may have been pasted by accident.
            let shown = FullTextQuery.visible(word)
            return shown == word ? [word] : [word] + forms(of: shown)
        }
        var forms: [String] = []
        forms.reserveCapacity(8)
        forms.append(word)
        for base in lookalikes.contains(word) ? [word] : bases(of: word) {
            if !forms.contains(base) { forms.append(base) }
            for form in inflections(of: base)
            where !forms.contains(form) && !lookalikes.contains(form) && !stopWords.contains(form) {
                forms.append(form)
            }
        }
        return forms
    }

    /// Returns the base forms from which the word may have been inflected.
    private static func bases(of word: String) -> [String] {
        var found = [word]
        func add(_ base: String) {
            if base.utf8.count >= inflectedLengthMin, !found.contains(base) { found.append(base) }
        }
        func stem(_ suffix: String, _ endings: [String]) {
            guard word.hasSuffix(suffix) else { return }
            let stem = String(word.dropLast(suffix.count))
            for ending in endings { add(stem + ending) }
            // *Herring* is not a form of *her*.
            if let short = undoubled(stem), !stopWords.contains(short) { add(short) }
        }
        if word.hasSuffix("ies") {
            stem("ies", ["y", "ie"])
        } else if word.hasSuffix("es") {
            // *Notes* is not a form of *not*.
            let stemmed = String(word.dropLast(2))
            stem("es", stemmed.hasSuffix("o") || endsInSibilant(stemmed) ? ["", "e"] : ["e"])
        } else if word.hasSuffix("s"), !word.hasSuffix("ss"), !word.hasSuffix("us"), !word.hasSuffix("is") {
            stem("s", [""])
        }
        func verb(_ suffix: String) {
            guard word.hasSuffix(suffix) else { return }
            // *Caring* comes from *care*, not from *car*, which would give *carring*.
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
        } else if endsInSibilant(base) {
            forms = [base + "es", base + "ed", base + "ing"]
        } else if base.hasSuffix("o") {
            forms.append(base + "es")
        } else if let doubled = doubled(base) {
            if doublesAlways(base) { forms = [base + "s"] }
            forms += [doubled + "ed", doubled + "ing"]
        }
        return forms
    }

    /// Whether the word ends in a sibilant, so that its plural ends in *es*.
    private static func endsInSibilant(_ word: String) -> Bool {
        ["s", "x", "z", "ch", "sh"].contains { word.hasSuffix($0) }
    }

    /// Removes a doubled final letter: `stopp` gives `stop`.
    private static func undoubled(_ stem: String) -> String? {
        let bytes = Array(stem.utf8)
        guard bytes.count >= 4, let last = bytes.last, bytes[bytes.count - 2] == last else { return nil }
        return String(stem.dropLast())
    }

    private static let vowels = Array("aeiou".utf8)

    /// Whether the final consonant is always doubled before a suffix. That holds only for words with one vowel;
    /// *visited* has a single *t*.
    private static func doublesAlways(_ word: String) -> Bool {
        doubled(word) != nil && word.utf8.count { vowels.contains($0) } == 1
    }

    /// Doubles the last letter of a word that ends in consonant, vowel, consonant: `stop` gives `stopp`.
    private static func doubled(_ base: String) -> String? {
        let bytes = Array(base.utf8)
        guard bytes.count >= 3, bytes.count <= 8, let last = bytes.last, !vowels.contains(last),
            !(UInt8(ascii: "w")...UInt8(ascii: "y")).contains(last), vowels.contains(bytes[bytes.count - 2]),
            !vowels.contains(bytes[bytes.count - 3])
        else { return nil }
        return base + String(decoding: [last], as: UTF8.self)
    }

    /// Words that look like inflections of unrelated words: *even*, *fee*, *good*, *new*, *out*, *see*, *she* and
    /// *wed*.
    private static let lookalikes: Set<String> = [
        "evening", "feed", "goods", "news", "outing", "seed", "shed", "wedding",
    ]

    /// Stop words that are names when they are capitalized like this in the middle of a sentence.
    private static let capitalizedNames = ["it": "IT", "may": "May", "us": "US", "will": "Will"]

    /// English stop words, which are common in questions and do not help to find the answer.
    static let stopWords: Set<String> = [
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
