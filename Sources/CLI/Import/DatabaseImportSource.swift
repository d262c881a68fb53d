import ClusterTools
import Foundation
import JSON
import Posix

/// A read-only import source for a database file of v0.6.3 (schema 16) or a later release.
///
/// Only the columns of v0.6.3 are read, which later releases still have. Files with an earlier schema are rejected.
final class DatabaseImportSource: ImportSource {
    static let schemaVersionMin: Int64 = 16
    private let file: SQLiteFile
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
            file = try SQLiteFile(importing: Location(path, query: isWALMissing ? "?immutable=1" : ""), named: path)
            copy = nil
        } catch {
            // Retry without writing next to the file. Only the error of this second attempt is reported.
            let location = try Location.readOnly(path)
            copy = location.copy
            file = try SQLiteFile(importing: location, named: path)
        }
        let version = try number("SELECT max(version) FROM schema_version")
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
        try inspectTables()
    }

    private func inspectTables() throws(ToolError) {
        let isSnapshot = try number("SELECT count(*) FROM sqlite_master WHERE name = 'mneme_rows'") > 0
        for table in ImportTable.allCases {
            guard let (name, known) = Self.tables[table] else {
                let sql = "SELECT count(*) FROM mneme_rows WHERE list = '\(table.rawValue)'"
                if isSnapshot { counts.append((table, Int(try number(sql)))) }
                continue
            }
            counts.append((table, Int(try number("SELECT count(*) FROM \(name)"))))
            var found: [String] = []
            for column in known {
                let sql = "SELECT count(*) FROM pragma_table_info('\(name)') WHERE name = '\(column)'"
                if try number(sql) > 0 { found.append(column) }
            }
            columns[table] = found
        }
        for (name, label) in [("pending_actions", "pending actions"), ("subscriptions", "subscriptions")] {
            let count = try number("SELECT count(*) FROM \(name)")
            if count > 0 { leftOut.append("\(count) \(label)") }
        }
    }

    deinit {
        // Ignore a failure, since a leftover copy is in the temporary directory.
        if let copy { try? FileManager.default.removeItem(atPath: copy) }
    }

    func next(_ table: ImportTable, limit: Int) throws(ToolError) -> [JSONValue] {
        guard counts.contains(where: { $0.table == table }) else { return [] }
        // A `LegacySnapshot` stores the kinds of rows that schema 16 has no table for as JSON in `mneme_rows`.
        let name = Self.tables[table]?.name ?? "mneme_rows"
        let columns = columns[table]
        let sql = """
            SELECT rowid, \(columns?.joined(separator: ", ") ?? "json") FROM \(name)
            WHERE rowid > ?1 \(columns == nil ? "AND list = '\(table.rawValue)'" : "") ORDER BY rowid LIMIT ?2
            """
        let values: [SQLiteFile.Value] = [.integer(lastRowID[table] ?? -1), .integer(Int64(limit))]
        return try rows(sql, values, doing: "read \(name)") { row -> JSONValue in
            lastRowID[table] = row.integer(0) ?? 0
            return columns.map { Self.object(row, $0) } ?? Self.parsed(row.json(1), fallback: [:])
        }
    }

    private static func object(_ row: SQLiteFile.Row, _ columns: [String]) -> JSONValue {
        var object = JSONObject()
        for (index, column) in columns.enumerated() {
            let value = row.json(Int32(index + 1))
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

    /// Runs a query. If it cannot be prepared, the file lacks a table or a column of v0.6.3.
    private func rows<Result>(
        _ sql: String, _ values: [SQLiteFile.Value], doing action: String, _ read: (SQLiteFile.Row) -> Result
    ) throws(ToolError) -> [Result] {
        var problem = "not a v0.6.3 database"
        do throws(ToolError) {
            _ = try file.prepared(sql)
            problem = "cannot \(action)"
            return try file.rows(sql, values, read)
        } catch {
            throw ToolError("\(problem): \(file.lastMessage)")
        }
    }

    private func number(_ sql: String) throws(ToolError) -> Int64 {
        let numbers: [Int64] = try rows(sql, [], doing: "run \(sql) on \(file.path)") { $0.integer(0) ?? 0 }
        return numbers.first ?? 0
    }
}
