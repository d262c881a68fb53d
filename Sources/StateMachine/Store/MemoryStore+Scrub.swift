// Removes erased text from the store's files by replacing the generation, which is the directory of the current
// database, with a clean copy (`CleanCopy`).
//
// Reads and writes continue while the copy is made. The entries that are applied meanwhile are then replayed on it, and
// the store switches to it as it does to a received snapshot. Deleting the old generation also deletes its WAL and its
// vector index files.
//
// A generation's installed position is the log position of the snapshot or copy that it started from. It contains no
// text that was erased up to there, because a store with a later erasure sends only clean copies as snapshots. That
// position is therefore all that a restart needs to know.

/// A rewrite of the database that is in progress.
struct Rewrite {
    /// The number of the generation that is being built.
    let generation: UInt64
    /// The applied entries that the copy lacks, or nil once they have exceeded their limit.
    private(set) var backlog: [LogCommand]? = []
    private var backlogBytes = 0

    init(generation: UInt64) { self.generation = generation }

    mutating func record(_ entries: some Collection<LogCommand>, bytesMax: Int) {
        backlogBytes += entries.reduce(0) { $0 + MemoryLayout<LogCommand>.stride + $1.command.count }
        if backlogBytes > bytesMax { backlog = nil } else { backlog?.append(contentsOf: entries) }
    }

    mutating func takeBacklog() -> [LogCommand]? {
        guard let entries = backlog else { return nil }
        backlog = []
        backlogBytes = 0
        return entries
    }
}

extension MemoryStore {
    private static let rewriting = "rewrite the database"
    /// Replay takes the writer lock once a round had at most this many entries, or after `replayRoundsMax` rounds.
    private static let replayBatchCount = 256
    private static let replayRoundsMax = 16

    /// Whether the database may still contain the text that was erased at this log index. Thread-safe.
    public func needsRewrite(for erasure: UInt64) -> Bool { installed().index < erasure }

    /// Replaces the database with a clean copy. It blocks for as long as that takes, so call it on a thread of its own,
    /// one call at a time.
    /// - Returns: false if it gave up, because too much was written meanwhile or a snapshot replaced the database.
    /// - Throws: if the disk is too full, `isCancelled` returns true, or a file operation fails. The store keeps its
    ///   database and stays usable, unless `isUsable` is false.
    public func rewriteDatabase(isCancelled: @escaping @Sendable () -> Bool = { false }) throws(StoreError) -> Bool {
        let (pinned, source) = try writerLock.withLock { () throws(StoreError) in
            let writer = try settledWriter()
            let pinned = try pinState(writer, isClean: true, isCancelled: isCancelled)
            rewrite = Rewrite(generation: writer.generation.number + 1)
            return (pinned, writer.generation)
        }
        defer { writerLock.withLock { rewrite = nil } }
        let copy = try pinned.copy { options.snapshotMarginBytes + directory.growth.pendingBytes }.get()
        let result = Result { () throws(StoreError) in try replace(source, with: copy) }
        discardSnapshot(path: copy.path)
        if case .success(true) = result { return true }
        if try directory.current() != source.number + 1 {
            try files.removeDirectory(directory.generationPath(source.number + 1))
        }
        return try result.get()
    }

    private func replace(_ source: Generation, with copy: StoreSnapshot) throws(StoreError) -> Bool {
        let position = InstalledPosition(index: copy.index, term: copy.term)
        let install = SnapshotInstall(directory: directory, options: options, step: installStep)
        let fresh = try install.open(snapshotPath: copy.path, installed: position, generation: source.number + 1)
        for _ in 0..<Self.replayRoundsMax {
            guard let backlog = writerLock.withLock({ rewrite?.takeBacklog() }) else { return false }
            try replay(backlog, on: fresh)
            if backlog.count <= Self.replayBatchCount { break }
        }
        return try writerLock.withLock { () throws(StoreError) in
            let old = try settledWriter()
            guard old.generation === source, let backlog = rewrite?.takeBacklog() else { return false }
            try replay(backlog, on: fresh)
            guard fresh.context.meta.applied == old.context.meta.applied else {
                throw StoreError(doing: Self.rewriting, message: "the copy has another digest than the original")
            }
            do throws(StoreError) { try install.activate(fresh.generation) } catch {
                // CURRENT may or may not have been switched, as when a snapshot is installed.
                writer = nil
                if error.isDiskFull, try directory.current() == source.number { writer = old }
                throw error
            }
            writer = fresh
            source.markReplaced()
            pool.replace(fresh.generation, index)
            installedPosition.withLock { $0 = position }
            index.statistics.removeEdits()
            index.rowTexts.removeAll()
            try moveVectors(to: fresh.generation)
            return true
        }
    }

    /// Returns the writer with every acknowledged entry committed.
    private func settledWriter() throws(StoreError) -> Writer {
        try withWriter(Self.rewriting, commitAcknowledged)
        return try openWriter(Self.rewriting)
    }

    /// Applies entries to the copy and makes them durable, because the log may no longer have them.
    private func replay(_ entries: [LogCommand], on fresh: Writer) throws(StoreError) {
        var rest = entries[...]
        while !rest.isEmpty {
            rest.removeFirst(try fresh.apply(Array(rest.prefix(Self.replayBatchCount)), mayEndEarly: true).count)
            try fresh.commit()
            // The original has already published these.
            _ = fresh.context.takeChanges()
            _ = fresh.context.takeDigests()
            try fresh.checkpointIfDue()
        }
        try fresh.checkpoint()
    }

    /// Looks for files other than the current database that may contain the text erased at this log index. Each
    /// disappears when its last user has finished. Thread-safe.
    /// - Returns: `.done` if there are none and their removal is durable, and otherwise what to wait for.
    public func scrubStage(ofOtherFilesFor erasure: UInt64) throws(StoreError) -> ScrubStage {
        // Check the generations first, because a reader of an old one may be about to create a snapshot.
        guard try directory.generations().count == 1 else { return .awaitingReaders }
        for name in try files.names(in: directory.path) {
            if directory.isIncomingName(name) || directory.outgoingIndex(of: name) ?? .max < erasure {
                return .awaitingTransfer
            }
        }
        try files.syncDirectory(directory.path)
        return .done
    }
}
