import Synchronization
import VectorIndex

/// Caches the hashed texts of the rows that reads have scanned.
///
/// An entry is used only for the version of the row that the reader's snapshot has, so apply need not invalidate it.
final class RowTextCache: Sendable {
    private struct Entry {
        var version: UInt64
        var text: TokenSequence
        /// A copy of `text.address`, which can be read without touching the text.
        var address: UInt
    }
    private struct State {
        /// Rows are divided by their number, and a full cache empties these parts in turn.
        var parts = [[IntegerKey: Entry]](repeating: [:], count: RowTextCache.partCount)
        var nextEvicted = 0
        var heapBytes = 0
    }
    private static let partCount = 127
    /// The bytes around `Entry.address` that are prefetched: the array's reference count and its first tokens.
    private static let prefetched = (before: UInt(32), count: 384)

    private let state = Mutex(State())
    private let bytesMax: Int

    init(bytesMax: Int) { self.bytesMax = bytesMax }

    var heapBytes: Int { state.withLock { $0.heapBytes } }

    /// Whether rows that are added now are likely to stay. An eviction frees less than this requires.
    var hasRoom: Bool { heapBytes < bytesMax / 16 * 15 }

    /// Whether at least half of these texts fit. Only then does a recall over all rows use cached rows and posting
    /// lists.
    func holdsMost(of totals: TextTotals) -> Bool { TokenSequence.heapBytes(of: totals) <= 2 * bytesMax }

    /// Returns each row's text, if it is cached for the snapshot.
    func texts(of rows: [Int64], in snapshot: SnapshotRowCache?) -> [TokenSequence?] {
        texts(of: rows) { snapshot?[$0]?.version }
    }

    fileprivate func texts(of rows: [Int64], version: (Int64) -> UInt64?) -> [TokenSequence?] {
        state.withLock { state in
            // A namespace's texts are spread over the heap, and retaining them would wait for each in turn.
            for row in rows {
                guard let address = state.parts[Int(row) % Self.partCount][IntegerKey(row)]?.address else { continue }
                prefetch(address &- Self.prefetched.before, byteCount: Self.prefetched.count)
            }
            return rows.map { row in
                guard let known = state.parts[Int(row) % Self.partCount][IntegerKey(row)] else { return nil }
                return known.version == version(row) ? known.text : nil
            }
        }
    }

    func insert(_ text: TokenSequence, row: Int64, version: UInt64) {
        guard text.heapBytes <= bytesMax else { return }
        state.withLock { state in
            while state.heapBytes + text.heapBytes > bytesMax {
                let evicted = exchange(&state.parts[state.nextEvicted], with: [:])
                state.heapBytes -= evicted.values.reduce(0) { $0 + $1.text.heapBytes }
                state.nextEvicted = (state.nextEvicted + 1) % Self.partCount
            }
            let entry = Entry(version: version, text: text, address: text.address)
            let old = state.parts[Int(row) % Self.partCount].updateValue(entry, forKey: IntegerKey(row))
            state.heapBytes += text.heapBytes - (old?.text.heapBytes ?? 0)
        }
    }

    func removeAll() { _ = state.withLock { exchange(&$0, with: State()) } }
}

extension StoreReader {
    /// Returns each row's text, if it is cached.
    ///
    /// Just after a commit the directory is behind the snapshot. Its versions still identify the texts that the commit
    /// did not edit.
    func cachedTexts(of rows: [Int64]) -> [TokenSequence?] {
        let (directory, directoryIndex) = index.state.withLock { ($0.directory, $0.appliedIndex) }
        guard directoryIndex < appliedIndex,
            let batches = index.statistics.edits(after: directoryIndex, through: appliedIndex)
        else { return index.rowTexts.texts(of: rows, in: snapshotRowCache) }
        let edited = Set(batches.flatMap { $0.edits.map(\.row) })
        return index.rowTexts.texts(of: rows) { edited.contains($0) ? nil : directory.packed($0)?.version }
    }

    /// Returns a row's text, or nil if the row does not exist.
    /// - Parameter cached: what `RowTextCache` returned for it. If that is nil, the row is read and cached.
    func hashedText(
        of row: Int64, cached: TokenSequence?, in snapshot: SnapshotRowCache?
    ) throws(StoreError) -> TokenSequence? {
        // A row that arrived from another shard after the snapshot keeps its older version.
        guard row <= allocatedRowCount else { return nil }
        if let cached { return cached }
        let text = try database.row("SELECT title, content, tags FROM memories WHERE row = ?1", [.integer(row)]) {
            TokenSequence($0, database.segmenter)
        }
        if let text, let version = snapshot?[row]?.version { index.rowTexts.insert(text, row: row, version: version) }
        return text
    }
}
