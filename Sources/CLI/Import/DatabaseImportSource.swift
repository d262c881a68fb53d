import CSQLite
import ClusterTools
import Foundation
import JSON
import Posix

/// A read-only import source for a database file of v0.6.3 (schema 16) or a later release.
///
/// Only the columns of v0.6.3 are read, which later releases still have. Files with an earlier schema are rejected.
final class DatabaseImportSource: ImportSource {
    static let schemaVersionMin: Int64 = 16
    private let handle: OpaquePointer
    private let copy: String?
    private(set) var counts: [(table: ImportTable, rows: Int)] = []
    private(set) var leftOut: [String] = []
    private(set) var warnings: [String] = []
    /// The columns that this file has, by table.
    private var columns: [ImportTable: [String]] = [:]
    /// The last rowid read from each table.
    private var lastRowID: [ImportTable: Int64] = [:]

    static let tables: [ImportTable: (name: String, columns: [String])] = [
        .memories: (
            "memories",
            [
                "id", "tier", "namespace", "title", "content", "tags", "priority", "confidence", "source",
                "access_count", "created_at", "updated_at", "last_accessed_at", "expires_at", "metadata",
            ]
        ),
        .links: (
            "memory_links",
            ["source_id", "target_id", "relation", "created_at", "valid_from", "valid_until", "observed_by"]
        ),
        .aliases: ("entity_aliases", ["entity_id", "alias", "created_at"]),
        .archived: (
            "archived_memories",
            [
                "id", "tier", "namespace", "title", "content", "tags", "priority", "confidence", "source",
                "access_count", "created_at", "updated_at", "last_accessed_at", "expires_at", "metadata",
                "archived_at", "archive_reason",
            ]
        ),
        .standards: ("namespace_meta", ["namespace", "standard_id", "parent_namespace", "updated_at", "agent_id"]),
    ]

    /// - Parameter header: The first bytes of the file, which show whether it is in WAL mode.
    init(path: String, header: [UInt8] = []) throws(ToolError) {
        // Resolve symlinks, because the WAL file lies next to the real file.
        let path = URL(fileURLWithPath: path).resolvingSymlinksInPath().path
        // Header byte 18 is 2 in WAL mode. If there is no WAL file, open as immutable, or SQLite would create one and
        // leave it behind.
        let isWALMissing =
            header.count > 18 && header[18] == 2 && !FileManager.default.fileExists(atPath: path + "-wal")
        do throws(ToolError) {
            handle = try Self.opened(Location(path, query: isWALMissing ? "?immutable=1" : ""), path)
            copy = nil
        } catch {
            // Retry without writing next to the file. Only the error of this second attempt is reported.
            let location = try Location.readOnly(path)
            copy = location.copy
            handle = try Self.opened(location, path)
        }
        let version = try number("SELECT max(version) FROM schema_version", of: path)
        guard version >= Self.schemaVersionMin else {
            throw ToolError(
                """
                \(path) has schema version \(version), but import needs \(Self.schemaVersionMin) (v0.6.3) or later: \
                open it once with v0.6.3, which migrates it
                """
            )
        }
        if version > Self.schemaVersionMin {
            leftOut.append("data that schema \(version) adds to schema \(Self.schemaVersionMin) (v0.6.3)")
        }
        if isWALMissing {
            warnings.append(
                """
                \(path)-wal does not exist. If the database was copied while its server was running, the newest \
                memories are missing: copy both files, or stop the server first
                """
            )
        }
        try inspectTables(path)
    }

    private func inspectTables(_ path: String) throws(ToolError) {
        let isSnapshot = try number("SELECT count(*) FROM sqlite_master WHERE name = 'mneme_rows'", of: path) > 0
        for table in ImportTable.allCases {
            guard let (name, known) = Self.tables[table] else {
                let sql = "SELECT count(*) FROM mneme_rows WHERE list = '\(table.rawValue)'"
                if isSnapshot { counts.append((table, Int(try number(sql, of: path)))) }
                continue
            }
            counts.append((table, Int(try number("SELECT count(*) FROM \(name)", of: path))))
            var found: [String] = []
            for column in known {
                let sql = "SELECT count(*) FROM pragma_table_info('\(name)') WHERE name = '\(column)'"
                if try number(sql, of: path) > 0 { found.append(column) }
            }
            columns[table] = found
        }
        for (name, label) in [("pending_actions", "pending actions"), ("subscriptions", "subscriptions")] {
            let count = try number("SELECT count(*) FROM \(name)", of: path)
            if count > 0 { leftOut.append("\(count) \(label)") }
        }
    }

    /// Opens the file and runs a test query, because `sqlite3_open_v2` alone does not read it.
    private static func opened(_ location: Location, _ path: String) throws(ToolError) -> OpaquePointer {
        var opened: OpaquePointer?
        let flags = SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_URI
        var code = sqlite3_open_v2(location.address, &opened, flags, nil)
        guard let opened else { throw ToolError("cannot open \(path): out of memory") }
        if code == SQLITE_OK { code = sqlite3_exec(opened, "SELECT count(*) FROM sqlite_master", nil, nil, nil) }
        guard code == SQLITE_OK else {
            let reason = String(cString: sqlite3_errmsg(opened))
            sqlite3_close_v2(opened)
            throw ToolError("cannot open \(path): \(reason)")
        }
        return opened
    }

    deinit {
        sqlite3_close_v2(handle)
        // Ignore a failure, since a leftover copy is in the temporary directory.
        if let copy { try? FileManager.default.removeItem(atPath: copy) }
    }

    func next(_ table: ImportTable, limit: Int) throws(ToolError) -> [JSONValue] {
        guard counts.contains(where: { $0.table == table }) else { return [] }
        // A `LegacySnapshot` stores the kinds of rows that schema 16 has no table for as JSON in `mneme_rows`.
        let (name, columns) = (Self.tables[table]?.name ?? "mneme_rows", columns[table])
        let sql = """
            SELECT rowid, \(columns?.joined(separator: ", ") ?? "json") FROM \(name)
            WHERE rowid > ?1 \(columns == nil ? "AND list = '\(table.rawValue)'" : "") ORDER BY rowid LIMIT ?2
            """
        let statement = try prepared(sql)
        defer { sqlite3_finalize(statement) }
        sqlite3_bind_int64(statement, 1, lastRowID[table] ?? -1)
        sqlite3_bind_int64(statement, 2, Int64(limit))
        var rows: [JSONValue] = []
        while true {
            switch sqlite3_step(statement) {
            case SQLITE_ROW:
                lastRowID[table] = sqlite3_column_int64(statement, 0)
                rows.append(
                    columns.map { Self.row(statement, $0) } ?? Self.parsed(Self.value(statement, 1), fallback: [:]))
            case SQLITE_DONE: return rows
            default: throw ToolError("cannot read \(name): \(String(cString: sqlite3_errmsg(handle)))")
            }
        }
    }

    private static func row(_ statement: OpaquePointer, _ columns: [String]) -> JSONValue {
        var object = JSONObject()
        for (index, column) in columns.enumerated() {
            let value = value(statement, Int32(index + 1))
            switch column {
            case "tags": object[column] = parsed(value, fallback: .array([]))
            case "metadata": object[column] = parsed(value, fallback: .object(JSONObject()))
            // v0.6.3 reads an unknown tier as `mid`.
            case "tier": object[column] = ["short", "mid", "long"].contains(value) ? value : "mid"
            default: object[column] = value
            }
        }
        return .object(object)
    }

    /// Parses a JSON column. As in v0.6.3, invalid JSON yields the empty `fallback`.
    private static func parsed(_ value: JSONValue, fallback: JSONValue) -> JSONValue {
        guard let text = value.stringValue else { return fallback }
        do {
            let parsed = try JSONValue.parse(text)
            return parsed.kindName == fallback.kindName ? parsed : fallback
        } catch {
            return fallback
        }
    }

    private static func value(_ statement: OpaquePointer, _ column: Int32) -> JSONValue {
        switch sqlite3_column_type(statement, column) {
        case SQLITE_INTEGER: return .integer(sqlite3_column_int64(statement, column))
        case SQLITE_FLOAT: return .double(sqlite3_column_double(statement, column))
        case SQLITE_TEXT:
            guard let bytes = sqlite3_column_text(statement, column) else { return .null }
            let count = Int(sqlite3_column_bytes(statement, column))
            return .string(String(decoding: UnsafeBufferPointer(start: bytes, count: count), as: UTF8.self))
        default: return .null
        }
    }

    private func prepared(_ sql: String) throws(ToolError) -> OpaquePointer {
        var statement: OpaquePointer?
        guard sqlite3_prepare_v2(handle, sql, -1, &statement, nil) == SQLITE_OK, let statement else {
            throw ToolError("not a v0.6.3 database: \(String(cString: sqlite3_errmsg(handle)))")
        }
        return statement
    }

    private func number(_ sql: String, of path: String) throws(ToolError) -> Int64 {
        let statement = try prepared(sql)
        defer { sqlite3_finalize(statement) }
        guard sqlite3_step(statement) == SQLITE_ROW else {
            throw ToolError("cannot run \(sql) on \(path): \(String(cString: sqlite3_errmsg(handle)))")
        }
        return sqlite3_column_int64(statement, 0)
    }
}
