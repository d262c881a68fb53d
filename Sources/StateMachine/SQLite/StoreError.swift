import CSQLite

/// A failed store operation, described for the operator.
///
/// An error must never include the content of memories.
public struct StoreError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The operation that failed, such as "open …/state.db" or "apply index 17".
    public var doing: String
    public var message: String
    /// SQLite's extended result code, or 0 if the error did not come from SQLite.
    public var sqliteCode: Int32
    /// Whether a write failed because the disk is full. A failed sync never counts as this, because it may have lost
    /// data.
    public var isDiskFull: Bool
    /// The `errno` of a failed system call, or 0 if the error did not come from one.
    public var errorNumber: Int32 = 0

    public init(doing: String, message: String, sqliteCode: Int32 = 0, isDiskFull: Bool = false) {
        self.doing = doing
        self.message = message
        self.sqliteCode = sqliteCode
        self.isDiskFull = isDiskFull || sqliteCode == SQLITE_FULL || sqliteCode == StoreError.sharedMemorySize
    }

    public var description: String {
        sqliteCode == 0 ? "\(doing): \(message)" : "\(doing): \(message) (SQLite code \(sqliteCode))"
    }

    /// Whether the database is corrupt on disk, so that no result from this store can be trusted. An error that FTS5
    /// raises for a query (SQLITE_CORRUPT_VTAB) does not count.
    public var isCorruption: Bool {
        if sqliteCode == StoreError.checksumMismatch { return true }
        return [SQLITE_CORRUPT, SQLITE_NOTADB].contains(sqliteCode & 0xff) && sqliteCode != StoreError.virtualTable
    }
    // These are SQLITE_IOERR_DATA (a page checksum mismatch) and SQLITE_CORRUPT_VTAB. Swift does not import macros that
    // contain arithmetic.
    package static let checksumMismatch = SQLITE_IOERR | 32 << 8
    private static let virtualTable = SQLITE_CORRUPT | 1 << 8
    /// SQLITE_IOERR_SHMSIZE: the WAL index (the `-shm` file) could not grow.
    private static let sharedMemorySize = SQLITE_IOERR | 19 << 8

    /// Returns this error with the enclosing operation prefixed to `doing`.
    func within(_ outer: String) -> StoreError {
        var error = StoreError(
            doing: "\(outer): \(doing)", message: message, sqliteCode: sqliteCode, isDiskFull: isDiskFull)
        error.errorNumber = errorNumber
        return error
    }
}
