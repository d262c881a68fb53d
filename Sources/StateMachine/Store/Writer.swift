import CSQLite

/// The store's single write connection, with its transactions and checkpoints.
///
/// A writer must not be used after a failed transaction, because its cached counters would no longer match the
/// database.
final class Writer {
    let generation: Generation
    let database: Database
    let context: ApplyContext
    private let checkpointBytes: Int64
    private let lowMarkBytes: Int64
    /// Whether the disk was close to the low watermark at the last measurement. Every commit is then measured.
    private(set) var isNearLowMark = false
    let pageBytes: Int64
    /// What was committed since the last checkpoint. While it is positive, the WAL has frames left to copy.
    private var bytesWritten: Int64 = 0
    private var bytesWrittenAtMeasure: Int64 = 0
    private var workBytesAtBegin = 0
    /// The index of the last entry known to survive a power loss; 0 before the first checkpoint.
    private(set) var durableIndex: UInt64 = 0
    /// The WAL size in use at the last checkpoint. The store resets it to nil once it has handled that checkpoint.
    var checkpointedWALBytes: Int64?
    private let background = BackgroundCheckpoint()
    /// Why the last checkpoint could not empty the WAL, or nil if there was no problem.
    private(set) var problem: String?
    /// The number of consecutive times that waiting for readers timed out.
    private var timedOutWaitCount = 0
    var compaction = CompactionProgress()

    private var files: any StoreFiles { generation.directory.files }

    init(generation: Generation, options: StoreOptions) throws(StoreError) {
        self.generation = generation
        let database = try Database(
            path: generation.databasePath, files: generation.directory.files, mode: .readWrite,
            cacheBytes: options.cacheBytes, keeping: generation)
        self.database = database
        try Schema.verify(database, options: options.apply)
        self.context = try ApplyContext(database: database, options: options.apply)
        self.checkpointBytes = options.walCheckpointBytes
        self.lowMarkBytes = options.lowMarkBytes
        self.pageBytes = try database.integer("PRAGMA page_size")
        try database.execute("PRAGMA journal_size_limit = \(2 * checkpointBytes)")
        _ = try measure()
    }

    /// Waits for the write lock, and throws if another program holds it. Once this process has acquired the lock, other
    /// programs cannot take it.
    func waitForOtherWriters() throws(StoreError) {
        do { try database.execute("BEGIN IMMEDIATE; ROLLBACK") } catch {
            guard error.sqliteCode & 0xff == SQLITE_BUSY else { throw error }
            throw StoreError(
                doing: "open \(database.path)",
                message: "another program is writing to the database; stop that program and start again")
        }
    }

    /// A larger WAL would outweigh the database of a personal node.
    private static let inheritedBytesMax: Int64 = 2 << 20

    /// Counts the WAL that earlier runs have left, and empties one that is not small. **The budget holds across
    /// restarts:** SQLite reuses a WAL only after a checkpoint in the same run, so short runs would only ever append.
    func takeOverWriteAheadFile() throws(StoreError) {
        let path = database.path + "-wal"
        bytesWritten = try files.exists(path) ? Int64(files.size(path)) : 0
        guard bytesWritten >= min(checkpointBytes, Self.inheritedBytesMax) else { return }
        try checkpoint()
        try truncateWriteAheadFile()
        checkpointedWALBytes = nil
    }

    /// Returns the size that the database file will have after a checkpoint, and records it in `DatabaseGrowth`.
    private func measure() throws(StoreError) -> UInt64 {
        let bytes = UInt64(try database.integer("PRAGMA page_count") * pageBytes)
        let unusedBytes = try database.integer("PRAGMA freelist_count") * pageBytes
        generation.directory.growth.expect(bytes: bytes, unusedBytes: unusedBytes, at: database.path)
        isNearLowMark = lowMarkBytes > 0 && files.freeBytes(database.path) ?? .max < 3 * lowMarkBytes
        bytesWrittenAtMeasure = bytesWritten
        return bytes
    }

    /// Opens a new writer, with counters reloaded from the database, to continue after a rollback.
    func successor(options: StoreOptions) throws(StoreError) -> Writer {
        try background.wait()
        return try Writer(generation: generation, options: options)
    }

    /// Whether the applied state has the tables, the rows and the full-text index that reads assume.
    var isReadable: Bool {
        context.meta.featureLevel >= FeatureLevel.min && context.meta.hasWordIndex && !context.isMigrating
    }

    var isInTransaction: Bool { database.isInTransaction }

    /// Whether the open transaction should end. Its size bounds a reader's wait. After a background checkpoint, it also
    /// bounds the remainder that the apply queue has to copy.
    var isCommitDue: Bool { context.workBytes - workBytesAtBegin >= checkpointBytes / 32 || background.isFinished }

    /// Applies entries in the open transaction, beginning one if necessary, and leaves it open.
    /// - Parameter decoded: the commands of the leading entries, if the caller has already decoded them.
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
            for (offset, entry) in batch.enumerated() {
                outcomes.append(try context.apply(entry, decoded: offset < decoded.count ? decoded[offset] : nil))
                if mayEndEarly, context.workBytes - workBytesAtBegin >= checkpointBytes { break }
            }
            return outcomes
        } catch {
            try rollback(after: error)
            throw error
        }
    }

    /// - Parameter flushesText: whether to write the tail of the full-text index, however short it is.
    func commit(flushesText: Bool = false) throws(StoreError) {
        do {
            if flushesText { try context.flushTextIndex() }
            try context.finishBatch()
            try database.statement("COMMIT").run()
        } catch {
            try rollback(after: error)
            throw error
        }
        // Measuring the database size costs a read transaction, so it is not done after every small write.
        bytesWritten += database.takePagesWritten() * pageBytes
        if isNearLowMark || bytesWritten - bytesWrittenAtMeasure >= checkpointBytes / 8 { _ = try measure() }
    }

    /// Runs a maintenance statement that changes no rows, in its own transaction.
    func reorganize(_ sql: String) throws(StoreError) {
        precondition(
            !isInTransaction,
            "maintenance must not run in an open transaction: a rollback would lose acknowledged entries")
        try database.execute(sql)
        bytesWritten += database.takePagesWritten() * pageBytes
        _ = try measure()
    }

    /// Truncates the WAL after a checkpoint to free its disk space, unless a reader is still using it.
    func truncateWriteAheadFile() throws(StoreError) {
        guard problem == nil else { return }
        sqlite3_busy_timeout(database.handle, 0)
        defer { sqlite3_busy_timeout(database.handle, Database.busyMilliseconds) }
        let code = try runCheckpoint(SQLITE_CHECKPOINT_TRUNCATE)
        // Sync the truncation. Otherwise a power loss could restore the start of the WAL, and with it outdated pages.
        if code == SQLITE_OK { return try files.syncFile(database.path + "-wal") }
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

    /// Starts or finishes a checkpoint if enough has been written. Most of the WAL is checkpointed in the background
    /// while apply continues, and only the remainder synchronously. At twice `checkpointBytes` the checkpoint is
    /// forced, so that the WAL stays bounded even on a slow disk.
    func checkpointIfDue() throws(StoreError) {
        if background.isFinished || bytesWritten >= 2 * checkpointBytes {
            try checkpoint()
        } else if bytesWritten >= checkpointBytes && !background.isRunning {
            if try hasSpaceForCheckpoint() { try background.start(generation) } else { try checkpoint() }
        }
    }

    /// Syncs the WAL, copies every frame that no reader blocks into the database file, and syncs that file.
    func checkpoint() throws(StoreError) {
        try background.wait()
        precondition(
            !isInTransaction,
            "a checkpoint must not run in an open transaction: it would report uncommitted entries as durable")
        var frames: Int32 = 0
        var moved: Int32 = 0
        var code = SQLITE_FULL
        if try hasSpaceForCheckpoint() {
            code = try runCheckpoint(SQLITE_CHECKPOINT_PASSIVE, frames: &frames, moved: &moved)
        }
        guard code == SQLITE_OK || code == SQLITE_FULL else {
            throw Database.error(database.handle, doing: "checkpoint \(database.path)")
        }
        problem = code == SQLITE_FULL ? "\(database.path) cannot be checkpointed until disk space is freed" : nil
        // If readers block the checkpoint, SQLite may have copied and synced nothing. Frames in a synced WAL are as
        // durable as pages in the database. (SQLite holds no locks on the WAL file, so opening it separately is safe.)
        if code == SQLITE_FULL || moved < frames { try files.syncFile(database.path + "-wal") }
        checkpointedWALBytes = code == SQLITE_FULL ? nil : Int64(frames) * pageBytes
        bytesWrittenAtMeasure = 0
        bytesWritten = 0
        durableIndex = context.meta.applied.index
    }

    /// Runs a checkpoint on the write connection, and returns SQLite's result code. Every such checkpoint must go through
    /// here, which keeps the two conditions of `BackgroundCheckpoint`.
    private func runCheckpoint(
        _ mode: Int32, frames: UnsafeMutablePointer<Int32>? = nil, moved: UnsafeMutablePointer<Int32>? = nil
    ) throws(StoreError) -> Int32 {
        try background.wait()
        bytesWrittenAtMeasure = 0
        bytesWritten = 0
        return sqlite3_wal_checkpoint_v2(database.handle, "main", mode, frames, moved)
    }

    /// Whether the disk has enough space to finish a checkpoint. An incomplete one would only use up space that the WAL
    /// needs.
    private func hasSpaceForCheckpoint() throws(StoreError) -> Bool {
        let bytes = try measure()
        guard let free = files.freeBytes(database.path), free < bytes else { return true }
        return try files.size(database.path) + free >= bytes
    }

    /// Restarts the WAL from its beginning once it has reached twice `checkpointBytes`. SQLite can restart the WAL only
    /// while no reader uses it, which never happens under overlapping reads. Writes therefore pause until the running
    /// reads have ended. New reads are not blocked.
    /// - Parameters:
    ///   - walBytes: the WAL size in use at the preceding checkpoint.
    ///   - isWorthWaiting: whether the blocking readers may be short reads.
    func restartWriteAheadFile(walBytes: Int64, isWorthWaiting: () -> Bool) throws(StoreError) {
        guard walBytes >= 2 * checkpointBytes else {
            timedOutWaitCount = 0
            return
        }
        // The next write would shrink the file, but no write can succeed if the file has filled the disk, so truncate
        // it now.
        let isOversized = walBytes >= 3 * checkpointBytes
        let mode = isOversized ? SQLITE_CHECKPOINT_TRUNCATE : SQLITE_CHECKPOINT_RESTART
        // The first wait is up to one second. After a timeout, the next wait is twice as long and is postponed until
        // the WAL has doubled.
        let isDue = walBytes >> timedOutWaitCount >= 2 * checkpointBytes
        var triesLeft = isDue ? 200 << min(timedOutWaitCount, 3) : 0
        defer { sqlite3_busy_timeout(database.handle, Database.busyMilliseconds) }
        var code = SQLITE_BUSY
        var isWaiting = true
        while code & 0xff == SQLITE_BUSY, isWaiting {
            isWaiting = triesLeft > 0 && isWorthWaiting()
            triesLeft -= 1
            // Use many short attempts, because one long attempt could wait forever on a lock that newer readers have
            // taken over.
            sqlite3_busy_timeout(database.handle, isWaiting ? 5 : 0)
            code = try runCheckpoint(mode)
        }
        if code == SQLITE_OK {
            timedOutWaitCount = 0
            if isOversized { try files.syncFile(database.path + "-wal") }
            return
        }
        guard code & 0xff == SQLITE_BUSY || code == SQLITE_FULL else {
            throw Database.error(database.handle, doing: "checkpoint \(database.path)")
        }
        if isDue, triesLeft < 0 { timedOutWaitCount += 1 }
        if walBytes > 8 * checkpointBytes {
            problem =
                """
                \(database.path)-wal has grown to \(walBytes) bytes because a snapshot or another program is holding a \
                read transaction open
                """
        }
    }
}
