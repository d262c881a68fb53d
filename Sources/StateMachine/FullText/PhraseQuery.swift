/// A full-text query: groups of phrases, of which any or all must match. A group matches if one of its phrases does.
struct PhraseQuery {
    /// The phrases contain no quotes. They are tokenized as documents are.
    var groups: [[String]]
    var join = FullTextQuery.Join.any

    /// The query in FTS5's syntax.
    var expression: String {
        let parts = groups.map { $0.map { "\"\($0)\"" }.joined(separator: " OR ") }
        if join == .any { return parts.joined(separator: " OR ") }
        // An implicit AND ignores phrases without tokens, but does not allow parentheses.
        if groups.allSatisfy({ $0.count == 1 }) { return parts.joined(separator: " ") }
        return parts.map { "(\($0))" }.joined(separator: " AND ")
    }
}
