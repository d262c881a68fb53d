import VectorIndex

/// Access to the in-memory vector indexes, and management of their files.
///
/// An index file is stored in the same directory as the database (the generation) and removed with it, so it can never
/// be combined with a snapshot from another cluster. Where a `model` parameter is optional, nil means the first loaded
/// model.
extension MemoryStore {
    /// Chooses the models whose vectors are loaded into memory at startup.
    /// - Parameter stored: the tags of the models for which the store has vectors.
    public typealias ModelChooser = (_ state: ModelState, _ stored: [String]) -> [VectorModel]

    /// Returns the path of the model's index file, or nil if this store does not persist vector indexes.
    static func vectorPath(_ generation: Generation, model: VectorModel) throws(StoreError) -> String? {
        let directory = generation.directory
        guard !directory.files.isSingleThreaded else { return nil }
        let name = hexadecimal(SHA256Digest.of(Array(model.tag.utf8)).prefix(8))
        return directory.generationPath(generation.number) + "/" + vectorPrefix + name + ".hnsw"
    }

    private static let vectorPrefix = "vectors-"

    private static func vectorFiles(_ path: String) -> [String] { [path, VectorIndexFile.vectorsPath(beside: path)] }

    private static func storing(beside path: String?, _ job: VectorIndexingJob?) -> (VectorIndex) -> Void {
        { index in if let path { job?.storeVectors(of: index, beside: path) } }
    }

    /// Loads the recall index, if the store is readable. It also removes the index files of other models and files left
    /// half-written by a crash.
    static func recallContents(
        _ writer: Writer, models: [VectorModel], job: VectorIndexingJob?
    ) throws(StoreError) -> RecallContents {
        guard writer.isReadable else { return try RecallContents(awaiting: models) }
        let generation = writer.generation
        let files = writer.generation.directory.files
        var sources: [RecallContents.Source] = []
        for model in models {
            let path = try vectorPath(generation, model: model)
            let hasFile = try path.map { (path) throws(StoreError) in try files.exists(path) } ?? false
            sources.append(
                RecallContents.Source(
                    model: model, path: path, hasFile: hasFile, storeVectors: storing(beside: path, job)))
        }
        let directory = generation.directory.generationPath(generation.number)
        let paths = sources.compactMap(\.path).flatMap(vectorFiles)
        if !paths.isEmpty {
            for name in try files.names(in: directory)
            where name.hasPrefix(vectorPrefix) && !paths.contains(directory + "/" + name) {
                try files.remove(directory + "/" + name)
            }
        }
        return try RecallContents(writer.database, sources, appliedIndex: writer.context.meta.applied.index)
    }

    /// Builds the recall index as a start would, for the models that are selected now.
    func reloadedIndex(_ writer: Writer) throws(StoreError) -> RecallIndex {
        let models = index.state.withLock { $0.models.map(\.model) }
        let contents = try Self.recallContents(writer, models: models, job: indexingJob)
        if let warning = contents.warning { vectorWarning.withLock { $0 = warning } }
        return Self.recallIndex(contents, options, indexingJob: indexingJob)
    }

    /// Builds the recall index for a newly installed snapshot. Vectors that are both in memory and in the snapshot are
    /// reused, because building the HNSW graph is slow.
    func replacedIndex(_ fresh: Writer, appliedBefore: UInt64) throws(StoreError) -> RecallIndex {
        guard isReadable(), fresh.isReadable else { return try reloadedIndex(fresh) }
        var sources: [RecallContents.Source] = []
        for old in index.state.withLock({ $0.models }) {
            // The new generation gets no vector until the erased ones are discarded.
            sources.append(
                .init(
                    model: old.model, path: try Self.vectorPath(fresh.generation, model: old.model),
                    existing: .init(index: old.vectors.index, coveredIndex: appliedBefore),
                    storeVectors: Self.storing(beside: old.path, indexingJob)))
        }
        let contents = try RecallContents(fresh.database, sources, appliedIndex: fresh.context.meta.applied.index)
        if try fresh.database.lastErasure() > 0 {
            for model in contents.state.models { model.vectors.index.discardRemovedVectors() }
        }
        return Self.recallIndex(contents, options, indexingJob: indexingJob)
    }

    /// Saves the vector indexes in a rewritten generation from now on, without the vectors of erased memories.
    func moveVectors(to generation: Generation) throws(StoreError) {
        try index.state.withLock { (state) throws(StoreError) in
            for position in state.models.indices {
                state.models[position].path = try Self.vectorPath(generation, model: state.models[position].model)
                state.models[position].unsavedCount = state.models[position].vectors.index.liveCount
                state.models[position].vectors.index.discardRemovedVectors()
            }
        }
        index.wake()
    }

    static func recallIndex(
        _ contents: RecallContents, _ options: StoreOptions, indexingJob: VectorIndexingJob?
    ) -> RecallIndex {
        guard let indexingJob, contents.isLoaded else {
            return RecallIndex(contents, textCacheBytes: options.textCacheBytes, imageBytes: options.imageBytes)
        }
        let signal = indexingJob.signal
        let index = RecallIndex(contents, textCacheBytes: options.textCacheBytes, imageBytes: options.imageBytes) {
            signal.notify()
        }
        indexingJob.serve(index)
        return index
    }

    // MARK: model selection

    /// Keeps the vectors of exactly these models in memory from now on. A newly added model can be searched once
    /// `loadVectors` has read its stored vectors. Thread-safe; waits for the batch that is being applied.
    public func keepVectors(of models: [VectorModel]) throws(StoreError) {
        let stale = try writerLock.withLock { () throws(StoreError) -> [ModelVectors] in
            let generation = try openWriter("select the vector models").generation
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
        for path in stale.compactMap(\.path).flatMap(Self.vectorFiles) where try files.exists(path) {
            try files.remove(path)
        }
    }

    /// Loads the stored vectors of up to `rowsMax` more rows. This blocks apply for a few milliseconds. Thread-safe.
    /// - Returns: whether any model was still being loaded.
    public func loadVectors(rowsMax: Int64 = 256) throws(StoreError) -> Bool {
        // All selected models are loaded when the store becomes readable.
        guard isReadable() else { return false }
        try replaceDamagedIndexes()
        guard index.state.withLock({ $0.models.contains { $0.loadedRow != nil } }) else { return false }
        try writerLock.withLock { () throws(StoreError) in
            // The write connection also sees the vectors of an open transaction. The commit adds those to the recall
            // index again, with the same result.
            let writer = try openWriter("load vectors")
            let begun = index.state.withLock { state in
                state.models.enumerated().compactMap { modelIndex, kept in
                    kept.loadedRow.map { (modelIndex, kept.model, $0) }
                }
            }
            guard let (modelIndex, model, loadedRow) = begun.first else { return }
            let last = loadedRow + rowsMax
            var found: [(row: Int64, passages: [[Float]])] = []
            try writer.database.eachVectors(of: model.tag, in: (loadedRow + 1)...last) { found.append(($0, $1)) }
            let isLast = last >= writer.context.meta.nextRow - 1
            index.state.withLock { [found] state in
                for (row, passages) in found
                where state.directory.packed(row) != nil && !state.models[modelIndex].vectors.has(row) {
                    state.models[modelIndex].set(row, passages)
                    state.models[modelIndex].clearUnembedded(row)
                }
                state.models[modelIndex].loadedRow = isLast ? nil : last
            }
        }
        index.wake()
        return true
    }

    /// An index whose file cannot be read is loaded from the database again.
    private func replaceDamagedIndexes() throws(StoreError) {
        try index.state.withLock { (state) throws(StoreError) in
            for (position, old) in state.models.enumerated() {
                guard let damage = old.vectors.index.damage else { continue }
                vectorWarning.withLock { $0 = "\(damage); rebuilding it" }
                state.models[position] = try ModelVectors(old.model, path: old.path)
                state.models[position].missing = old.missing
                state.models[position].loadedRow = 0
            }
        }
    }

    /// Whether all stored vectors of a model are in memory. Thread-safe.
    public func hasVectors(of model: String? = nil) -> Bool { index.state.withLock { $0.modelIndex(of: model) != nil } }

    // MARK: the embedding backlog

    /// Dequeues rows that need a vector, in queue order. Each row is returned once.
    /// - Parameter newest: how many of the `limit` rows to take from the newest end of the queue instead.
    public func takeRowsWithoutVector(of model: String? = nil, limit: Int, newest: Int = 0) -> [Int64] {
        index.withVectors(of: model) { kept, _ in kept.missing.take(limit - newest) + kept.missing.takeNewest(newest) }
            ?? []
    }

    /// Returns whether the queue may be missing rows that need a vector, in which case the caller must scan all rows.
    /// The call clears the flag.
    public func takeRowsWithoutVectorOverflow(of model: String? = nil) -> Bool {
        index.withVectors(of: model) { kept, _ in exchange(&kept.missing.isPartial, with: false) } ?? false
    }

    /// Queues those of `rows` that have no vector. Use `StoreReader.allRows` to check every row.
    public func enqueueRowsWithoutVector(_ rows: [Int64], of model: String? = nil) {
        index.enqueue(rows: rows, withFewerThan: 1, of: model)
    }

    /// Queues those of the long texts in `rows` that have at most `count` vectors, so that their passages are embedded.
    public func enqueue(_ rows: [Int64], withVectorsAtMost count: Int, of model: String) {
        index.enqueue(rows: rows, withFewerThan: count + 1, of: model)
    }

    // MARK: reports

    /// Returns statistics of a model's vector index. Thread-safe.
    public func vectorReport(of model: String? = nil) -> VectorReport {
        index.state.withLock { state in
            let rows = state.directory.count
            return state.models.first { model == nil || $0.model.tag == model }?.report(rows: rows)
                ?? VectorReport(vectors: 0, rows: rows, unlinked: 0, bytes: 0, refused: 0, refusal: nil)
        }
    }

    /// The total number of vectors of all models. Thread-safe.
    public func vectorCount() -> Int {
        index.state.withLock { $0.models.reduce(0) { $0 + $1.vectors.slots.passageCount } }
    }

    /// Blocks until the vector indexing job has made enough progress, or has ended.
    /// - Parameter until: the condition to wait for, evaluated initially and after each step of the job.
    public func waitForVectors(_ until: (VectorReport) throws -> Bool) rethrows {
        guard let indexingJob else { return }
        while true {
            let seen = indexingJob.progress.count
            if try until(vectorReport()) || indexingJob.progress.hasEnded { return }
            indexingJob.progress.wait(beyond: seen)
        }
    }

    /// Returns a pending log message about the vector index, such as why its file was not used or could not be written.
    /// Each message is returned once.
    public func takeVectorWarning() -> String? {
        let note = vectorWarning.withLock { note in
            defer { note = nil }
            return note
        }
        return note ?? indexingJob?.takeWarning()
    }
}
