import Synchronization

/// How many rows hold the most common words, remembered: counting such a word anew reads its whole list in the text
/// index, which for a word of every other row takes longer than the rest of a recall.
///
/// Counts are kept until they are too old, and their number must not grow with the vocabulary. The count of a rare word
/// is not kept, because a few new rows change it by much.
final class WordCounts: Sendable {
    private struct Known {
        var rows: Int
        /// When it was counted.
        var store: StoreSize
    }
    struct StoreSize {
        var rows: Int
        /// With those that are gone: a store in which as many expire as are written changes all the same.
        var rowsEver: Int
    }
    /// Counted anew below it: that is as quick as looking it up.
    private static let rowsMin = 1_000
    /// Good until rows were added, or taken away, that are this part of the store.
    private static let changeShare = 0.05
    private static let wordsMax = 20_000

    private let known = Mutex<[String: Known]>([:])

    /// - Parameters:
    ///   - store: as it is now.
    ///   - count: counts them.
    func rows(of word: String, in store: StoreSize, _ count: () throws(StoreError) -> Int) throws(StoreError) -> Int {
        if let remembered = known.withLock({ $0[word] }) {
            let before = remembered.store
            let change = max(abs(before.rows - store.rows), store.rowsEver - before.rowsEver)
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
