/// Applies log entries and decides when to commit their SQLite transaction.
///
/// The Raft log provides durability, so a response only needs the entry's outcome, not a SQLite commit. A commit costs
/// many times as much as a small entry, so small writes share one transaction until a read needs them, a limit is reached,
/// or the apply queue calls `endTransaction`. Outcomes depend only on the log, so losing a transaction does not change
/// them.
extension MemoryStore {
    /// Maximum size of a command that may join an open transaction. It is small because a reader may have to wait for
    /// the current batch.
    private static let lightCommandBytesMax = 16 << 10
    /// The same for vectors, which are stored without being tokenized.
    private static let lightVectorBytesMax = 64 << 10

    /// Applies consecutive entries, starting right after the applied index, in one transaction.
    /// - Parameters:
    ///   - mayEndEarly: allows the rest of the batch to be skipped once about `walCheckpointBytes` have been written.
    ///   - mayStayOpen: allows the transaction to stay open until a read, a later batch or `endTransaction` commits it.
    /// - Returns: the encoded outcome of each applied entry, in order.
    /// - Throws: an error if the batch failed, in which case none of it was applied. After a disk-full error the call
    ///   may be retried. After any other error the node must stop, because the store is unusable until it is reopened.
    public func apply(
        _ batch: [LogCommand], mayEndEarly: Bool = false, mayStayOpen: Bool = false
    ) throws(StoreError) -> [[UInt8]] {
        if batch.isEmpty { return [] }
        let wasReadable = isReadable()
        // The batch is applied even if this fails. A recall then counts the words, and reports the error.
        defer { if !wasReadable, isReadable() { try? countCommonWords() } }
        return try writerLock.withLock { () throws(StoreError) in
            try withWriter("apply") { (writer) throws(StoreError) in
                let light = mayStayOpen ? lightCommands(of: batch) : []
                let isLight = light.count == batch.count
                // Commit acknowledged entries first, so that a large batch can neither delay them nor roll them back.
                if !isLight || !writer.isInTransaction { try commitAcknowledged(writer) }
                if !writer.isInTransaction { try mergeAfterMassRemoval(writer) }
                let context = writer.context
                let canStayOpen = isLight && (writer.isInTransaction || (hasAmpleDiskSpace && !isShortOfSpace(writer)))
                let statistics = index.statistics
                let previous = context.meta.applied.index
                context.textEdits = statistics.beginBatch()
                context.titleChanges = []
                context.written = WrittenNamespaces()
                let outcomes = try writer.apply(batch, decoded: light, mayEndEarly: mayEndEarly)
                statistics.apply(context.textEdits.take(), after: previous, through: context.meta.applied.index)
                let titleChanges = context.titleChanges.take() ?? []
                // Vectors reach the recall index only with a commit.
                let isWanted = writerLock.recordBatch(context.written) || light.contains(where: \.storesVectors)
                if !isWanted, canStayOpen, !writer.isCommitDue,
                    uncommitted.count + outcomes.count < options.openEntriesMax
                {
                    uncommitted += batch.prefix(outcomes.count)
                } else {
                    try commit(writer)
                    try checkpointIfDue(writer)
                }
                titleLookups.apply(
                    titleChanges, isCommitted: uncommitted.isEmpty, allocatedRowCount: context.meta.nextRow - 1)
                if !wasReadable, writer.isReadable { pool.replace(writer.generation, try reloadedIndex(writer)) }
                rewrite?.record(batch.prefix(outcomes.count), bytesMax: options.rewriteBacklogBytesMax)
                publish(writer)
                return outcomes
            }
        }
    }

    /// Whether there are acknowledged entries that are not yet committed to SQLite. Thread-safe.
    public var hasOpenTransaction: Bool { writerLock.hasUncommittedEntries }

    /// Commits the transaction that `apply` left open.
    /// - Throws: the same errors as `apply`. After a disk-full error the entries are retained, and the call may be
    ///   retried.
    public func endTransaction() throws(StoreError) {
        try writerLock.withLock { () throws(StoreError) in
            try withWriter("end a transaction") { (writer) throws(StoreError) in
                try commitAcknowledged(writer)
                try checkpointIfDue(writer)
            }
        }
    }

    /// Makes the applied state durable and checkpoints the WAL into the database file, as far as active readers allow.
    /// - Returns: the index and term that now survive a power loss. They are those of the last applied entry, unless
    ///   the open transaction could not be committed because the disk is full.
    public func checkpoint() throws(StoreError) -> (index: UInt64, term: UInt64) {
        try writerLock.withLock { () throws(StoreError) in
            let writer = try committedWriter("checkpoint")
            try checkpoint(writer)
            try withWriter("checkpoint", releaseWriteAheadFile)
            let applied = writer.context.meta.applied
            return (applied.index, applied.term)
        }
    }

    /// Commits any open transaction and runs `body` on the write connection. Call it only on the apply queue.
    func withWriteConnection<Result>(_ body: (Database) throws(StoreError) -> Result) throws(StoreError) -> Result {
        try writerLock.withLock { () throws(StoreError) in
            try withWriter("inspect the store", commitAcknowledged)
            return try body(try openWriter("inspect the store").database)
        }
    }

    /// Blocks until every entry through `index` is visible to other connections, committing if necessary. Thread-safe.
    func commitForRead(through index: UInt64) throws(StoreError) {
        try writerLock.withLock(unlessCommitted: index) { () throws(StoreError) in
            // After a rollback, leave the retry to the apply queue, because each attempt costs a new connection and a
            // sync.
            if writer?.isInTransaction == false {
                throw StoreError(
                    doing: "read", message: "acknowledged entries cannot be committed until disk space is freed",
                    isDiskFull: true)
            }
            do throws(StoreError) { try withWriter("read", commitAcknowledged) } catch {
                if writer == nil, failure == nil {
                    failure = error
                    failure?.isDiskFull = false
                }
                throw error
            }
        }
    }

    // MARK: with the writer lock held

    /// Commits the open transaction and returns the writer. If the disk is full, the writer's state does not include
    /// the acknowledged entries that could not be committed.
    func committedWriter(_ doing: String) throws(StoreError) -> Writer {
        do throws(StoreError) { try withWriter(doing, commitAcknowledged) } catch {
            guard error.isDiskFull, writer != nil else { throw error }
        }
        return try openWriter(doing)
    }

    func recordCommit(through index: UInt64) {
        if !uncommitted.isEmpty {
            uncommitted.removeAll(keepingCapacity: true)
            titleLookups.recordCommit()
        }
        writerLock.recordCommit(index)
        if index == applied().index { visibleIndex.publish(index) }
    }

    /// Runs `body` with the writer, and discards the writer if `body` throws. A new writer is opened only after a
    /// disk-full error.
    func withWriter<Result>(
        _ doing: String, _ body: (Writer) throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        let writer = try openWriter(doing)
        do { return try body(writer) } catch {
            self.writer = nil
            if error.isDiskFull { try resume(after: writer) }
            throw error
        }
    }

    /// Decodes the leading commands of the batch that may join an open transaction. It stops at the first command
    /// that needs a transaction of its own.
    private func lightCommands(of batch: [LogCommand]) -> [CommandEnvelope] {
        guard batch.count < options.openEntriesMax else { return [] }
        var light: [CommandEnvelope] = []
        for entry in batch {
            guard entry.kind == .command, (1...Self.lightVectorBytesMax).contains(entry.command.count),
                // A decoding error is ignored here, because it is reported when the entry is applied.
                let envelope = try? CommandCodec.decode(entry.command),
                entry.command.count <= Self.lightCommandBytesMax || envelope.storesVectors
            else { break }
            switch envelope.command {
            case .setRegister, .store, .remember, .update, .link, .touch, .setPassages: break
            case .writeRecords(let command): guard !command.hasRanges else { return light }
            case .governed(let command): guard case .store = command.action else { return light }
            default: return light
            }
            light.append(envelope)
        }
        return light
    }

    /// Whether there is enough free disk space to defer commits. A node cannot serve reads while a deferred commit does
    /// not fit on the disk, so it commits immediately when space is low.
    var hasAmpleDiskSpace: Bool { diskStatus().freeBytes.map { $0 >= options.walCheckpointBytes } ?? true }

    func commitAcknowledged(_ writer: Writer) throws(StoreError) {
        guard !uncommitted.isEmpty else { return }
        if !writer.isInTransaction {
            _ = try writer.apply(uncommitted)
            // Discard the digests, which were already published when these entries were first applied.
            _ = writer.context.takeDigests()
        }
        try commit(writer)
    }

    /// Commits the transaction. The recall index is updated before the commit is announced, so that readers never see
    /// rows that the index lacks.
    func commit(_ writer: Writer, flushesText: Bool = false) throws(StoreError) {
        keys.advance(to: writer.context.keys)
        publishedFleet.advance(to: writer.context.savedFleet)
        try writer.commit(flushesText: flushesText)
        let applied = writer.context.meta.applied.index
        let changes = writer.context.takeChanges()
        if isReadable() { index.apply(changes, meta: writer.context.meta) }
        recordCommit(through: applied)
    }

    /// Opens a new writer at the last commit after a disk-full error. It checkpoints so that the next transaction can
    /// reuse the space in the WAL.
    private func resume(after failed: Writer) throws(StoreError) {
        let fresh = try failed.successor(options: options)
        // Do not resume if the failed batch was committed after all, because it cannot be applied a second time.
        let found = fresh.context.meta.applied.index
        guard found == writerLock.committedIndex, found + UInt64(uncommitted.count) == applied().index else { return }
        writer = fresh
        try checkpoint(fresh)
        // Rolled-back frames still occupy the WAL file. Truncate an oversized file, because the Raft log needs the
        // space more.
        let fileBytes = Int64(clamping: try files.size(fresh.database.path + "-wal"))
        guard fresh.problem == nil, fileBytes >= 3 * options.walCheckpointBytes else { return }
        do { try fresh.restartWriteAheadFile(walBytes: fileBytes) { false } } catch {
            writer = nil
            throw error
        }
    }

    func checkpoint(_ writer: Writer) throws(StoreError) {
        do {
            try writer.checkpoint()
            try afterCheckpoint(writer)
        } catch {
            self.writer = nil
            throw error
        }
    }

    func checkpointIfDue(_ writer: Writer) throws(StoreError) {
        try writer.checkpointIfDue()
        if pool.pins.isDrained { try writer.checkpoint() }
        if writer.checkpointedWALBytes != nil || writer.problem != nil { try afterCheckpoint(writer) }
    }

    /// Repeats a checkpoint that could not empty the WAL. Without writes, nothing else would shrink the file or end the
    /// report of that problem. The file is not growing, so this neither waits for a read nor aborts one.
    func retryCheckpoint(_ writer: Writer) throws(StoreError) {
        guard writer.problem != nil, hasAmpleDiskSpace else { return }
        try commitAcknowledged(writer)
        try writer.checkpoint()
        if let bytes = writer.checkpointedWALBytes.take() {
            try writer.restartWriteAheadFile(walBytes: bytes) { false }
        }
        publishDiskProblem(writer)
    }

    private func afterCheckpoint(_ writer: Writer) throws(StoreError) {
        if let bytes = writer.checkpointedWALBytes.take() {
            // Wait only for short reads. Streamed responses (pinned reads) and snapshots take too long, and have their
            // own limits.
            try writer.restartWriteAheadFile(walBytes: bytes) {
                pool.hasLoans && pool.pins.isEmpty && outgoing?.isPinned != true
            }
            pool.pins.recordCheckpoint(walBytes: bytes)
        }
        publishDiskProblem(writer)
    }

    private func publishDiskProblem(_ writer: Writer) {
        let problem = writer.problem ?? files.pageChecksumProblem(writer.database.path)
        diskProblem.withLock { $0 = problem }
    }
}

extension CommandEnvelope {
    fileprivate var storesVectors: Bool { if case .setPassages = command { true } else { false } }
}
