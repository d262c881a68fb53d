import CSQLite

/// The one connection that writes, and its transactions.
///
/// A writer must not be used after a transaction has failed, because its counters would no longer be those of the
/// database.
final class Writer {
    let generation: Generation
    let database: Database
    let context: ApplyContext
    private let checkpointBytes: Int64
    let pageBytes: Int64
    private var bytesWritten: Int64 = 0
    private var bytesWrittenAtMeasure: Int64 = 0
    private var workBytesAtBegin = 0
    /// The last entry that is known to survive a power cut; 0 before the first checkpoint.
    private(set) var durableIndex: UInt64 = 0
    /// How much of the write-ahead file was in use at the last checkpoint, until somebody takes note of it.
    var checkpointedWALBytes: Int64?
    private let background = BackgroundCheckpoint()
    /// Why the write-ahead file could not be emptied at the last checkpoint.
    private(set) var problem: String?
    /// How often in a row readers were waited for in vain.
    private var vainWaitCount = 0
    var tidying = TidyProgress()

    init(generation: Generation, options: StoreOptions) throws(StoreError) {
        self.generation = generation
        let database = try Database(
            path: generation.databasePath, files: generation.directory.files, mode: .readWrite,
            cacheBytes: options.cacheBytes, keeping: generation)
        self.database = database
        try Schema.verify(database, options: options)
        self.context = try ApplyContext(database: database, options: options)
        self.checkpointBytes = options.walCheckpointBytes
        self.pageBytes = try database.integer("PRAGMA page_size")
        try database.execute("PRAGMA journal_size_limit = \(2 * checkpointBytes)")
        _ = try measure()
    }

    /// Once this process has had the write lock, it keeps other programs from taking it.
    func waitForOtherWriters() throws(StoreError) {
        do { try database.execute("BEGIN IMMEDIATE; ROLLBACK") } catch {
            guard error.sqliteCode & 0xff == SQLITE_BUSY else { throw error }
            throw StoreError(
                doing: "open \(database.path)", message: "another program is writing to it; end that and start again")
        }
    }

    /// Publishes and returns the size that the database file has after a checkpoint.
    private func measure() throws(StoreError) -> UInt64 {
        let bytes = UInt64(try database.integer("PRAGMA page_count") * pageBytes)
        generation.directory.growth.expect(bytes: bytes, at: database.path)
        bytesWrittenAtMeasure = bytesWritten
        return bytes
    }

    /// A writer with the counters that the database has, to go on after a transaction that was rolled back.
    func successor(options: StoreOptions) throws(StoreError) -> Writer {
        try background.wait()
        return try Writer(generation: generation, options: options)
    }

    /// Some failures (full disk, I/O) end a transaction by themselves.
    var isInTransaction: Bool { sqlite3_get_autocommit(database.handle) == 0 }

    /// Whether the open transaction has written so much that a reader should not have to wait for more.
    var isTransactionLarge: Bool { context.workBytes - workBytesAtBegin >= checkpointBytes / 32 }

    /// Applies entries in the open transaction, or in a new one, and leaves it open.
    /// - Parameter decoded: the commands of the first entries, as far as the caller has decoded them.
    func apply(
        _ batch: [LogCommand], decoded: [CommandEnvelope] = [], mayEndEarly: Bool = false
    ) throws(StoreError) -> [[UInt8]] {
        if !isInTransaction {
            try database.statement("BEGIN IMMEDIATE").run()
            workBytesAtBegin = context.workBytes
        }
        do {
            var outcomes: [[UInt8]] = []
            outcomes.reserveCapacity(batch.count)
            for (place, entry) in batch.enumerated() {
                outcomes.append(try context.apply(entry, decoded: place < decoded.count ? decoded[place] : nil))
                if mayEndEarly, context.workBytes - workBytesAtBegin >= checkpointBytes { break }
            }
            return outcomes
        } catch {
            try rollback(after: error)
            throw error
        }
    }

    func commit() throws(StoreError) {
        do {
            try context.finishBatch()
            try database.statement("COMMIT").run()
        } catch {
            try rollback(after: error)
            throw error
        }
        // Asking costs a read transaction, which a small write is spared.
        bytesWritten += database.takePagesWritten() * pageBytes
        if bytesWritten - bytesWrittenAtMeasure >= checkpointBytes / 8 { _ = try measure() }
    }

    /// Runs a statement that changes no row, as a transaction of its own.
    func reorganize(_ sql: String) throws(StoreError) {
        precondition(!isInTransaction, "a rollback would take answered entries along")
        try background.wait()
        try database.execute(sql)
        bytesWritten += database.takePagesWritten() * pageBytes
        _ = try measure()
    }

    /// Gives back the room of a write-ahead file that a checkpoint has emptied, unless a reader is in the way.
    func truncateWriteAheadFile() throws(StoreError) {
        guard problem == nil else { return }
        sqlite3_busy_timeout(database.handle, 0)
        defer { sqlite3_busy_timeout(database.handle, Database.busyMilliseconds) }
        let code = sqlite3_wal_checkpoint_v2(database.handle, "main", SQLITE_CHECKPOINT_TRUNCATE, nil, nil)
        // Unless it is synced, a power cut could bring back the beginning of the file, and with it older pages.
        if code == SQLITE_OK { return try database.files.syncFile(database.path + "-wal") }
        guard code & 0xff == SQLITE_BUSY || code == SQLITE_FULL else {
            throw Database.error(database.handle, doing: "checkpoint \(database.path)")
        }
    }

    private func rollback(after error: StoreError) throws(StoreError) {
        guard isInTransaction else { return }
        do {
            try database.statement("ROLLBACK").run()
        } catch let second {
            throw StoreError(
                doing: error.doing, message: "\(error.message); the rollback failed too: \(second)",
                sqliteCode: error.sqliteCode)
        }
    }

    /// Most of the work happens on another thread while applies go on; here only what came in meanwhile. Twice the
    /// allowance is the end of patience, so that the file stays bounded on any disk.
    func checkpointIfDue() throws(StoreError) {
        if background.isFinished || bytesWritten >= 2 * checkpointBytes {
            try checkpoint()
        } else if bytesWritten >= checkpointBytes && !background.isRunning {
            if try hasRoomToMove() { try background.start(generation) } else { try checkpoint() }
        }
    }

    /// Syncs the write-ahead file, copies what no reader holds back into the database file and syncs that.
    func checkpoint() throws(StoreError) {
        try background.wait()
        precondition(!isInTransaction, "a checkpoint would name entries that are not committed")
        var frames: Int32 = 0
        var moved: Int32 = 0
        var code = SQLITE_FULL
        if try hasRoomToMove() {
            code = sqlite3_wal_checkpoint_v2(database.handle, "main", SQLITE_CHECKPOINT_PASSIVE, &frames, &moved)
        }
        guard code == SQLITE_OK || code == SQLITE_FULL else {
            throw Database.error(database.handle, doing: "checkpoint \(database.path)")
        }
        problem = code == SQLITE_FULL ? "\(database.path) waits for room to take in its write-ahead file" : nil
        // With readers in the way SQLite may have copied, and then also synced, nothing. Frames in a synced write-ahead
        // file are as durable as pages in the database. (That file carries no locks, so opening it beside SQLite is safe.)
        if code == SQLITE_FULL || moved < frames { try database.files.syncFile(database.path + "-wal") }
        checkpointedWALBytes = code == SQLITE_FULL ? nil : Int64(frames) * pageBytes
        bytesWrittenAtMeasure = 0
        bytesWritten = 0
        durableIndex = context.meta.applied.index
    }

    /// A checkpoint that cannot finish would only take the last room from the write-ahead file.
    private func hasRoomToMove() throws(StoreError) -> Bool {
        let bytes = try measure()
        guard let free = database.files.freeBytes(database.path), free < bytes else { return true }
        return try database.files.size(database.path) + free >= bytes
    }

    /// SQLite begins its write-ahead file anew only when no reader uses it, and reads that overlap never leave such a
    /// moment. So once the file is twice its allowance, writing pauses until the reads under way have ended. New reads
    /// are not held up.
    /// - Parameters:
    ///   - walBytes: what the checkpoint just before found in use.
    ///   - isWorthWaiting: whether those in the way may be short reads.
    func restartWriteAheadFile(walBytes: Int64, isWorthWaiting: () -> Bool) throws(StoreError) {
        guard walBytes >= 2 * checkpointBytes else {
            vainWaitCount = 0
            return
        }
        // The file shrinks with the next write, but a disk that it has filled lets none come.
        let isOversized = walBytes >= 3 * checkpointBytes
        let mode = isOversized ? SQLITE_CHECKPOINT_TRUNCATE : SQLITE_CHECKPOINT_RESTART
        // A second at first. After a wait in vain the next is twice as long, and comes when the file has doubled.
        let isDue = walBytes >> vainWaitCount >= 2 * checkpointBytes
        var triesLeft = isDue ? 200 << min(vainWaitCount, 3) : 0
        defer { sqlite3_busy_timeout(database.handle, Database.busyMilliseconds) }
        var code = SQLITE_BUSY
        var isWaiting = true
        while code & 0xff == SQLITE_BUSY, isWaiting {
            isWaiting = triesLeft > 0 && isWorthWaiting()
            triesLeft -= 1
            // One long try could wait for ever on a lock that newer readers have taken over.
            sqlite3_busy_timeout(database.handle, isWaiting ? 5 : 0)
            code = sqlite3_wal_checkpoint_v2(database.handle, "main", mode, nil, nil)
        }
        if code == SQLITE_OK {
            vainWaitCount = 0
            if isOversized { try database.files.syncFile(database.path + "-wal") }
            return
        }
        guard code & 0xff == SQLITE_BUSY || code == SQLITE_FULL else {
            throw Database.error(database.handle, doing: "checkpoint \(database.path)")
        }
        if isDue, triesLeft < 0 { vainWaitCount += 1 }
        if walBytes > 8 * checkpointBytes {
            problem =
                "\(database.path)-wal has grown to \(walBytes) bytes: a snapshot or another program reads an old state"
        }
    }
}
