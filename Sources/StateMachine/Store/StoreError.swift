import CSQLite

/// Why the store could not do what it was asked, in words for the operator.
///
/// An error must never carry the content of memories.
public struct StoreError: Error, Hashable, Sendable, CustomStringConvertible {
    /// What was being done: "open …/state.db", "apply index 17".
    public var doing: String
    public var message: String
    /// SQLite's extended result code; 0 when SQLite was not the one that refused.
    public var sqliteCode: Int32
    /// The disk had no room for a write. A failed sync never counts as that, because it may have lost something.
    public var isWantOfRoom: Bool

    public init(doing: String, message: String, sqliteCode: Int32 = 0, isWantOfRoom: Bool = false) {
        self.doing = doing
        self.message = message
        self.sqliteCode = sqliteCode
        self.isWantOfRoom = isWantOfRoom || sqliteCode == SQLITE_FULL || sqliteCode == StoreError.sharedMemorySize
    }

    public var description: String {
        sqliteCode == 0 ? "\(doing): \(message)" : "\(doing): \(message) (SQLite code \(sqliteCode))"
    }

    /// What is on the disk is not what was written: no answer from this store can be trusted any more. A full-text
    /// index that objects to a question is another matter.
    public var isDamage: Bool {
        if sqliteCode == StoreError.changedPage { return true }
        return [SQLITE_CORRUPT, SQLITE_NOTADB].contains(sqliteCode & 0xff) && sqliteCode != StoreError.virtualTable
    }
    // SQLITE_IOERR_DATA, a page without its checksum, and SQLITE_CORRUPT_VTAB: macros with arithmetic, which are not
    // imported.
    static let changedPage = SQLITE_IOERR | 32 << 8
    private static let virtualTable = SQLITE_CORRUPT | 1 << 8
    /// SQLITE_IOERR_SHMSIZE: the index of the write-ahead file could not grow.
    private static let sharedMemorySize = SQLITE_IOERR | 19 << 8

    /// The same error with the larger task in front.
    func within(_ outer: String) -> StoreError {
        StoreError(doing: "\(outer): \(doing)", message: message, sqliteCode: sqliteCode, isWantOfRoom: isWantOfRoom)
    }
}
