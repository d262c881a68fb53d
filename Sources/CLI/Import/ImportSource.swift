import ClusterTools
import JSON
import Posix

/// Provides the rows of another store table by table, as the JSON objects that the import route accepts.
///
/// Memories come before the rows that refer to them. Rows are returned in batches to bound memory use.
public protocol ImportSource {
    /// The number of rows in each table, in import order.
    var counts: [(table: ImportTable, rows: Int)] { get }
    /// Descriptions of data in the source that is not imported.
    var leftOut: [String] { get }
    /// Descriptions of possible problems with the source.
    var warnings: [String] { get }
    /// Whether it is an export of Mneme.
    var isOwnExport: Bool { get }
    /// Returns the next rows of a table, or an empty array when there are no more.
    mutating func next(_ table: ImportTable, limit: Int) throws(ToolError) -> [JSONValue]
}

extension ImportSource {
    public var isOwnExport: Bool { false }
}

/// The tables in the order of import. Their raw values are the keys in the request.
public enum ImportTable: String, Sendable, CaseIterable {
    /// Signers (registered public keys) come first, because a signature is checked when its row arrives.
    case signers
    /// Aliases follow the archive, because the memory that an alias names may be archived.
    case memories, links, archived, aliases, pending, subscriptions
    case explicitExpiries = "set_lives"
    case archivedLinks = "archived_links"
    case linkHistory = "link_history"
    case linkSignatures = "link_signatures"
    /// Standards (the memories that hold namespace policies) come last, because their policies would otherwise apply to
    /// the rows imported after them.
    case standards
    case records
    case subtreeRules = "subtree_rules"
}

/// An import source for a JSON export. An export from v0.6.3 contains only memories and links.
struct JSONImportSource: ImportSource {
    static let formatVersionMax = 6
    private let rows: [ImportTable: [JSONValue]]
    private var offsets: [ImportTable: Int] = [:]
    /// The records, if they were taken out of the export before it was parsed.
    var spool: RecordSpool?
    let leftOut: [String]
    let warnings: [String] = []
    let isOwnExport: Bool

    init(_ bytes: [UInt8], path: String) throws(ToolError) {
        let value: JSONValue
        do {
            value = try JSONValue.parse(bytes)
        } catch {
            throw ToolError(
                "\(path) is neither a database nor a JSON export: \(error). Convert other formats to JSON Lines; "
                    + "examples/csv_to_jsonl.py does that for CSV")
        }
        try self.init(value, path: path)
    }

    init(_ value: JSONValue, path: String) throws(ToolError) {
        // Also accept a bare array of memories, as left by a user who trimmed an export.
        guard let memories = value["memories"]?.arrayValue ?? value.arrayValue else {
            throw ToolError("\(path) is not an export: it has no `memories` array. A row of JSON Lines needs `content`")
        }
        if memories.first?["mapping"] != nil || memories.first?["chat_messages"] != nil {
            throw ToolError("\(path) holds conversations, not memories: import it with `mneme mine`")
        }
        if value.arrayValue?.first?["content"] != nil, memories.allSatisfy({ $0["id"] == nil }) {
            throw ToolError("\(path) is an array of rows without an `id`: convert it to JSON Lines with `jq -c '.[]'`")
        }
        if let version = value["format_version"]?.integerValue, version > Self.formatVersionMax {
            throw ToolError("\(path) has format_version \(version): import it with the build that exported it")
        }
        var found: [ImportTable: [JSONValue]] = [.memories: memories, .links: []]
        for table in ImportTable.allCases {
            if let list = value[table.rawValue]?.arrayValue, !list.isEmpty { found[table] = list }
        }
        // The node gets memories and archive in separate requests.
        let live = Set(memories.compactMap { $0["id"] })
        found[.archived] = found[.archived]?.map { row in
            let isForgotten = !live.contains(row["id"] ?? .null) && row["archive_reason"] != "ttl_expired"
            return isForgotten ? row.adding("is_forgotten", true) : row
        }
        rows = found
        isOwnExport = value["format_version"] != nil
        leftOut = (value.objectValue?.members ?? []).compactMap { member in
            guard ImportTable(rawValue: member.key) == nil, let list = member.value.arrayValue, !list.isEmpty else {
                return nil
            }
            return "\(list.count) rows of the unknown list '\(member.key.prefix(40))'"
        }
    }

    var counts: [(table: ImportTable, rows: Int)] {
        ImportTable.allCases.compactMap { table in
            (table == .records ? spool?.count ?? rows[table]?.count : rows[table]?.count).map { (table, $0) }
        }
    }

    mutating func next(_ table: ImportTable, limit: Int) throws(ToolError) -> [JSONValue] {
        if table == .records, let spool { return try spool.next(limit: limit) }
        let all = rows[table] ?? []
        let start = offsets[table] ?? 0
        let end = min(all.count, start + limit)
        offsets[table] = end
        return Array(all[start..<end])
    }
}
