import CSQLite
import Foundation

/// Implements the FTS5 functions `own_rank(memories_fts)` and `may_lead(memories_fts)`.
///
/// `own_rank` is FTS5's BM25 with higher scores being better, and with statistics from either all rows or a subset.
/// `may_lead` checks whether a row can still reach `scoreMin`, without reading the row. Like FTS5's `rank`, they scan
/// each phrase's postings once per query to compute its document frequency.
final class ScopedRank {
    /// The subset of rows from which the BM25 statistics are computed.
    struct Rows {
        var count = 0
        /// The average number of tokens per row.
        var averageLength = 1.0
        var contains: (Int64) -> Bool = { _ in false }
    }
    /// Information about a row that is available without querying SQLite.
    struct RowInfo {
        var mayPass = true
        /// The row's token count, if known.
        var length: Int?
        /// An upper bound on the amount by which the row's total score exceeds its BM25 score.
        var bonusMax = Double.infinity
    }
    /// FTS5's BM25 parameters: k1, b and the minimum IDF.
    private static let saturation = 1.2
    private static let lengthShare = 0.75
    private static let weightMin = 1e-6

    /// The pruning threshold: `may_lead` rejects rows that cannot reach this score.
    var scoreMin = -Double.infinity
    /// nil to use all rows.
    private var rows: Rows?
    private var rowInfo: (Int64) -> RowInfo = { _ in RowInfo() }
    /// The IDF of each phrase, computed at the first row of a query.
    private var weights: [Double] = []
    private var averageLength = 1.0
    private var matches = 0

    /// Registers the functions with a connection. This object must outlive the connection.
    func register(_ handle: OpaquePointer) -> Int32 {
        guard let fullText = mneme_sqlite_fts5(handle) else { return SQLITE_ERROR }
        let owner = Unmanaged.passUnretained(self).toOpaque()
        let code = fullText.pointee.xCreateFunction(
            fullText, "own_rank", owner,
            { interface, row, context, _, _ in ScopedRank.evaluate(interface, row, context, wantsRank: true) }, nil)
        guard code == SQLITE_OK else { return code }
        return fullText.pointee.xCreateFunction(
            fullText, "may_lead", owner,
            { interface, row, context, _, _ in ScopedRank.evaluate(interface, row, context, wantsRank: false) }, nil)
    }

    /// Resets the state. Call it before each query.
    /// - Parameter rows: the rows from which to compute statistics; nil for all rows.
    func begin(among rows: Rows?, known lookup: @escaping (Int64) -> RowInfo) {
        self.rows = rows
        self.rowInfo = lookup
        weights = []
        scoreMin = -.infinity
    }

    /// Releases the query's captured state. Call it after each query.
    func end() { begin(among: nil) { _ in RowInfo() } }

    private static func evaluate(
        _ interface: UnsafePointer<Fts5ExtensionApi>?, _ row: OpaquePointer?, _ context: OpaquePointer?, wantsRank: Bool
    ) {
        guard let interface, let row, let owner = interface.pointee.xUserData(row) else { return }
        let own = Unmanaged<ScopedRank>.fromOpaque(owner).takeUnretainedValue()
        let matched = MatchedRow(interface: interface, row: row)
        let info = own.rowInfo(matched.number)
        do throws(FullTextError) {
            guard wantsRank || info.mayPass else { return sqlite3_result_int(context, 0) }
            // There is no threshold until enough rows have passed the SQL conditions, so skip computing the score.
            guard wantsRank || own.scoreMin > -.infinity else { return sqlite3_result_int(context, 1) }
            let rank = try own.rank(matched, length: info.length)
            if wantsRank { return sqlite3_result_double(context, rank) }
            sqlite3_result_int(context, rank + info.bonusMax >= own.scoreMin ? 1 : 0)
        } catch {
            sqlite3_result_error_code(context, error.code)
        }
    }

    private func rank(_ row: MatchedRow, length: Int?) throws(FullTextError) -> Double {
        if weights.isEmpty { try computeWeights(row) }
        let length = Double(try row.length(known: length))
        let damping: Double = Self.saturation * (1 - Self.lengthShare + Self.lengthShare * length / averageLength)
        var sum = 0.0
        for (phrase, weight) in weights.enumerated() {
            let occurrences = Double(try row.occurrences(ofPhrase: Int32(phrase)))
            sum += weight * (occurrences * (Self.saturation + 1) / (occurrences + damping))
        }
        return sum
    }

    private func computeWeights(_ row: MatchedRow) throws(FullTextError) {
        let rowCount: Int
        if let rows {
            rowCount = rows.count
            averageLength = rows.averageLength
        } else {
            rowCount = try row.rowCount()
            averageLength = try row.averageLength()
        }
        for phrase in 0..<row.phraseCount {
            try countMatches(ofPhrase: phrase, row)
            let others = Double(max(0, rowCount - matches))
            weights.append(max(Self.weightMin, log((others + 0.5) / (Double(matches) + 0.5))))
        }
    }

    private func countMatches(ofPhrase phrase: Int32, _ matched: MatchedRow) throws(FullTextError) {
        matches = 0
        let owner = Unmanaged.passUnretained(self).toOpaque()
        let code = matched.interface.pointee.xQueryPhrase(matched.row, phrase, owner) { interface, row, owner in
            guard let interface, let owner else { return SQLITE_ERROR }
            let own = Unmanaged<ScopedRank>.fromOpaque(owner).takeUnretainedValue()
            if own.rows?.contains(interface.pointee.xRowid(row)) ?? true { own.matches += 1 }
            return SQLITE_OK
        }
        guard code == SQLITE_OK else { throw FullTextError(code: code) }
    }
}
