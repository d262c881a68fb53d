import CPageChecksums
import CSQLite

/// One SQLite connection with its prepared statements.
///
/// It is opened without SQLite's own mutex, so only one thread may use it at a time.
package final class Database {
    package enum Mode {
        case readWrite
        case readOnly
    }

    package let handle: OpaquePointer
    package let path: String
    /// An object that must outlive the connection. It is released after the deinit has closed the connection.
    private let owner: AnyObject?
    /// The predicate behind the SQL function `row_passes`.
    package let rowPredicate = RowPredicate()
    /// The state of the SQL function `ownership`.
    package let ownership = OwnershipFunction()
    /// The tokenizer of the full-text index on this connection.
    package let segmenter = TextSegmenter()
    private var statements: [String: Statement] = [:]
    /// The schema version that this connection sees, set by callers after reading `meta`. Changing it clears the
    /// statement cache, because statements are prepared for one schema.
    package var schemaVersion = Schema.version {
        didSet { if schemaVersion != oldValue { statements.removeAll() } }
    }

    /// Whether a transaction is open. SQLite rolls back automatically after some errors (disk full, I/O).
    package var isInTransaction: Bool { sqlite3_get_autocommit(handle) == 0 }

    /// Runs once, before the next SQL. A read that may need none begins its transaction here.
    package var beforeFirstUse: (() throws(StoreError) -> Void)?

    /// Maximum size of the statement cache. Queries are built from a few fixed parts, so it is not reached in practice.
    private static let statementsMax = 256
    package static let busyMilliseconds: Int32 = 5_000

    /// - Parameter fileSystem: the name of an SQLite VFS, or nil for the default.
    package init(
        path: String, fileSystem: String?, mode: Mode, cacheBytes: Int, keeping owner: AnyObject?
    ) throws(StoreError) {
        var opened: OpaquePointer?
        let access = mode == .readWrite ? SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE : SQLITE_OPEN_READONLY
        let flags = access | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_EXRESCODE
        let code = sqlite3_open_v2(path, &opened, flags, fileSystem)
        guard let opened else {
            throw StoreError(doing: "open \(path)", message: "out of memory", sqliteCode: code)
        }
        guard code == SQLITE_OK else {
            let error = Database.error(opened, doing: "open \(path)")
            sqlite3_close_v2(opened)
            throw error
        }
        self.handle = opened
        self.path = path
        self.owner = owner
        do {
            try configure(mode: mode, cacheBytes: cacheBytes)
        } catch {
            throw error.within("open \(path)")
        }
    }

    deinit {
        statements.removeAll()
        sqlite3_close_v2(handle)
    }

    private func configure(mode: Mode, cacheBytes: Int) throws(StoreError) {
        sqlite3_busy_timeout(handle, Self.busyMilliseconds)
        try setCheckpointsOnClose(false)
        guard rowPredicate.register(handle) == SQLITE_OK, WordTokenizer.register(handle, segmenter) == SQLITE_OK,
            FilterFunction.register(handle) == SQLITE_OK, ownership.register(handle) == SQLITE_OK,
            AccessCounts.register(handle) == SQLITE_OK, MemberTextFunction.register(handle) == SQLITE_OK
        else {
            throw Database.error(handle, doing: "configure \(path)")
        }
        try execute("PRAGMA cache_size = -\(max(cacheBytes, 1 << 20) / 1024)")
        try execute("PRAGMA temp_store = MEMORY")
        // Memories may contain hostile text, but the schema does not. This setting is defense in depth against
        // functions called from the schema.
        try execute("PRAGMA trusted_schema = OFF")
        guard mode == .readWrite else { return }
        // The Raft log provides durability, so commits do not sync; only `checkpoint` does. NORMAL keeps the WAL
        // consistent across a power loss. secure_delete (on by default in Debian) would double the bytes written.
        try execute("PRAGMA synchronous = NORMAL")
        try execute("PRAGMA wal_autocheckpoint = 0")
        try execute("PRAGMA secure_delete = OFF")
    }

    /// Enables or disables the checkpoint that SQLite runs when a connection closes. It is off by default.
    ///
    /// A connection may be closed because a sync failed, and the kernel may have dropped the unsynced pages. A second
    /// sync would then succeed, the checkpoint would rely on a WAL that is not on disk, and a power loss during the
    /// checkpoint would corrupt both files. Frames left in the WAL are recovered by the next open.
    package func setCheckpointsOnClose(_ isOn: Bool) throws(StoreError) {
        guard mneme_sqlite_set_checkpoint_on_close(handle, isOn ? 1 : 0) == SQLITE_OK else {
            throw Database.error(handle, doing: "configure \(path)")
        }
    }

    /// The number of page reads that have failed checksum verification on this thread.
    package static var checksumFailureCount: Int64 { mneme_page_sums_changed_page().count }

    /// An error message that identifies the last page to fail checksum verification on this thread.
    package static var checksumFailureMessage: String {
        let page = mneme_page_sums_changed_page()
        let unit = page.is_in_write_ahead_file != 0 ? "frame" : "page"
        return "page checksum mismatch: \(unit) \(page.number) at byte \(page.offset)"
    }

    /// Builds a `StoreError` from the connection's last SQLite error.
    /// - Parameter file: the connection whose file caused the error, if it is not `handle`.
    package static func error(_ handle: OpaquePointer, doing: String, file: OpaquePointer? = nil) -> StoreError {
        let code = sqlite3_extended_errcode(handle)
        var message = sqlite3_errmsg(handle).map { String(cString: $0) } ?? "unknown error"
        var suffix = ""
        if code == StoreError.checksumMismatch {
            message = checksumFailureMessage
            if mneme_page_sums_changed_page().is_in_write_ahead_file != 0 { suffix = "-wal" }
        }
        // For file-level errors, the message includes the file's path and the free disk space.
        if [SQLITE_FULL, SQLITE_IOERR, SQLITE_CANTOPEN, SQLITE_CORRUPT, SQLITE_NOTADB].contains(code & 0xff),
            let path = sqlite3_db_filename(file ?? handle, "main").map({ String(cString: $0) })
        {
            let free = DiskLimits.freeBytes(path).map { "\($0) bytes" } ?? "unknown"
            message += " in \(path)\(suffix) (free disk space: \(free))"
            if code & 0xff == SQLITE_IOERR { message += DiskLimits.sizeLimitText }
        }
        return StoreError(doing: doing, message: message, sqliteCode: code)
    }

    /// Runs SQL that has no parameters, and discards any result rows.
    package func execute(_ sql: String) throws(StoreError) {
        try beforeFirstUse.take()?()
        let code = sqlite3_exec(handle, sql, nil, nil, nil)
        guard code == SQLITE_OK else { throw Database.error(handle, doing: "run \(Statement.short(sql))") }
    }

    /// Returns the prepared statement for `sql`, cached per connection. The caller must reset it after use.
    package func statement(_ sql: String) throws(StoreError) -> Statement {
        try beforeFirstUse.take()?()
        if let known = statements[sql] { return known }
        if statements.count >= Database.statementsMax { statements.removeAll() }
        var adapted = has(.accessesAreSeparate) ? sql : withAbsentTablesEmpty(AccessCounts.withoutTable(sql))
        if !has(.portableJSON) { adapted = LegacyJSON.statement(adapted) }
        let made = try Statement(database: handle, sql: adapted)
        statements[sql] = made
        return made
    }

    /// Runs `sql` and returns the first column of the first row.
    package func integer(_ sql: String) throws(StoreError) -> Int64 {
        let statement = try statement(sql)
        defer { statement.reset() }
        guard try statement.step() else {
            throw StoreError(doing: "run \(Statement.short(sql))", message: "the query returned no rows")
        }
        return statement.int64(0)
    }

    package func text(_ sql: String) throws(StoreError) -> String {
        let statement = try statement(sql)
        defer { statement.reset() }
        guard try statement.step() else {
            throw StoreError(doing: "run \(Statement.short(sql))", message: "the query returned no rows")
        }
        return statement.text(0)
    }

    /// Returns the number of pages that this connection has written since the previous call.
    package func takePagesWritten() -> Int64 {
        var current: Int32 = 0
        var highest: Int32 = 0
        guard sqlite3_db_status(handle, SQLITE_DBSTATUS_CACHE_WRITE, &current, &highest, 1) == SQLITE_OK else {
            return 0
        }
        return Int64(current)
    }
}
