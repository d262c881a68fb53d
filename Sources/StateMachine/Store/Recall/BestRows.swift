/// Collects the best matches, preferring the newer row on a tie. Rows must be added in descending row order.
struct BestRows {
    let countMax: Int
    private var rows: [(row: Int64, match: WordRank.Match)] = []
    /// Rows with this rank or lower can no longer enter the collection.
    private(set) var least = -Double.infinity

    init(countMax: Int) { self.countMax = countMax }

    mutating func add(_ row: Int64, _ match: WordRank.Match) {
        guard match.rank > least else { return }
        rows.append((row, match))
        if rows.count >= 2 * countMax { cut() }
    }

    private mutating func cut() {
        rows.sort { ($0.match.rank, $0.row) > ($1.match.rank, $1.row) }
        if rows.count > countMax { rows.removeLast(rows.count - countMax) }
        least = rows.count == countMax ? rows.last?.match.rank ?? least : least
    }

    var scores: [Int64: WordRank.Match] {
        mutating get {
            cut()
            return Dictionary(rows.map { ($0.row, $0.match) }, uniquingKeysWith: max)
        }
    }
}
