/// The vectors in memory, as others see them; and their files.
///
/// A file must never be where a snapshot of another cluster could be read beside it: it lies in the
/// generation, and goes with it. Where a model is optional, nil stands for the first that is kept.
extension MemoryStore {
    /// Says whose vectors a start reads into memory.
    /// - Parameter stored: the tags of the models that the store has vectors of.
    public typealias ModelChooser = (_ standing: ModelStanding, _ stored: [String]) -> [VectorModel]

    /// nil: the store keeps no vectors between starts.
    static func vectorPath(_ generation: Generation, model: VectorModel) throws(StoreError) -> String? {
        let directory = generation.directory
        guard !directory.files.isSingleThreaded else { return nil }
        let name = hexadecimal(SHA256Digest.of(Array(model.tag.utf8)).prefix(8))
        return directory.generationPath(generation.number) + "/" + vectorPrefix + name + ".hnsw"
    }

    private static let vectorPrefix = "vectors-"

    /// What a start reads. It removes the files of other models, and what a crash left half-written.
    static func recallContents(_ writer: Writer, models: [VectorModel]) throws(StoreError) -> RecallContents {
        let generation = writer.generation
        let files = writer.generation.directory.files
        var sources: [RecallContents.Source] = []
        for model in models {
            let path = try vectorPath(generation, model: model)
            let hasFile = try path.map { (path) throws(StoreError) in try files.exists(path) } ?? false
            sources.append(RecallContents.Source(model: model, path: path, hasFile: hasFile))
        }
        let directory = generation.directory.generationPath(generation.number)
        let paths = sources.compactMap(\.path)
        if !paths.isEmpty {
            for name in try files.names(in: directory)
            where name.hasPrefix(vectorPrefix) && !paths.contains(directory + "/" + name) {
                try files.remove(directory + "/" + name)
            }
        }
        return try RecallContents(writer.database, sources, appliedIndex: writer.context.meta.applied.index)
    }

    /// The vectors in memory stay, as far as they are in the snapshot too: making a graph takes long.
    func replacedIndex(_ fresh: Writer, appliedBefore: UInt64) throws(StoreError) -> RecallIndex {
        var sources: [RecallContents.Source] = []
        for (model, vectors) in index.state.withLock({ $0.models.map { ($0.model, $0.vectors.index) } }) {
            let path = try Self.vectorPath(fresh.generation, model: model)
            sources.append(.init(model: model, path: path, kept: .init(index: vectors, coveredIndex: appliedBefore)))
        }
        let contents = try RecallContents(fresh.database, sources, appliedIndex: fresh.context.meta.applied.index)
        return Self.recallIndex(contents, keeper: keeper)
    }

    static func recallIndex(_ contents: RecallContents, keeper: VectorKeeper?) -> RecallIndex {
        guard let keeper else { return RecallIndex(contents) }
        let signal = keeper.signal
        let index = RecallIndex(contents) { signal.notify() }
        keeper.serve(index)
        return index
    }

    // MARK: which models

    /// From now on the vectors of these models are kept in memory, and no others. A model that is new among them answers
    /// once `loadVectors` has read what is stored of it. Any thread; waits for the batch that is being applied.
    public func keepVectors(of models: [VectorModel]) throws(StoreError) {
        let stale = try turn.take { () throws(StoreError) -> [ModelVectors] in
            let generation = try openWriter("keep vectors").generation
            let before = index.state.withLock { $0.models.map(\.model) }
            var added: [ModelVectors] = []
            for model in models where !before.contains(model) {
                added.append(try ModelVectors(model, path: Self.vectorPath(generation, model: model)))
                added[added.count - 1].loadedRow = 0
            }
            return index.state.withLock { [added] state in
                let all = state.models + added
                state.models = models.compactMap { model in all.first { $0.model == model } }
                return all.filter { !models.contains($0.model) }
            }
        }
        for path in stale.compactMap(\.path) where try files.exists(path) { try files.remove(path) }
    }

    /// Reads the stored vectors of some more rows. Apply stands still meanwhile, for a few milliseconds. Any thread.
    /// - Returns: whether there was anything to do.
    public func loadVectors(rowsMax: Int64 = 256) throws(StoreError) -> Bool {
        guard index.state.withLock({ $0.models.contains { $0.loadedRow != nil } }) else { return false }
        try turn.take { () throws(StoreError) in
            // What an open transaction has changed is told again with its commit, and then ends the same.
            let writer = try openWriter("load vectors")
            let begun = index.state.withLock { state in
                state.models.enumerated().compactMap { place, kept in kept.loadedRow.map { (place, kept.model, $0) } }
            }
            guard let (place, model, loadedRow) = begun.first else { return }
            let last = loadedRow + rowsMax
            var found: [(row: Int64, passages: [[Float]])] = []
            try writer.database.eachVectors(of: model.tag, in: (loadedRow + 1)...last) { found.append(($0, $1)) }
            let isLast = last >= writer.context.meta.nextRow - 1
            index.state.withLock { [found] state in
                for (row, passages) in found
                where state.directory.packed(row) != nil && !state.models[place].vectors.has(row) {
                    state.models[place].set(row, passages)
                    state.models[place].lacksNothing(row)
                }
                state.models[place].loadedRow = isLast ? nil : last
            }
        }
        index.wake()
        return true
    }

    /// Whether all stored vectors of a model are in memory. Any thread.
    public func hasVectors(of model: String? = nil) -> Bool { index.state.withLock { $0.place(of: model) != nil } }

    // MARK: the backlog

    /// Rows that were written without a vector, lowest first; each is given out once.
    /// - Parameter newest: so many of them are the latest ones instead.
    public func takeRowsWithoutVector(of model: String? = nil, limit: Int, newest: Int = 0) -> [Int64] {
        index.withVectors(of: model) { kept, _ in kept.missing.take(limit - newest) + kept.missing.takeNewest(newest) }
            ?? []
    }

    /// Whether rows may lack a vector that were not noticed, so that all have to be looked at; told once.
    public func takeRowsWithoutVectorOverflow(of model: String? = nil) -> Bool {
        index.withVectors(of: model) { kept, _ in exchange(&kept.missing.isPartial, with: false) } ?? false
    }

    /// Notices those of the rows that have none. `StoreReader.allRows` names them all.
    public func noticeWithoutVector(_ rows: [Int64], of model: String? = nil) {
        index.notice(rows: rows, withFewerThan: 1, of: model)
    }

    /// Notices those of the long rows that have one vector at most.
    public func noticeWithoutPassages(_ rows: [Int64], of model: String) {
        index.notice(rows: rows, withFewerThan: 2, of: model)
    }

    // MARK: reports

    /// Any thread.
    public func vectorReport(of model: String? = nil) -> VectorReport {
        index.state.withLock { state in
            let rows = state.directory.count
            return state.models.first { model == nil || $0.model.tag == model }?.report(rows: rows)
                ?? VectorReport(vectors: 0, rows: rows, unlinked: 0, bytes: 0, refused: 0, refusal: nil)
        }
    }

    /// The vectors of all models together. Any thread.
    public func vectorCount() -> Int {
        index.state.withLock { $0.models.reduce(0) { $0 + $1.vectors.slots.passageCount } }
    }

    /// Waits for the thread that links vectors.
    /// - Parameter until: asked before and after each step of its work.
    public func waitForVectors(_ until: (VectorReport) throws -> Bool) rethrows {
        guard let keeper else { return }
        while true {
            let seen = keeper.progress.count
            if try until(vectorReport()) || keeper.progress.hasEnded { return }
            keeper.progress.wait(beyond: seen)
        }
    }

    /// What became of the vectors' file, for the log: why it was not used, or could not be written. Each is told once.
    public func takeVectorNote() -> String? {
        let note = vectorNote.withLock { note in
            defer { note = nil }
            return note
        }
        return note ?? keeper?.takeTrouble()
    }
}
