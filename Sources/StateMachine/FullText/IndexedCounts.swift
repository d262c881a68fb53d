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
    /// Identifies a state of the index. A rewritten database has another index, even at the same log index.
    private struct Journal: Equatable {
        var path: String
        var firstIndex: Int64
    }
    private static let countMax = 100_000
    private static let keyBytesMax = 128

    private let state = Mutex<(journal: Journal?, known: [[UInt8]: Known])>((nil, [:]))

    /// Returns the number of rows with one of the phrases that `tail` has not replaced.
    /// - Parameters:
    ///   - reader: its applied index identifies the full-text index if the journal is empty.
    ///   - count: computes the number on a cache miss.
    func count(
        of phrases: [String], before tail: TextTail, in reader: StoreReader, _ count: () throws(StoreError) -> Int
    ) throws(StoreError) -> Int {
        let key = Array(phrases.joined(separator: "\"").utf8)
        guard key.count <= Self.keyBytesMax else { return try count() }
        let journal = Journal(
            path: reader.database.path, firstIndex: tail.firstIndex ?? -Int64(clamping: reader.appliedIndex))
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
