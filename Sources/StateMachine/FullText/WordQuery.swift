/// Free text as an FTS5 query for the index of words: every word a quoted phrase, so that no text is syntax.
///
/// The query limits how much of a text is asked, and lets no quote or NUL of it reach FTS5. The index cuts the phrases
/// as it cut what is stored, so that `localhost:3000` is found where it stands.
enum WordQuery {
    /// What is searched when nothing is left. It matches no row.
    static let nothing = "\"\""

    /// - Parameter isLoose: of a text without blanks every piece counts for itself, as the words of other scripts do.
    static func make(_ text: String, join: FullTextQuery.Join, isLoose: Bool = false, _ cutter: WordCutter) -> String {
        var left = FullTextQuery.wordsMax
        var phrases: [String] = []
        // Each that is asked for twice would be looked for twice.
        var known: Set<[[UInt8]]> = []
        for phrase in self.phrases(text) {
            for part in isLoose ? cutter.pieces(of: phrase) : [phrase] {
                var part = part
                let words = cutter.words(of: part)
                guard !words.isEmpty, known.insert(words).inserted else { continue }
                var count = words.count
                let isLast = count >= left
                while count > left {
                    part = String(part.unicodeScalars.prefix(part.unicodeScalars.count / 2))
                    count = cutter.words(of: part).count
                }
                if count > 0 { phrases.append(part) }
                left -= count
                if isLast { return joined(phrases, join) }
            }
        }
        return joined(phrases, join)
    }

    private static func joined(_ phrases: [String], _ join: FullTextQuery.Join) -> String {
        if phrases.isEmpty { return nothing }
        return phrases.map { "\"\($0)\"" }.joined(separator: join == .any ? " OR " : " ")
    }

    /// v0.6.3 reads some words as operators and leaves them out; a question of nothing else asks for them.
    private static func phrases(_ text: String) -> [String] {
        let words = text.unicodeScalars.split { $0.properties.isWhitespace }.map { word in
            word.reduce(into: "") { $0.unicodeScalars.append($1 == "\"" || $1 == "\0" ? " " : $1) }
        }
        let telling = words.filter { !FullTextQuery.isOperator($0) }
        return telling.isEmpty ? words : telling
    }
}
