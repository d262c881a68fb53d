/// FTS5's BM25 as if the store held only some of its rows: `own_rank(memories_fts)`. Higher is better.
///
/// Like FTS5's `rank`, it walks the rows of each phrase once for a query, to learn how common the phrase is.
import CSQLite
import Foundation

final class OwnRank {
    struct Rows {
        var count = 0
        /// In words.
        var averageLength = 1.0
        var contains: (Int64) -> Bool = { _ in false }
    }
    /// These are FTS5's k1, b and least weight.
    private static let saturation = 1.2
    private static let lengthShare = 0.75
    private static let weightMin = 1e-6

    private var rows = Rows()
    /// By phrase, from the first row of a query on.
    private var weights: [Double] = []
    private var matches = 0

    /// Makes the function known to a connection, which this object has to outlive.
    func register(_ handle: OpaquePointer) -> Int32 {
        guard let fullText = mneme_sqlite_fts5(handle) else { return SQLITE_ERROR }
        return fullText.pointee.xCreateFunction(
            fullText, "own_rank", Unmanaged.passUnretained(self).toOpaque(),
            { interface, row, context, _, _ in
                guard let interface, let row, let rank = interface.pointee.xUserData(row) else { return }
                do throws(FullTextError) {
                    let rank = try Unmanaged<OwnRank>.fromOpaque(rank).takeUnretainedValue()
                        .rank(MatchedRow(interface: interface.pointee, row: row))
                    sqlite3_result_double(context, rank)
                } catch {
                    sqlite3_result_error_code(context, error.code)
                }
            }, nil)
    }

    /// Call it before each query, and with nil after it, so that the rows are not kept.
    func weigh(among rows: Rows?) {
        self.rows = rows ?? Rows()
        weights = []
    }

    private func rank(_ row: MatchedRow) throws(FullTextError) -> Double {
        while weights.count < Int(row.interface.xPhraseCount(row.row)) {
            let next = try weight(ofPhrase: Int32(weights.count), row)
            weights.append(next)
        }
        let length = Double(try row.length()) / rows.averageLength
        let damping: Double = Self.saturation * (1 - Self.lengthShare + Self.lengthShare * length)
        var sum = 0.0
        for (phrase, weight) in weights.enumerated() {
            let occurrences = Double(try row.occurrences(ofPhrase: Int32(phrase)))
            sum += weight * occurrences * (Self.saturation + 1) / (occurrences + damping)
        }
        return sum
    }

    private func weight(ofPhrase phrase: Int32, _ matched: MatchedRow) throws(FullTextError) -> Double {
        matches = 0
        let code = matched.interface.xQueryPhrase(matched.row, phrase, Unmanaged.passUnretained(self).toOpaque()) {
            interface, row, pointer in
            guard let interface, let pointer else { return SQLITE_ERROR }
            let own = Unmanaged<OwnRank>.fromOpaque(pointer).takeUnretainedValue()
            if own.rows.contains(interface.pointee.xRowid(row)) { own.matches += 1 }
            return SQLITE_OK
        }
        guard code == SQLITE_OK else { throw FullTextError(code: code) }
        let others = Double(max(0, rows.count - matches))
        return max(Self.weightMin, log((others + 0.5) / (Double(matches) + 0.5)))
    }
}
