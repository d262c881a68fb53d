import Synchronization
import VectorIndex

/// What recall keeps in memory beside the database: the facts of every row, and the vectors of the node's models.
///
/// A transaction's changes are taken in after its COMMIT and before anybody is told of it, so a read that waited for a
/// log index finds here all that was applied up to it. What happens meanwhile can put this state ahead of or behind a
/// reader's SQLite snapshot. So it only proposes candidates, and the reader takes no row that its snapshot does not
/// hold.
final class RecallIndex: Sendable {
    struct State {
        var directory = RowDirectory()
        /// The first is meant where no model is named.
        var models: [ModelVectors] = []
        /// The index of the log whose effects are in here.
        var appliedIndex: UInt64 = 0
        /// Up to where they survive a power cut.
        var durableIndex: UInt64 = 0

        /// nil when the vectors of that model are not kept, or not all read yet.
        func place(of tag: String?) -> Int? {
            let place = models.firstIndex { tag == nil || $0.model.tag == tag }
            return place.flatMap { models[$0].loadedRow == nil ? $0 : nil }
        }
    }
    let state: Mutex<State>
    let wordCounts = WordCounts()
    let listBookmarks = ListBookmarks()
    /// Told when there is something to link.
    let wake: @Sendable () -> Void

    /// - Parameters:
    ///   - contents: what a start read from the database (`RecallContents`).
    init(_ contents: RecallContents, wake: @escaping @Sendable () -> Void = {}) {
        self.wake = wake
        state = Mutex(contents.state)
    }

    // MARK: the apply lane

    /// - Parameters:
    ///   - appliedIndex: of the last entry whose changes these are.
    ///   - durableIndex: of the last entry that survives a power cut.
    func apply(_ changes: [RowChange], appliedIndex: UInt64, durableIndex: UInt64) {
        let hasNews = state.withLock { state in
            state.appliedIndex = appliedIndex
            state.durableIndex = max(state.durableIndex, durableIndex)
            let before = state.models.reduce(0) { $0 + $1.unsavedCount }
            for change in changes { apply(change, &state) }
            return state.models.reduce(0) { $0 + $1.unsavedCount } > before
        }
        if hasNews { wake() }
    }

    private func apply(_ change: RowChange, _ state: inout State) {
        switch change {
        case .written(let row, let facts): state.directory.write(row, facts)
        case .touched(let row, let tier, let expiresAt, let version, let standing):
            state.directory.touch(row, tier: tier, expiresAt: expiresAt, version: version, standing: standing)
        case .measured(let row, let words): state.directory.measure(row, words: words)
        case .removed(let row): state.directory.remove(row)
        case .vectors, .vectorsRemoved: break
        }
        for place in state.models.indices { state.models[place].apply(change, state.directory) }
    }

    /// Everything up to there survives a power cut.
    func noteDurable(_ durableIndex: UInt64) {
        state.withLock { $0.durableIndex = max($0.durableIndex, durableIndex) }
    }

    // MARK: reads

    /// Runs `body` under the lock.
    /// - Returns: nil when the vectors of that model are not kept, or not all read yet.
    @discardableResult
    func withVectors<Result: Sendable>(
        of tag: String?, _ body: (inout ModelVectors, RowDirectory) -> Result
    ) -> Result? {
        state.withLock { state in
            guard let place = state.place(of: tag) else { return nil }
            return body(&state.models[place], state.directory)
        }
    }

    /// Notices those of the rows that have fewer vectors of the model than `count`.
    func notice(rows: [Int64], withFewerThan count: Int, of tag: String?) {
        // Apply and reads take turns with it.
        for start in stride(from: 0, to: rows.count, by: 1_000) {
            withVectors(of: tag) { kept, _ in
                for row in rows[start..<min(rows.count, start + 1_000)]
                where kept.vectors.slots.slot(row, passage: count - 1) == nil {
                    kept.missing.add(row)
                }
            }
        }
    }

    /// A namespace as it is called here.
    func spelled(_ namespace: String) -> String {
        let isASCII = ComposedText.isASCII(namespace)
        return state.withLock { state in
            isASCII && state.directory.hasPlainNamespaces ? namespace : state.directory.namespace(alike: namespace)
        }
    }

    /// One state of both, which nothing changes: a recall takes its time, and apply waits for nobody. What apply changes
    /// meanwhile it copies first, in pieces of a thousand rows.
    func view(of tag: String? = nil) -> RecallView {
        state.withLock { state in
            guard let place = state.place(of: tag) else { return RecallView(directory: state.directory, vectors: nil) }
            let awaiting = state.models[place].awaitingRows(state.directory)
            return RecallView(directory: state.directory, vectors: state.models[place].vectors, awaiting: awaiting)
        }
    }
}
