/// The size of a set of texts, as BM25 needs it.
struct TextTotals: Hashable {
    var rows = 0
    var tokens = 0

    /// The average number of tokens per row, which is always positive.
    var averageLength: Double { Double(max(1, tokens)) / Double(max(1, rows)) }

    mutating func add(length: Int) { self = TextTotals(rows: rows + 1, tokens: tokens + length) }
    mutating func remove(length: Int) { self = TextTotals(rows: rows - 1, tokens: tokens - length) }
    mutating func add(_ other: TextTotals, times factor: Int) {
        self = TextTotals(rows: rows + factor * other.rows, tokens: tokens + factor * other.tokens)
    }
}
