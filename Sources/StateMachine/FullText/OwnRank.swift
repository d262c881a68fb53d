import CSQLite
import Foundation

/// FTS5's BM25, among all rows or as if the store held only some: `own_rank(memories_fts)`. Higher is better.
/// `may_lead(memories_fts)` says whether a row can still reach a score, without reading the row.
///
/// Like FTS5's `rank`, it walks the rows of each phrase once for a query, to learn how common the phrase is.
final class OwnRank {
    struct Rows {
        var count = 0
        /// In words.
        var averageLength = 1.0
        var contains: (Int64) -> Bool = { _ in false }
    }
    /// What is known of a row without SQLite.
    struct Facts {
        var mayPass = true
        /// In words.
        var length: Int?
        /// Its score is at most this much above its rank.
        var standingMax = Double.infinity
    }
    /// These are FTS5's k1, b and least weight.
    private static let saturation = 1.2
    private static let lengthShare = 0.75
    private static let weightMin = 1e-6

    /// A row that stays below this score is of no interest.
    var scoreMin = -Double.infinity
    /// nil: all.
    private var rows: Rows?
    private var facts: (Int64) -> Facts = { _ in Facts() }
    /// By phrase, from the first row of a query on.
    private var weights: [Double] = []
    private var averageLength = 1.0
    private var matches = 0

    /// Makes the functions known to a connection, which this object has to outlive.
    func register(_ handle: OpaquePointer) -> Int32 {
        guard let fullText = mneme_sqlite_fts5(handle) else { return SQLITE_ERROR }
        let owner = Unmanaged.passUnretained(self).toOpaque()
        let code = fullText.pointee.xCreateFunction(
            fullText, "own_rank", owner,
            { interface, row, context, _, _ in OwnRank.answer(interface, row, context, wantsRank: true) }, nil)
        guard code == SQLITE_OK else { return code }
        return fullText.pointee.xCreateFunction(
            fullText, "may_lead", owner,
            { interface, row, context, _, _ in OwnRank.answer(interface, row, context, wantsRank: false) }, nil)
    }

    /// Call it before each query.
    /// - Parameter rows: nil weighs among all.
    func begin(among rows: Rows?, known facts: @escaping (Int64) -> Facts) {
        self.rows = rows
        self.facts = facts
        weights = []
        scoreMin = -.infinity
    }

    /// Call it after each query, so that the rows are not kept.
    func end() { begin(among: nil) { _ in Facts() } }

    private static func answer(
        _ interface: UnsafePointer<Fts5ExtensionApi>?, _ row: OpaquePointer?, _ context: OpaquePointer?, wantsRank: Bool
    ) {
        guard let interface, let row, let owner = interface.pointee.xUserData(row) else { return }
        let own = Unmanaged<OwnRank>.fromOpaque(owner).takeUnretainedValue()
        let matched = MatchedRow(interface: interface, row: row)
        let facts = own.facts(matched.number)
        do throws(FullTextError) {
            guard wantsRank || facts.mayPass else { return sqlite3_result_int(context, 0) }
            // Until enough rows have passed SQL there is no score to reach, and a rank would be wasted.
            guard wantsRank || own.scoreMin > -.infinity else { return sqlite3_result_int(context, 1) }
            let rank = try own.rank(matched, length: facts.length)
            if wantsRank { return sqlite3_result_double(context, rank) }
            sqlite3_result_int(context, rank + facts.standingMax >= own.scoreMin ? 1 : 0)
        } catch {
            sqlite3_result_error_code(context, error.code)
        }
    }

    private func rank(_ row: MatchedRow, length: Int?) throws(FullTextError) -> Double {
        if weights.isEmpty { try weigh(row) }
        let length = Double(try row.length(known: length))
        let damping: Double = Self.saturation * (1 - Self.lengthShare + Self.lengthShare * length / averageLength)
        var sum = 0.0
        for (phrase, weight) in weights.enumerated() {
            let occurrences = Double(try row.occurrences(ofPhrase: Int32(phrase)))
            sum += weight * (occurrences * (Self.saturation + 1) / (occurrences + damping))
        }
        return sum
    }

    private func weigh(_ row: MatchedRow) throws(FullTextError) {
        let rowCount: Int
        if let rows {
            (rowCount, averageLength) = (rows.count, rows.averageLength)
        } else {
            (rowCount, averageLength) = (try row.rowCount(), try row.averageLength())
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
            let own = Unmanaged<OwnRank>.fromOpaque(owner).takeUnretainedValue()
            if own.rows?.contains(interface.pointee.xRowid(row)) ?? true { own.matches += 1 }
            return SQLITE_OK
        }
        guard code == SQLITE_OK else { throw FullTextError(code: code) }
    }
}
