import CPageChecksums
import CSQLite

/// One SQLite connection with its prepared statements.
///
/// It is opened without SQLite's own mutex, so only one thread may use it at a time.
final class Database {
    enum Mode {
        case readWrite
        case readOnly
    }

    let handle: OpaquePointer
    let path: String
    let files: any StoreFiles
    /// Whatever must outlive the open connection; released after the deinit has closed it.
    private let owner: AnyObject?
    /// What `row_passes` asks.
    let rowTest = RowTest()
    /// What `word_rank` weighs.
    let wordRank = WordRank()
    /// The rows among which `own_rank` weighs.
    let ownRank = OwnRank()
    /// How the text index cuts its texts.
    let cutter = WordCutter()
    private var statements: [String: Statement] = [:]
    /// Whoever reads `meta` on this connection says here which schema it sees. Statements are prepared for one schema.
    var schemaVersion = Schema.version {
        didSet { if schemaVersion != oldValue { statements.removeAll() } }
    }

    /// Distinct texts prepared per connection; queries are composed from few parts, so this is never met in practice.
    private static let statementsMax = 256
    static let busyMilliseconds: Int32 = 5_000

    init(
        path: String, files: any StoreFiles, mode: Mode, cacheBytes: Int, keeping owner: AnyObject? = nil
    ) throws(StoreError) {
        var opened: OpaquePointer?
        let access = mode == .readWrite ? SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE : SQLITE_OPEN_READONLY
        let flags = access | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_EXRESCODE
        let code = sqlite3_open_v2(path, &opened, flags, files.sqliteFileSystem)
        guard let opened else {
            throw StoreError(doing: "open \(path)", message: "out of memory", sqliteCode: code)
        }
        guard code == SQLITE_OK else {
            var error = Database.error(opened, doing: "open \(path)")
            if files is PosixStoreFiles, let problem = PosixStoreFiles.lengthProblem(path) { error.message = problem }
            sqlite3_close_v2(opened)
            throw error
        }
        self.handle = opened
        self.path = path
        self.files = files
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
        guard rowTest.register(handle) == SQLITE_OK, wordRank.register(handle) == SQLITE_OK,
            ownRank.register(handle) == SQLITE_OK, WordTokenizer.register(handle, cutter) == SQLITE_OK
        else {
            throw Database.error(handle, doing: "configure \(path)")
        }
        try execute("PRAGMA cache_size = -\(max(cacheBytes, 1 << 20) / 1024)")
        try execute("PRAGMA temp_store = MEMORY")
        // Memories may be hostile text, the schema never is: still, take no chances with functions in it.
        try execute("PRAGMA trusted_schema = OFF")
        guard mode == .readWrite else { return }
        // The Raft log is the durable truth: commits wait for no disk, `checkpoint` does. NORMAL keeps the write-ahead
        // file consistent through power loss. Erasing freed pages (on by default in Debian) doubles the writing.
        try execute("PRAGMA synchronous = NORMAL")
        try execute("PRAGMA wal_autocheckpoint = 0")
        try execute("PRAGMA secure_delete = OFF")
    }

    /// Off unless set: a connection is also closed because a sync failed, and the kernel may have dropped what that sync
    /// was to save. A second sync would succeed, the copying would trust a write-ahead file that is not on the disk, and
    /// a power cut in the middle would leave neither. What stays in the file is read by the next open.
    func setCheckpointsOnClose(_ isOn: Bool) throws(StoreError) {
        guard mneme_sqlite_set_checkpoint_on_close(handle, isOn ? 1 : 0) == SQLITE_OK else {
            throw Database.error(handle, doing: "configure \(path)")
        }
    }

    /// How many reads have failed their checksum on this thread.
    static var changedPageCount: Int64 { mneme_page_sums_changed_page().count }

    /// Names the last page that failed its checksum on this thread.
    static var changedPageText: String {
        let page = mneme_page_sums_changed_page()
        let unit = page.is_in_write_ahead_file != 0 ? "frame" : "page"
        return "the disk has changed a page since it was written: \(unit) \(page.number) at byte \(page.offset)"
    }

    /// - Parameter file: the connection whose file is at fault, if that is another one.
    static func error(_ handle: OpaquePointer, doing: String, file: OpaquePointer? = nil) -> StoreError {
        let code = sqlite3_extended_errcode(handle)
        var message = sqlite3_errmsg(handle).map { String(cString: $0) } ?? "unknown error"
        var suffix = ""
        if code == StoreError.changedPage {
            message = changedPageText
            if mneme_page_sums_changed_page().is_in_write_ahead_file != 0 { suffix = "-wal" }
        }
        // These are about the file, and whoever reads them needs to know which.
        if [SQLITE_FULL, SQLITE_IOERR, SQLITE_CANTOPEN, SQLITE_CORRUPT, SQLITE_NOTADB].contains(code & 0xff),
            let path = sqlite3_db_filename(file ?? handle, "main").map({ String(cString: $0) })
        {
            message += " in \(path)\(suffix), where \(PosixStoreFiles.freeBytesText(path)) are free"
            if code & 0xff == SQLITE_IOERR { message += PosixStoreFiles.sizeLimitText }
        }
        return StoreError(doing: doing, message: message, sqliteCode: code)
    }

    /// Runs SQL without parameters or rows of interest.
    func execute(_ sql: String) throws(StoreError) {
        let code = sqlite3_exec(handle, sql, nil, nil, nil)
        guard code == SQLITE_OK else { throw Database.error(handle, doing: "run \(Statement.short(sql))") }
    }

    /// The prepared statement for this text, made once per connection. The caller resets it when done.
    func statement(_ sql: String) throws(StoreError) -> Statement {
        if let known = statements[sql] { return known }
        if statements.count >= Database.statementsMax { statements.removeAll() }
        let made = try Statement(database: handle, sql: withAbsentTablesEmpty(sql))
        statements[sql] = made
        return made
    }

    /// The first column of the first row.
    func integer(_ sql: String) throws(StoreError) -> Int64 {
        let statement = try statement(sql)
        defer { statement.reset() }
        guard try statement.step() else {
            throw StoreError(doing: "run \(Statement.short(sql))", message: "gave no row")
        }
        return statement.int64(0)
    }

    func text(_ sql: String) throws(StoreError) -> String {
        let statement = try statement(sql)
        defer { statement.reset() }
        guard try statement.step() else {
            throw StoreError(doing: "run \(Statement.short(sql))", message: "gave no row")
        }
        return statement.text(0)
    }

    /// Pages this connection has written since the last call.
    func takePagesWritten() -> Int64 {
        var current: Int32 = 0
        var highest: Int32 = 0
        guard sqlite3_db_status(handle, SQLITE_DBSTATUS_CACHE_WRITE, &current, &highest, 1) == SQLITE_OK else {
            return 0
        }
        return Int64(current)
    }
}
