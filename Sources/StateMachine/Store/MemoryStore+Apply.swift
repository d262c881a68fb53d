/// Applying entries, and when their transaction is committed.
///
/// The log is the durable truth, so an answer needs an entry's outcome and not a commit. A commit costs many times
/// what a small entry does. So small writes share one transaction until somebody reads, a bound is reached, or the
/// apply lane calls `endTransaction`. Outcomes depend on the log alone, so a transaction that is lost changes none.
extension MemoryStore {
    /// A reader may have to wait for the batch under way, so only small commands join an open transaction.
    private static let lightCommandBytesMax = 16 << 10

    /// Applies entries that follow the applied index without a gap, in one transaction.
    /// - Parameters:
    ///   - mayEndEarly: the rest is left out once about the allowance of the write-ahead file is written.
    ///   - mayStayOpen: the transaction may be left for a read, a later batch or `endTransaction` to commit.
    /// - Returns: the encoded outcome of each that was applied, in order.
    /// - Throws: with nothing of the batch applied. After want of room the call may be repeated. After anything else
    ///   the node must stop: the store refuses to go on until reopened.
    public func apply(
        _ batch: [LogCommand], mayEndEarly: Bool = false, mayStayOpen: Bool = false
    ) throws(StoreError) -> [[UInt8]] {
        if batch.isEmpty { return [] }
        return try turn.take { () throws(StoreError) in
            try writing("apply") { (writer) throws(StoreError) in
                let light = mayStayOpen ? lightCommands(of: batch, writer) : []
                let isLight = light.count == batch.count
                // Answered entries must not share the fate, or the duration, of a large batch.
                if !isLight || !writer.isInTransaction { try commitAnswered(writer) }
                let context = writer.context
                context.writtenTexts = isLight && (writer.isInTransaction || hasAmpleRoom) ? [] : nil
                let outcomes = try writer.apply(batch, decoded: light, mayEndEarly: mayEndEarly)
                let texts = context.writtenTexts.take()
                if !turn.takeWasRead(), let texts, !writer.isTransactionLarge,
                    uncommitted.count + outcomes.count < options.openEntriesMax
                {
                    uncommitted += batch.prefix(outcomes.count)
                    uncommittedTexts.withLock { $0 }.add(texts, writer.database.cutter)
                } else {
                    try commit(writer)
                    try checkpointIfDue(writer)
                }
                publish(writer)
                return outcomes
            }
        }
    }

    /// Whether entries were answered that are not committed yet. Any thread.
    public var hasOpenTransaction: Bool { turn.isBehind }

    /// Commits what `apply` has left open.
    /// - Throws: as `apply` does. After want of room the entries are kept, and the call may be repeated.
    public func endTransaction() throws(StoreError) {
        try turn.take { () throws(StoreError) in
            try writing("end a transaction") { (writer) throws(StoreError) in
                try commitAnswered(writer)
                try checkpointIfDue(writer)
            }
        }
    }

    /// Makes what is applied durable and, as far as readers allow, moves it into the main database file.
    /// - Returns: the index and term that survive power loss from now on. They are those of the last applied entry,
    ///   unless an open transaction found no room.
    public func checkpoint() throws(StoreError) -> (index: UInt64, term: UInt64) {
        try turn.take { () throws(StoreError) in
            let writer = try committedWriter("checkpoint")
            try checkpoint(writer)
            let applied = writer.context.meta.applied
            return (applied.index, applied.term)
        }
    }

    /// Runs `body` on the connection that applies. Apply lane only.
    func examine<Result>(_ body: (Database) throws(StoreError) -> Result) throws(StoreError) -> Result {
        try turn.take { () throws(StoreError) in
            try writing("examine the store", commitAnswered)
            return try body(try openWriter("examine the store").database)
        }
    }

    /// Returns once other connections see every entry through `index`. Any thread.
    func commitForRead(through index: UInt64) throws(StoreError) {
        try turn.take(unlessCommitted: index) { () throws(StoreError) in
            // After a rollback the apply lane tries again, at its own pace. Each try costs a new connection and a sync.
            if writer?.isInTransaction == false {
                throw StoreError(doing: "read", message: "answered entries wait for room", isWantOfRoom: true)
            }
            do throws(StoreError) { try writing("read", commitAnswered) } catch {
                if writer == nil, failure == nil {
                    failure = error
                    failure?.isWantOfRoom = false
                }
                throw error
            }
        }
    }

    // MARK: with the turn

    /// The writer without a transaction. It stands before the answered entries if the disk has no room for them.
    func committedWriter(_ doing: String) throws(StoreError) -> Writer {
        do throws(StoreError) { try writing(doing, commitAnswered) } catch {
            guard error.isWantOfRoom, writer != nil else { throw error }
        }
        return try openWriter(doing)
    }

    func noteCommitted(through index: UInt64) {
        if !uncommitted.isEmpty {
            uncommitted.removeAll(keepingCapacity: true)
            uncommittedTexts.withLock { $0 = UncommittedTexts() }
        }
        turn.noteCommitted(index)
    }

    /// A writer is not used again after a failure. Only want of room gets it a successor.
    func writing<Result>(
        _ doing: String, _ body: (Writer) throws(StoreError) -> Result
    ) throws(StoreError) -> Result {
        let writer = try openWriter(doing)
        writer.context.publishedKeys = keys
        do { return try body(writer) } catch {
            self.writer = nil
            if error.isWantOfRoom { try resume(after: writer) }
            throw error
        }
    }

    /// The decoded commands of the batch, up to the first that has to be committed at once.
    private func lightCommands(of batch: [LogCommand], _ writer: Writer) -> [CommandEnvelope] {
        guard batch.count < options.openEntriesMax else { return [] }
        let hasManyRows = writer.context.meta.nextRow - 1 > options.eagerRowsMax
        var light: [CommandEnvelope] = []
        for entry in batch {
            guard entry.kind == .command, (1...Self.lightCommandBytesMax).contains(entry.command.count),
                // What does not decode is reported when it is applied.
                let envelope = try? CommandCodec.decode(entry.command)
            else { break }
            switch envelope.command {
            case .setRegister: break
            case .store, .update, .link: guard hasManyRows else { return light }
            case .governed(let command): guard hasManyRows, case .store = command.action else { return light }
            default: return light
            }
            light.append(envelope)
        }
        return light
    }

    /// A node cannot be read while it owes a commit that does not fit, so on a tight disk it owes none.
    var hasAmpleRoom: Bool { room().freeBytes.map { $0 >= options.walCheckpointBytes } ?? true }

    func commitAnswered(_ writer: Writer) throws(StoreError) {
        guard !uncommitted.isEmpty else { return }
        if !writer.isInTransaction {
            _ = try writer.apply(uncommitted)
            // They were published when these entries were applied the first time.
            _ = writer.context.takeDigests()
        }
        try commit(writer)
    }

    /// The index for recall comes before the announcement, so that a reader finds there what it finds in the rows.
    private func commit(_ writer: Writer) throws(StoreError) {
        try writer.commit()
        let applied = writer.context.meta.applied.index
        index.apply(writer.context.takeChanges(), appliedIndex: applied, durableIndex: writer.durableIndex)
        noteCommitted(through: applied)
    }

    /// Goes on from the last commit. The checkpoint lets the next transaction reuse the room of the write-ahead file.
    private func resume(after failed: Writer) throws(StoreError) {
        let fresh = try failed.successor(options: options)
        // A batch that was committed before the failure could not be applied a second time.
        let found = fresh.context.meta.applied.index
        guard found == turn.committedIndex, found + UInt64(uncommitted.count) == applied().index else { return }
        writer = fresh
        try checkpoint(fresh)
        // What was rolled back keeps its room. Beyond the usual size of the file, the log needs that more.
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

    private func afterCheckpoint(_ writer: Writer) throws(StoreError) {
        if let bytes = writer.checkpointedWALBytes.take() {
            // Large answers and snapshots take too long to wait for, and have bounds of their own.
            try writer.restartWriteAheadFile(walBytes: bytes) {
                pool.hasLoans && pool.pins.isEmpty && outgoing?.isPinned != true
            }
            pool.pins.noteCheckpoint(walBytes: bytes)
        }
        let problem = writer.problem ?? files.pageSumsProblem(writer.database.path)
        diskProblem.withLock { $0 = problem }
        index.noteDurable(writer.durableIndex)
    }
}
