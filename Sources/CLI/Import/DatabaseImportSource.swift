import CSQLite
import ClusterTools
import Foundation
import JSON
import Posix

/// A database file of v0.6.3 (schema 16) or of a later release, read only.
///
/// Only the columns of v0.6.3 are read, which later releases still have. Files of an earlier schema are refused.
final class DatabaseImportSource: ImportSource {
    static let schemaVersionMin: Int64 = 16
    private let handle: OpaquePointer
    private let copy: String?
    private(set) var counts: [(table: ImportTable, rows: Int)] = []
    private(set) var leftOut: [String] = []
    private(set) var warnings: [String] = []
    /// The columns that this file has, by table.
    private var columns: [ImportTable: [String]] = [:]
    /// The rowid behind which the next page begins.
    private var after: [ImportTable: Int64] = [:]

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

    /// - Parameter header: the first bytes of the file.
    init(path: String, header: [UInt8] = []) throws(ToolError) {
        // The newest rows lie beside the file itself, not beside a link to it.
        let path = URL(fileURLWithPath: path).resolvingSymlinksInPath().path
        // Byte 18: 2 says that new rows go into a file of their own first. Without one SQLite would make it, and leave it.
        let isAlone = header.count > 18 && header[18] == 2 && !FileManager.default.fileExists(atPath: path + "-wal")
        do throws(ToolError) {
            handle = try Self.opened(Place(path, query: isAlone ? "?immutable=1" : ""), path)
            copy = nil
        } catch {
            // The message of the second attempt is the one that counts.
            let place = try Place.untouched(path)
            copy = place.copy
            handle = try Self.opened(place, path)
        }
        let version = try number("SELECT max(version) FROM schema_version", of: path)
        guard version >= Self.schemaVersionMin else {
            throw ToolError(
                "\(path) has schema version \(version); it is read from \(Self.schemaVersionMin) (v0.6.3) on: open it once "
                    + "with that release, which migrates it")
        }
        if version > Self.schemaVersionMin {
            leftOut.append("what schema \(version) has beyond \(Self.schemaVersionMin) (v0.6.3)")
        }
        if isAlone {
            warnings.append(
                "there is no \(path)-wal. If the file was copied while its server ran, the newest memories are missing: "
                    + "copy both files, or stop the server first")
        }
        try look(path)
    }

    private func look(_ path: String) throws(ToolError) {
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
        for (name, words) in [("pending_actions", "pending actions"), ("subscriptions", "subscriptions")] {
            let count = try number("SELECT count(*) FROM \(name)", of: path)
            if count > 0 { leftOut.append("\(count) \(words)") }
        }
    }

    /// Opening reads nothing yet; the first question shows whether it can be read.
    private static func opened(_ place: Place, _ path: String) throws(ToolError) -> OpaquePointer {
        var opened: OpaquePointer?
        let flags = SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_URI
        var code = sqlite3_open_v2(place.address, &opened, flags, nil)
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
        // A copy that stays behind is in the directory for what is temporary.
        if let copy { try? FileManager.default.removeItem(atPath: copy) }
    }

    func next(_ table: ImportTable, limit: Int) throws(ToolError) -> [JSONValue] {
        guard counts.contains(where: { $0.table == table }) else { return [] }
        // A `FormerSnapshot` has whole rows of the lists that schema 16 has no table for.
        let (name, columns) = (Self.tables[table]?.name ?? "mneme_rows", columns[table])
        let sql = """
            SELECT rowid, \(columns?.joined(separator: ", ") ?? "json") FROM \(name)
            WHERE rowid > ?1 \(columns == nil ? "AND list = '\(table.rawValue)'" : "") ORDER BY rowid LIMIT ?2
            """
        let statement = try prepared(sql)
        defer { sqlite3_finalize(statement) }
        sqlite3_bind_int64(statement, 1, after[table] ?? -1)
        sqlite3_bind_int64(statement, 2, Int64(limit))
        var rows: [JSONValue] = []
        while true {
            switch sqlite3_step(statement) {
            case SQLITE_ROW:
                after[table] = sqlite3_column_int64(statement, 0)
                rows.append(
                    columns.map { Self.row(statement, $0) } ?? Self.parsed(Self.value(statement, 1), fallback: [:]))
            case SQLITE_DONE: return rows
            default: throw ToolError("cannot read \(name): \(String(cString: sqlite3_errmsg(handle)))")
            }
        }
    }

    private static func row(_ statement: OpaquePointer, _ columns: [String]) -> JSONValue {
        var object = JSONObject()
        for (place, column) in columns.enumerated() {
            let value = value(statement, Int32(place + 1))
            switch column {
            case "tags": object[column] = parsed(value, fallback: .array([]))
            case "metadata": object[column] = parsed(value, fallback: .object(JSONObject()))
            // An unknown tier reads as mid there.
            case "tier": object[column] = ["short", "mid", "long"].contains(value) ? value : "mid"
            default: object[column] = value
            }
        }
        return .object(object)
    }

    /// JSON text in a column; what does not parse reads as empty, as it does there.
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
            throw ToolError("not a database of v0.6.3: \(String(cString: sqlite3_errmsg(handle)))")
        }
        return statement
    }

    private func number(_ sql: String, of path: String) throws(ToolError) -> Int64 {
        let statement = try prepared(sql)
        defer { sqlite3_finalize(statement) }
        guard sqlite3_step(statement) == SQLITE_ROW else {
            throw ToolError("\(path) does not answer \(sql): \(String(cString: sqlite3_errmsg(handle)))")
        }
        return sqlite3_column_int64(statement, 0)
    }
}
