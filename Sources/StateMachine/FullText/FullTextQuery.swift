// Free text as an FTS5 query for the former text index, which stores have until their rows are migrated
// (`RowMigration`): every word a quoted phrase, so that no text is syntax. `WordQuery` is for the index after it.
//
// This is the sanitiser of v0.6.3 (semantics §3.2). No quote, operator or NUL of the text may reach FTS5.

/// Whether a text holds anything that could be searched for.
public enum SearchText {
    public static func hasWords(_ text: String) -> Bool {
        FullTextQuery.phrases(text).contains { word in
            word.unicodeScalars.contains { isOfWord($0) || LetterTable.isSign($0.value) }
        }
    }

    /// What the tokenizer of the index (unicode61) makes words of.
    static func isOfWord(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter, .decimalNumber,
            .letterNumber, .otherNumber, .privateUse:
            true
        default: false
        }
    }
}

enum FullTextQuery {
    enum Join {
        /// OR: recall, similar titles.
        case any
        /// AND: search.
        case all
    }

    /// What is searched when nothing is left; FTS5 reads it as the word "empty".
    static let fallback = "\"_empty_\""
    /// Words of one query, each part of `2026-03-09` being one; further ones are ignored. Bounds the work of one request.
    static let wordsMax = 1_024

    static func make(_ text: String, join: Join) -> String {
        let phrases = phrases(text)
        if phrases.isEmpty { return fallback }
        return phrases.map { "\"\($0)\"" }.joined(separator: join == .any ? " OR " : " ")
    }

    /// The words without what has a meaning in FTS5's language, as v0.6.3 has them.
    static func phrases(_ text: String) -> [String] {
        let words = visible(text).unicodeScalars.split { $0.properties.isWhitespace }.lazy.map(String.init)
        let phrases = words.filter { !isOperator($0) }.map { String($0.unicodeScalars.filter { !isSyntax($0) }) }
        var left = wordsMax
        return phrases.filter { !$0.isEmpty }.prefix(wordsMax).map { bounded($0, &left) }.filter { !$0.isEmpty }
    }

    /// Without code points that show nothing.
    static func visible(_ text: String) -> String {
        String(text.unicodeScalars.filter { !isInvisible($0) })
    }

    /// The beginning of a phrase, with no more words than are left.
    private static func bounded(_ phrase: String, _ left: inout Int) -> String {
        let scalars = phrase.unicodeScalars
        var isInside = false
        for index in scalars.indices {
            let isOfWord = SearchText.isOfWord(scalars[index])
            if isOfWord, !isInside {
                if left == 0 { return String(scalars[..<index]) }
                left -= 1
            }
            isInside = isOfWord
        }
        return phrase
    }

    static func isOperator(_ word: String) -> Bool {
        guard word.utf8.count <= 4 else { return false }
        switch word.uppercased() {
        case "AND", "OR", "NOT", "NEAR": return true
        default: return false
        }
    }

    private static func isSyntax(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar {
        case "\"", "*", "^", "{", "}", "(", ")", ":", "|", "+": true
        default: false
        }
    }

    /// Code points that show nothing and would split or hide words; and NUL, which would end the query early.
    private static func isInvisible(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0, 0x00AD, 0x034F, 0x061C, 0x180E, 0x200B...0x200F, 0x202A...0x202E, 0x2060...0x2064, 0x2066...0x2069,
            0xFE00...0xFE0F, 0xFEFF:
            true
        default: false
        }
    }
}
