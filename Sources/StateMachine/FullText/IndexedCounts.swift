import Synchronization

/// Caches how many current rows of the full-text index contain some phrases.
///
/// A recall counts every form of every word, and each count seeks in every segment of the index, even for a form that
/// occurs nowhere. The index does not change while its journal grows, so these counts stay exact until it is written.
final class IndexedCounts: Sendable {
    private struct Known {
        var rows: Int
        /// The number of outdated rows when the phrases were counted. It only grows within one journal.
        var outdated: Int
    }
    private static let countMax = 100_000
    private static let keyBytesMax = 128

    private let state = Mutex<(journal: Int64, known: [[UInt8]: Known])>((0, [:]))

    /// Returns the number of rows with one of the phrases that `tail` has not replaced.
    /// - Parameters:
    ///   - appliedIndex: that of the reader. It identifies the full-text index if the journal is empty.
    ///   - count: computes the number on a cache miss.
    func count(
        of phrases: [String], before tail: TextTail, appliedIndex: UInt64, _ count: () throws(StoreError) -> Int
    ) throws(StoreError) -> Int {
        let key = Array(phrases.joined(separator: "\"").utf8)
        guard key.count <= Self.keyBytesMax else { return try count() }
        let journal = tail.firstIndex ?? -Int64(clamping: appliedIndex)
        let outdated = tail.outdatedRows.count
        if let known = state.withLock({ $0.journal == journal ? $0.known[key] : nil }),
            known.outdated == outdated || (known.rows == 0 && known.outdated < outdated)
        {
            return known.rows
        }
        let rows = try count()
        state.withLock { state in
            if state.journal != journal || state.known.count >= Self.countMax { state = (journal, [:]) }
            state.known[key] = Known(rows: rows, outdated: outdated)
        }
        return rows
    }
}
