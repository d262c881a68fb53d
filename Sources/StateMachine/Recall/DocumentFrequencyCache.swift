import Synchronization

/// Caches the document frequencies of common terms. Counting a term reads its whole posting list, which for a term in
/// half of all rows takes longer than the rest of a recall.
///
/// Entries are reused until the store has changed too much, and the cache size is bounded. Rare terms are not cached,
/// because a few new rows change their frequency significantly.
final class DocumentFrequencyCache: Sendable {
    private struct Known {
        var rows: Int
        /// The size of the store when the term was counted.
        var store: StoreSize
    }
    struct StoreSize {
        var rows: Int
        /// Includes deleted rows, to detect change in a store whose rows expire as fast as they are written.
        var allocatedRowCount: Int
    }
    /// Terms in fewer rows are not cached, because counting them is as fast as a cache lookup.
    private static let rowsMin = 1_000
    /// An entry is valid until this fraction of the store's rows has been added or removed.
    private static let changeShare = 0.05
    private static let wordsMax = 20_000

    private let known = Mutex<[String: Known]>([:])

    /// Returns the number of rows that contain `word`, from the cache if possible.
    /// - Parameters:
    ///   - store: the current size of the store.
    ///   - count: computes the number on a cache miss.
    func rows(of word: String, in store: StoreSize, _ count: () throws(StoreError) -> Int) throws(StoreError) -> Int {
        if let remembered = known.withLock({ $0[word] }) {
            let before = remembered.store
            let change = max(abs(before.rows - store.rows), store.allocatedRowCount - before.allocatedRowCount)
            if change <= Int(Double(before.rows) * Self.changeShare) { return remembered.rows }
        }
        let rows = try count()
        guard rows >= Self.rowsMin else { return rows }
        known.withLock { known in
            if known.count >= Self.wordsMax { known.removeAll() }
            known[word] = Known(rows: rows, store: store)
        }
        return rows
    }
}
