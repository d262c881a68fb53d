/// Converts free text to an FTS5 query for the current full-text index. Every word is quoted, so that no input is
/// parsed as syntax.
///
/// The number of tokens is limited, and no quote or NUL from the input reaches FTS5. FTS5 tokenizes each phrase as it
/// does documents, so that `localhost:3000` matches as written.
///
/// A forget selects its memories with this query, so a change to what it matches needs a feature level.
package enum WordQuery {
    /// The query used when no words remain. It matches no row.
    static let nothing = PhraseQuery(groups: [[""]])

    /// - Parameter isLoose: in scripts without spaces, makes each n-gram a separate phrase, like the words of other
    ///   scripts.
    package static func make(
        _ text: String, join: FullTextQuery.Join, isLoose: Bool = false, _ segmenter: TextSegmenter
    ) -> PhraseQuery {
        var left = FullTextQuery.wordsMax
        var phrases: [String] = []
        // Remove duplicate phrases, because FTS5 would search for each one separately.
        var known: Set<[[UInt8]]> = []
        for phrase in self.phrases(text) {
            for part in isLoose ? segmenter.segments(of: phrase) : [phrase] {
                var part = part
                let words = segmenter.words(of: part)
                guard !words.isEmpty, known.insert(words).inserted else { continue }
                var count = words.count
                let isLast = count >= left
                while count > left {
                    part = String(part.unicodeScalars.prefix(part.unicodeScalars.count / 2))
                    count = segmenter.words(of: part).count
                }
                if count > 0 { phrases.append(part) }
                left -= count
                if isLast { return joined(phrases, join) }
            }
        }
        return joined(phrases, join)
    }

    private static func joined(_ phrases: [String], _ join: FullTextQuery.Join) -> PhraseQuery {
        phrases.isEmpty ? nothing : PhraseQuery(groups: phrases.map { [$0] }, join: join)
    }

    /// Splits the text into words. The operators AND, OR, NOT and NEAR are dropped, as in ai-memory v0.6.3, unless the
    /// query has no other words.
    package static func phrases(_ text: String) -> [String] {
        let words = text.unicodeScalars.split { $0.properties.isWhitespace }.map { word in
            word.reduce(into: "") { $0.unicodeScalars.append($1 == "\"" || $1 == "\0" ? " " : $1) }
        }
        let operands = words.filter { !FullTextQuery.isOperator($0) }
        return operands.isEmpty ? words : operands
    }
}
