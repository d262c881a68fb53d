/// The size of a set of texts, as BM25 needs it.
package struct TextTotals: Hashable {
    package var rows: Int
    package var tokens: Int

    package init(rows: Int = 0, tokens: Int = 0) {
        self.rows = rows
        self.tokens = tokens
    }

    /// The average number of tokens per row, which is always positive.
    package var averageLength: Double { Double(max(1, tokens)) / Double(max(1, rows)) }

    package mutating func add(length: Int) { self = TextTotals(rows: rows + 1, tokens: tokens + length) }
    package mutating func remove(length: Int) { self = TextTotals(rows: rows - 1, tokens: tokens - length) }
    package mutating func add(_ other: TextTotals, times factor: Int) {
        self = TextTotals(rows: rows + factor * other.rows, tokens: tokens + factor * other.tokens)
    }
}
