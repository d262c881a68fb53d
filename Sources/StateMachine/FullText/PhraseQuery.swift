/// A full-text query: groups of phrases, of which any or all must match. A group matches if one of its phrases does.
package struct PhraseQuery {
    /// The phrases contain no quotes. They are tokenized as documents are.
    package var groups: [[String]]
    package var join: FullTextQuery.Join

    package init(groups: [[String]], join: FullTextQuery.Join = .any) {
        self.groups = groups
        self.join = join
    }

    /// The query in FTS5's syntax.
    package var expression: String {
        let parts = groups.map { $0.map { "\"\($0)\"" }.joined(separator: " OR ") }
        if join == .any { return parts.joined(separator: " OR ") }
        // An implicit AND ignores phrases without tokens, but does not allow parentheses.
        if groups.allSatisfy({ $0.count == 1 }) { return parts.joined(separator: " ") }
        return parts.map { "(\($0))" }.joined(separator: " AND ")
    }
}
