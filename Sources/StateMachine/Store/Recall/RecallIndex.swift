import Synchronization
import VectorIndex

/// The in-memory index for recall: filter metadata for every row, and the vectors of the node's models.
///
/// A transaction's changes are added after its COMMIT and before the commit is announced, so a read that waited for a
/// log index finds every change up to that index here. Concurrent commits can still put this state ahead of or behind a
/// reader's SQLite snapshot. It therefore only proposes candidates, and the reader verifies each against its snapshot.
/// The images of namespaces are exact, so they can replace the snapshot of a reader that is at the same index.
final class RecallIndex: Sendable {
    struct State {
        var directory = RowDirectory()
        var labels = RowLabels()
        /// Nil until a filter needs it.
        var metadata: MetadataIndex?
        /// The first model is the default when a caller names none.
        var models: [ModelVectors] = []
        /// The index of the last log entry reflected in this state.
        var appliedIndex: UInt64 = 0
        /// The table `meta` at that index, or nil before the first commit.
        var meta: Meta?
        var images = NamespaceImages()
        /// The hash of every id that a `supersedes` link points to, or has pointed to since the index was loaded.
        var supersededHashes: Set<Int> = []

        /// Returns the model's position in `models`, or nil if its vectors are absent, damaged or still being loaded.
        func modelIndex(of tag: String?) -> Int? {
            let found = models.firstIndex { tag == nil || $0.model.tag == tag }
            return found.flatMap { models[$0].loadedRow == nil && models[$0].vectors.index.damage == nil ? $0 : nil }
        }
    }
    let state: Mutex<State>
    let statistics: TextStatistics
    let rowTexts: RowTextCache
    let listBookmarks = ListBookmarks()
    /// Called when there are new vectors to link into the HNSW graph.
    let wake: @Sendable () -> Void

    /// - Parameter contents: the state loaded from the database.
    init(
        _ contents: RecallContents, textCacheBytes: Int = 0, imageBytes: Int = 0,
        wake: @escaping @Sendable () -> Void = {}
    ) {
        self.wake = wake
        statistics = TextStatistics(
            at: contents.state.appliedIndex, bytesMax: textCacheBytes / 6, postingBytesMax: textCacheBytes / 3)
        rowTexts = RowTextCache(bytesMax: textCacheBytes / 2)
        state = Mutex(contents.state)
        state.withLock { $0.images.bytesMax = imageBytes }
    }

    // MARK: the apply queue

    /// Applies the row changes of a committed transaction.
    func apply(_ changes: [RowChange], meta: Meta) {
        let hasVectorChanges = state.withLock { state in
            state.appliedIndex = meta.applied.index
            state.meta = meta
            let before = state.models.reduce(0) { $0 + $1.unsavedCount }
            for change in changes { apply(change, &state) }
            return state.models.reduce(0) { $0 + $1.unsavedCount } > before
        }
        for case .removed(let row) in changes where VectorRow.recordVersion(row) == nil { rowTexts.remove(row: row) }
        if hasVectorChanges { wake() }
    }

    private func apply(_ change: RowChange, _ state: inout State) {
        state.images.apply(change, state.directory)
        switch change {
        case .written(let row, let memory, let fields):
            let attributes = RowAttributes(memory, fields)
            state.directory.write(row, attributes)
            state.labels.set(row, attributes, at: state.appliedIndex)
            memory.metadata.withRawBytes { state.metadata?.add(row, metadata: $0) }
            if state.metadata?.isOverfull == true { state.metadata = nil }
        case .touched(let row, let columns, let confidence): state.directory.touch(row, columns, confidence: confidence)
        case .accessed(let row, let access): state.directory.record(access, of: row)
        case .measured(let row, let words): state.directory.measure(row, words: words)
        case .removed(let row):
            state.directory.remove(row)
            state.labels.set(row, nil, at: state.appliedIndex)
        case .superseded(let id): state.supersededHashes.insert(id.hashValue)
        case .recordText, .vectors, .vectorsRemoved: break
        }
        for position in state.models.indices { state.models[position].apply(change, state.directory) }
    }

    // MARK: reads

    /// Runs `body` on a model's vectors under the lock.
    /// - Returns: nil if the model's vectors are not in memory or are still being loaded.
    @discardableResult
    func withVectors<Result: Sendable>(
        of tag: String?, _ body: (inout ModelVectors, RowDirectory) -> Result
    ) -> Result? {
        state.withLock { state in
            guard let position = state.modelIndex(of: tag) else { return nil }
            return body(&state.models[position], state.directory)
        }
    }

    /// Queues for embedding those of `rows` that have fewer than `count` vectors of the model.
    func enqueue(rows: [Int64], withFewerThan count: Int, of tag: String?) {
        // Work in batches, so that apply and reads can take the lock in between.
        for start in stride(from: 0, to: rows.count, by: 1_000) {
            withVectors(of: tag) { kept, _ in
                for row in rows[start..<min(rows.count, start + 1_000)]
                where kept.vectors.slots.slot(row, passage: count - 1) == nil {
                    kept.missing.add(row)
                }
            }
        }
    }

    /// Returns false only if no `supersedes` link points to any of the ids at that index.
    func mayBeSuperseded(anyOf ids: [String], at index: UInt64) -> Bool {
        let hashes = ids.map(\.hashValue)
        return state.withLock { $0.appliedIndex < index || !$0.supersededHashes.isDisjoint(with: hashes) }
    }

    /// Returns the stored spelling of a namespace that is canonically equivalent in Unicode.
    func storedSpelling(_ namespace: String) -> String {
        let isASCII = ComposedText.isASCII(namespace)
        return state.withLock { state in
            isASCII && state.directory.namespaces.hasOnlyASCIINames
                ? namespace : state.directory.namespaces.name(equivalentTo: namespace)
        }
    }

    /// Returns a copy-on-write view of the row directory and a model's vectors, so that a long recall never blocks
    /// apply. Apply copies any chunk of rows that it modifies in the meantime.
    func view(of tag: String? = nil) -> RecallView {
        let (directory, vectors, awaiting) = state.withLock { state -> (RowDirectory, RowVectors?, [Int64]) in
            guard let position = state.modelIndex(of: tag) else { return (state.directory, nil, []) }
            return (
                state.directory, state.models[position].vectors, state.models[position].awaitingRows(state.directory)
            )
        }
        let reader = vectors.map { VectorReader($0.index) }
        return RecallView(directory: directory, vectors: vectors, reader: reader, awaiting: awaiting)
    }
}
