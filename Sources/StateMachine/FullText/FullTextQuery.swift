// Converts free text to an FTS5 query for the old (unicode61) full-text index, which a store uses until its rows are
// migrated (see `RowMigration.swift`). Every word is quoted, so that no input is parsed as syntax. `WordQuery` does the
// same for the current index.
//
// This is the query sanitizer of ai-memory v0.6.3. No quote, operator or NUL from the input may reach FTS5. A forget
// selects its memories with this query, so a change to what it matches needs a feature level.

/// Checks whether a text contains anything searchable.
public enum SearchText {
    /// Whether the text contains a letter, digit or emoji after FTS5 syntax and operators are removed.
    public static func hasWords(_ text: String) -> Bool {
        FullTextQuery.phrases(text).contains { word in
            word.unicodeScalars.contains { isTokenCharacter($0) || CharacterTable.isSymbol($0.value) }
        }
    }

    /// Whether the unicode61 tokenizer treats this scalar as part of a token.
    package static func isTokenCharacter(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter, .decimalNumber,
            .letterNumber, .otherNumber, .privateUse:
            true
        default: false
        }
    }
}

package enum FullTextQuery {
    package enum Join {
        /// OR, used by recall.
        case any
        /// AND, used by search.
        case all
    }

    /// The query used when no words remain. FTS5 tokenizes it as the word "empty".
    package static let fallback = PhraseQuery(groups: [["_empty_"]])
    /// Maximum number of tokens in a query, which bounds the work per request. Each part of `2026-03-09` counts as one.
    /// Further tokens are ignored.
    package static let wordsMax = 1_024

    package static func make(_ text: String, join: Join) -> PhraseQuery {
        let phrases = phrases(text)
        return phrases.isEmpty ? fallback : PhraseQuery(groups: phrases.map { [$0] }, join: join)
    }

    /// Splits the text into words and removes FTS5 operators and syntax characters, as v0.6.3 does.
    static func phrases(_ text: String) -> [String] {
        let words = visible(text).unicodeScalars.split { $0.properties.isWhitespace }.lazy.map(String.init)
        let phrases = words.filter { !isOperator($0) }.map { String($0.unicodeScalars.filter { !isSyntax($0) }) }
        var left = wordsMax
        return phrases.filter { !$0.isEmpty }.prefix(wordsMax).map { bounded($0, &left) }.filter { !$0.isEmpty }
    }

    /// Removes invisible code points.
    package static func visible(_ text: String) -> String {
        String(text.unicodeScalars.filter { !isInvisible($0) })
    }

    /// Truncates a phrase to at most `left` tokens, and subtracts the tokens used from `left`.
    private static func bounded(_ phrase: String, _ left: inout Int) -> String {
        let scalars = phrase.unicodeScalars
        var isInside = false
        for index in scalars.indices {
            let isOfWord = SearchText.isTokenCharacter(scalars[index])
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

    /// Invisible code points, which would split or hide words, and NUL, which would terminate the query.
    private static func isInvisible(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0, 0x00AD, 0x034F, 0x061C, 0x180E, 0x200B...0x200F, 0x202A...0x202E, 0x2060...0x2064, 0x2066...0x2069,
            0xFE00...0xFE0F, 0xFEFF:
            true
        default: false
        }
    }
}
