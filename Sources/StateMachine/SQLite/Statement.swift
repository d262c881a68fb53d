import CSQLite

/// One prepared SQL statement.
///
/// It wraps a C handle, which must neither outlive its database nor cross threads while in use.
package final class Statement {
    private let handle: OpaquePointer
    private let database: OpaquePointer
    let sql: String

    init(database: OpaquePointer, sql: String) throws(StoreError) {
        var prepared: OpaquePointer?
        // The persistent flag keeps long-lived statements out of SQLite's lookaside memory pool.
        let code = sqlite3_prepare_v3(database, sql, -1, UInt32(SQLITE_PREPARE_PERSISTENT), &prepared, nil)
        guard code == SQLITE_OK, let prepared else {
            throw Database.error(database, doing: "prepare \(Statement.short(sql))")
        }
        self.handle = prepared
        self.database = database
        self.sql = sql
    }

    deinit { sqlite3_finalize(handle) }

    static func short(_ sql: String) -> String {
        sql.utf8.count <= 80 ? sql : String(sql.prefix(80)) + "…"
    }

    private func check(_ code: Int32) throws(StoreError) {
        guard code == SQLITE_OK else { throw Database.error(database, doing: "bind to \(Statement.short(sql))") }
    }

    // MARK: binding (parameters are numbered from 1)

    package func bind(_ position: Int32, _ value: Int64) throws(StoreError) {
        try check(sqlite3_bind_int64(handle, position, value))
    }

    func bind(_ position: Int32, _ value: Int64?) throws(StoreError) {
        if let value { try bind(position, value) } else { try bindNull(position) }
    }

    package func bind(_ position: Int32, _ value: Double) throws(StoreError) {
        try check(sqlite3_bind_double(handle, position, value))
    }

    package func bind(_ position: Int32, _ value: String) throws(StoreError) {
        var value = value
        let code = value.withUTF8 { utf8 -> Int32 in
            let count = Int32(clamping: utf8.count)
            guard let base = utf8.baseAddress else { return sqlite3_bind_text(handle, position, "", 0, nil) }
            return base.withMemoryRebound(to: CChar.self, capacity: utf8.count) {
                sqlite3_bind_text(handle, position, $0, count, mneme_sqlite_transient())
            }
        }
        try check(code)
    }

    func bind(_ position: Int32, _ value: String?) throws(StoreError) {
        if let value { try bind(position, value) } else { try bindNull(position) }
    }

    func bind(_ position: Int32, _ value: [UInt8]) throws(StoreError) {
        let code = value.withUnsafeBytes { bytes -> Int32 in
            guard let base = bytes.baseAddress else { return sqlite3_bind_zeroblob(handle, position, 0) }
            return sqlite3_bind_blob(handle, position, base, Int32(clamping: bytes.count), mneme_sqlite_transient())
        }
        try check(code)
    }

    func bind(_ position: Int32, _ filter: ValueFilter) throws(StoreError) {
        try check(FilterFunction.bind(filter, to: handle, at: position))
    }

    func bindNull(_ position: Int32) throws(StoreError) {
        try check(sqlite3_bind_null(handle, position))
    }

    /// Binds each column of another statement's current row to the parameter at the same position.
    package func bind(rowOf other: Statement) throws(StoreError) {
        for column in 0..<Int32(other.columnCount) {
            try check(sqlite3_bind_value(handle, column + 1, sqlite3_column_value(other.handle, column)))
        }
    }

    // MARK: running

    /// Advances to the next result row.
    /// - Returns: whether there is a row to read.
    package func step() throws(StoreError) -> Bool {
        switch sqlite3_step(handle) {
        case SQLITE_ROW: return true
        case SQLITE_DONE: return false
        default: throw Database.error(database, doing: "run \(Statement.short(sql))")
        }
    }

    /// Runs the statement to completion, ignoring any rows, and resets it.
    package func run() throws(StoreError) {
        defer { reset() }
        while try step() {}
    }

    /// Resets the statement. The result of `sqlite3_reset` is ignored, because it only repeats the error that `step`
    /// has already thrown.
    package func reset() { _ = sqlite3_reset(handle) }

    // MARK: columns (numbered from 0)

    package var columnCount: Int { Int(sqlite3_column_count(handle)) }

    package func isNull(_ column: Int32) -> Bool { sqlite3_column_type(handle, column) == SQLITE_NULL }

    package func int64(_ column: Int32) -> Int64 { sqlite3_column_int64(handle, column) }

    package func double(_ column: Int32) -> Double { sqlite3_column_double(handle, column) }

    package func text(_ column: Int32) -> String {
        guard let start = sqlite3_column_text(handle, column) else { return "" }
        let count = Int(sqlite3_column_bytes(handle, column))
        return String(decoding: UnsafeBufferPointer(start: start, count: count), as: UTF8.self)
    }

    package func optionalText(_ column: Int32) -> String? { isNull(column) ? nil : text(column) }

    /// Returns the bytes of a text column. They are valid only until the next `step`.
    package func bytes(_ column: Int32) -> UnsafeRawBufferPointer {
        let start = sqlite3_column_text(handle, column)
        return UnsafeRawBufferPointer(start: start, count: start == nil ? 0 : Int(sqlite3_column_bytes(handle, column)))
    }

    package func blob(_ column: Int32) -> [UInt8] {
        guard let start = sqlite3_column_blob(handle, column) else { return [] }
        return Array(UnsafeRawBufferPointer(start: start, count: Int(sqlite3_column_bytes(handle, column))))
    }

    /// Returns a column's value in the storage class that it was stored with.
    package func value(_ column: Int32) -> Value {
        switch sqlite3_column_type(handle, column) {
        case SQLITE_NULL: .null
        case SQLITE_INTEGER: .integer(int64(column))
        case SQLITE_FLOAT: .double(double(column))
        case SQLITE_TEXT: .text(text(column))
        default: .blob(blob(column))
        }
    }

    /// Serializes every column of the current row with its type, so that different rows always produce different bytes.
    package func writeColumns(to writer: inout ByteWriter) {
        for column in 0..<sqlite3_column_count(handle) {
            let kind = sqlite3_column_type(handle, column)
            writer.byte(UInt8(truncatingIfNeeded: kind))
            switch kind {
            case SQLITE_NULL: break
            case SQLITE_INTEGER: writer.signed(int64(column))
            case SQLITE_FLOAT: writer.double(double(column))
            default: writer.blob(blob(column))
            }
        }
    }
}
