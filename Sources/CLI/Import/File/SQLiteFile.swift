import CSQLite
import ClusterTools
import JSON
import Posix

/// A minimal connection to a SQLite file, with its prepared statements.
///
/// It is not thread-safe, so its owner must serialise access.
package final class SQLiteFile {
    package enum Value {
        case integer(Int64)
        case real(Double)
        case text(String)
        case null
    }
    enum Mode {
        case read
        /// The path is a URI.
        case inspect
        case write
        case create

        fileprivate var flags: Int32 {
            switch self {
            case .read: SQLITE_OPEN_READONLY
            case .inspect: SQLITE_OPEN_READONLY | SQLITE_OPEN_URI
            case .write: SQLITE_OPEN_READWRITE
            case .create: SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE
            }
        }
    }
    /// How long to wait for a lock that another process holds.
    private static let busyTimeoutMilliseconds: Int32 = 10_000

    let path: String
    private let handle: OpaquePointer
    private var statements: [String: OpaquePointer] = [:]

    /// - Parameter name: The path that errors show, if `path` is a URI or a copy.
    init(_ path: String, _ mode: Mode, named name: String? = nil) throws(ToolError) {
        self.path = name ?? path
        var opened: OpaquePointer?
        let code = sqlite3_open_v2(path, &opened, mode.flags | SQLITE_OPEN_NOMUTEX, nil)
        guard let opened else { throw ToolError("cannot open \(name ?? path): out of memory") }
        handle = opened
        guard code == SQLITE_OK else {
            // `deinit` closes the handle. It still runs, because all properties are initialized.
            throw failure("open")
        }
        sqlite3_busy_timeout(opened, Self.busyTimeoutMilliseconds)
    }

    /// Opens a database that no process is using, without creating or changing a file beside it.
    package convenience init(inspecting path: String) throws(ToolError) {
        let query = DatabaseImportSource.walBytes(path) > 0 ? "?readonly_shm=1" : "?immutable=1"
        try self.init(DatabaseImportSource.Location(path, query: query).address, .inspect)
    }

    /// Opens a database to import, and never waits for a lock. It runs a test query, because opening reads nothing.
    convenience init(importing location: DatabaseImportSource.Location, named name: String) throws(ToolError) {
        try self.init(location.address, .inspect, named: name)
        sqlite3_busy_timeout(handle, 0)
        let code = sqlite3_exec(handle, "SELECT count(*) FROM sqlite_master", nil, nil, nil)
        guard code == SQLITE_OK else { throw failure("open") }
    }

    deinit {
        for statement in statements.values { sqlite3_finalize(statement) }
        sqlite3_close_v2(handle)
    }

    /// Runs one or more statements that have no parameters.
    func execute(_ sql: String) throws(ToolError) {
        guard sqlite3_exec(handle, sql, nil, nil, nil) == SQLITE_OK else { throw failure("change") }
    }

    /// Runs one statement and discards any rows.
    func run(_ sql: String, _ values: [Value] = []) throws(ToolError) { _ = try rows(sql, values) { _ in () } }

    func number(_ sql: String, _ values: [Value] = []) throws(ToolError) -> Int64? {
        try rows(sql, values) { $0.integer(0) }.first ?? nil
    }

    package func rows<Result>(
        _ sql: String, _ values: [Value] = [], _ read: (Row) -> Result
    ) throws(ToolError) -> [Result] {
        let statement = try prepared(sql)
        defer {
            sqlite3_reset(statement)
            sqlite3_clear_bindings(statement)
        }
        for (index, value) in values.enumerated() { Self.bind(value, to: statement, Int32(index + 1)) }
        var found: [Result] = []
        while true {
            switch sqlite3_step(statement) {
            case SQLITE_ROW: found.append(read(Row(statement: statement)))
            case SQLITE_DONE: return found
            default: throw failure("use")
            }
        }
    }

    /// Runs `body` in one transaction, which holds the file's write lock and is rolled back on error.
    func transaction<Result>(
        _ body: () throws(ToolError) -> Result
    ) throws(ToolError) -> Result {
        try execute("BEGIN IMMEDIATE")
        do throws(ToolError) {
            let result = try body()
            try execute("COMMIT")
            return result
        } catch {
            // Ignore the result: SQLite may have rolled back already, and closing the file would roll back too.
            sqlite3_exec(handle, "ROLLBACK", nil, nil, nil)
            throw error
        }
    }

    package struct Row {
        fileprivate let statement: OpaquePointer

        func integer(_ column: Int32) -> Int64? {
            sqlite3_column_type(statement, column) == SQLITE_NULL ? nil : sqlite3_column_int64(statement, column)
        }
        package func bytes(_ column: Int32) -> [UInt8] {
            let start = sqlite3_column_blob(statement, column)
            return Array(UnsafeRawBufferPointer(start: start, count: Int(sqlite3_column_bytes(statement, column))))
        }
        package func text(_ column: Int32) -> String? {
            guard let bytes = sqlite3_column_text(statement, column) else { return nil }
            let count = Int(sqlite3_column_bytes(statement, column))
            return String(decoding: UnsafeBufferPointer(start: bytes, count: count), as: UTF8.self)
        }
        /// Returns a number or a text as it is stored, and null for a blob.
        func json(_ column: Int32) -> JSONValue {
            switch sqlite3_column_type(statement, column) {
            case SQLITE_INTEGER: return .integer(sqlite3_column_int64(statement, column))
            case SQLITE_FLOAT: return .double(sqlite3_column_double(statement, column))
            case SQLITE_TEXT: return text(column).map { JSONValue.string($0) } ?? JSONValue.null
            default: return .null
            }
        }
    }

    private static func bind(_ value: Value, to statement: OpaquePointer, _ index: Int32) {
        switch value {
        case .integer(let number): sqlite3_bind_int64(statement, index, number)
        case .real(let number): sqlite3_bind_double(statement, index, number)
        case .text(let text):
            sqlite3_bind_text(statement, index, text, Int32(text.utf8.count), mneme_sqlite_transient())
        case .null: sqlite3_bind_null(statement, index)
        }
    }

    func prepared(_ sql: String) throws(ToolError) -> OpaquePointer {
        if let known = statements[sql] { return known }
        var statement: OpaquePointer?
        guard sqlite3_prepare_v2(handle, sql, -1, &statement, nil) == SQLITE_OK, let statement else {
            throw failure("use")
        }
        statements[sql] = statement
        return statement
    }

    /// SQLite's description of the last failure.
    var lastMessage: String { String(cString: sqlite3_errmsg(handle)) }

    private func failure(_ verb: String) -> ToolError { ToolError("cannot \(verb) \(path): \(lastMessage)") }
}
