import Synchronization
import VectorIndex

/// Caches what reads derive from a row alone: its hashed text, its `Fact` and its `MemoryTimes`. None holds any text.
///
/// An entry is used only for the version of the row that the reader's snapshot has, so apply need not invalidate it.
/// Apply removes the entries of removed rows only to free their memory.
final class RowTextCache: Sendable {
    private struct Entry {
        var version: UInt64
        var text: TokenSequence
        /// A copy of `text.address`, which can be read without touching the text.
        var address: UInt
    }
    private struct Part {
        var texts: [IntegerKey: Entry] = [:]
        var facts: [IntegerKey: (version: UInt64, fact: Fact)] = [:]
        var times: [IntegerKey: (version: UInt64, times: MemoryTimes)] = [:]
        var heapBytes = 0
    }
    private struct State {
        /// Rows are divided by their number, and a full cache empties these parts in turn.
        var parts = [Part](repeating: Part(), count: RowTextCache.partCount)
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
                guard let address = state.parts[Int(row) % Self.partCount].texts[IntegerKey(row)]?.address else {
                    continue
                }
                prefetch(address &- Self.prefetched.before, byteCount: Self.prefetched.count)
            }
            return rows.map { row in
                guard let known = state.parts[Int(row) % Self.partCount].texts[IntegerKey(row)] else { return nil }
                return known.version == version(row) ? known.text : nil
            }
        }
    }

    func fact(of row: Int64, version: UInt64) -> Fact? {
        let known = state.withLock { $0.parts[Int(row) % Self.partCount].facts[IntegerKey(row)] }
        return known?.version == version ? known?.fact : nil
    }

    func times(of row: Int64, version: UInt64) -> MemoryTimes? {
        let known = state.withLock { $0.parts[Int(row) % Self.partCount].times[IntegerKey(row)] }
        return known?.version == version ? known?.times : nil
    }

    func insert(_ text: TokenSequence, row: Int64, version: UInt64) {
        let entry = Entry(version: version, text: text, address: text.address)
        insert(text.heapBytes, row: row) { $0.texts.updateValue(entry, forKey: IntegerKey(row))?.text.heapBytes }
    }

    func insert(_ fact: Fact, row: Int64, version: UInt64) {
        insert(fact.heapBytes, row: row) {
            $0.facts.updateValue((version, fact), forKey: IntegerKey(row))?.fact.heapBytes
        }
    }

    func insert(_ times: MemoryTimes, row: Int64, version: UInt64) {
        insert(times.heapBytes, row: row) {
            $0.times.updateValue((version, times), forKey: IntegerKey(row))?.times.heapBytes
        }
    }

    /// Makes room for a value of this size.
    /// - Parameter store: Stores the value, and returns the size of the one that it replaces.
    private func insert(_ bytes: Int, row: Int64, store: (inout Part) -> Int?) {
        guard bytes <= bytesMax else { return }
        state.withLock { state in
            while state.heapBytes + bytes > bytesMax {
                state.heapBytes -= exchange(&state.parts[state.nextEvicted], with: Part()).heapBytes
                state.nextEvicted = (state.nextEvicted + 1) % Self.partCount
            }
            let part = Int(row) % Self.partCount
            let growth = bytes - (store(&state.parts[part]) ?? 0)
            state.parts[part].heapBytes += growth
            state.heapBytes += growth
        }
    }

    func remove(row: Int64) {
        state.withLock { state in
            guard state.heapBytes > 0 else { return }
            let part = Int(row) % Self.partCount
            let key = IntegerKey(row)
            var bytes = state.parts[part].texts.removeValue(forKey: key)?.text.heapBytes ?? 0
            bytes += state.parts[part].facts.removeValue(forKey: key)?.fact.heapBytes ?? 0
            bytes += state.parts[part].times.removeValue(forKey: key)?.times.heapBytes ?? 0
            state.parts[part].heapBytes -= bytes
            state.heapBytes -= bytes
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
        let text = try memoryIfPresent(row: row).map { TokenSequence($0, segmenter) }
        if let text, let version = snapshot?[row]?.version { index.rowTexts.insert(text, row: row, version: version) }
        return text
    }
}
