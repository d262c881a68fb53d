import ClusterTools
/// Rows of another store, as the JSON objects that the import route takes, one table after the other.
///
/// Memories come before the rows that refer to them. Rows are handed out one batch at a time to bound memory.
import JSON
import Posix

public protocol ImportSource {
    /// What there is, for the progress and for the end.
    var counts: [(table: ImportTable, rows: Int)] { get }
    /// What there is and is not taken over, in words.
    var leftOut: [String] { get }
    /// What may be wrong with the file, in words.
    var warnings: [String] { get }
    /// The next rows of a table; empty at its end.
    mutating func next(_ table: ImportTable, limit: Int) throws(ToolError) -> [JSONValue]
}

/// The tables in the order of import. Their raw values are the keys in the request.
public enum ImportTable: String, Sendable, CaseIterable {
    /// Signers come first, because a signature is checked when its row arrives.
    case signers
    /// Aliases follow the archive, because their entity may be there.
    case memories, links, archived, aliases, pending, subscriptions
    case setLives = "set_lives"
    case archivedLinks = "archived_links"
    case linkHistory = "link_history"
    case linkSignatures = "link_signatures"
    /// Policies come last, because they would judge the rows behind them.
    case standards
}

/// A JSON export. That of v0.6.3 has only memories and links.
struct JSONImportSource: ImportSource {
    private static let formatVersionMax = 2
    private let rows: [ImportTable: [JSONValue]]
    private var place: [ImportTable: Int] = [:]
    let leftOut: [String] = []
    let warnings: [String] = []

    init(_ bytes: [UInt8], path: String) throws(ToolError) {
        let value: JSONValue
        do {
            value = try JSONValue.parse(bytes)
        } catch {
            throw ToolError("\(path) is neither a database nor a JSON export: \(error)")
        }
        try self.init(value, path: path)
    }

    init(_ value: JSONValue, path: String) throws(ToolError) {
        // Whoever cuts an export down may leave the array alone.
        guard let memories = value["memories"]?.arrayValue ?? value.arrayValue else {
            throw ToolError("\(path) has no array `memories`: it is not an export")
        }
        if let version = value["format_version"]?.integerValue, version > Self.formatVersionMax {
            throw ToolError("\(path) has format_version \(version): import it with the build that exported it")
        }
        var found: [ImportTable: [JSONValue]] = [.memories: memories, .links: []]
        for table in ImportTable.allCases {
            if let list = value[table.rawValue]?.arrayValue, !list.isEmpty { found[table] = list }
        }
        rows = found
    }

    var counts: [(table: ImportTable, rows: Int)] {
        ImportTable.allCases.compactMap { table in rows[table].map { (table, $0.count) } }
    }

    mutating func next(_ table: ImportTable, limit: Int) throws(ToolError) -> [JSONValue] {
        let all = rows[table] ?? []
        let start = place[table] ?? 0
        let end = min(all.count, start + limit)
        place[table] = end
        return Array(all[start..<end])
    }
}
