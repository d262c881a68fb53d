/// Describes a replicated table: its name, columns and key, and how it is moved, exported and erased.
/// This file lists the tables up to feature level 2.
///
/// Rows may be written only through `ApplyContext.insert`, `update` and `remove`, because those update the digest.
package struct Table: Sendable {
    /// Identifies the table in the digest. Numbers are never reused.
    let number: UInt8
    package let name: String
    /// All columns, with the key columns first.
    package let columns: [String]
    package let keyCount: Int
    let move: MoveRule
    let export: ExportRule
    let erase: ErasureRule
    let insertSQL: String
    let updateSQL: String
    let removeSQL: String
    package let existsSQL: String

    init(
        _ number: UInt8, _ name: String, key: [String], _ others: [String], move: MoveRule, export: ExportRule,
        erase: ErasureRule
    ) {
        self.number = number
        self.name = name
        self.move = move
        self.export = export
        self.erase = erase
        columns = key + others
        keyCount = key.count
        let placeholders = (1...columns.count).map { "?\($0)" }
        let condition = zip(key, placeholders).map { "\($0) = \($1)" }.joined(separator: " AND ")
        let changes = zip(columns, placeholders).dropFirst(key.count).map { "\($0) = \($1)" }.joined(separator: ", ")
        insertSQL =
            "INSERT INTO \(name) (\(columns.joined(separator: ", "))) VALUES (\(placeholders.joined(separator: ", ")))"
        updateSQL = "UPDATE \(name) SET \(changes) WHERE \(condition)"
        existsSQL = "SELECT 1 FROM \(name) WHERE \(condition)"
        removeSQL = "DELETE FROM \(name) WHERE \(condition)"
    }

    /// The same table, for statements that use other columns.
    func view(key: [String], _ others: [String]) -> Table {
        Table(number, name, key: key, others, move: move, export: export, erase: erase)
    }

    /// The tables of a new store. They have their own statements and digest entries, so only their keys are listed.
    static let ofNewStore = [
        Table(0, "configuration", key: ["one"], [], move: .stays, export: .omitted, erase: .nothing),
        Table(0, "meta", key: ["one"], [], move: .stays, export: .omitted, erase: .nothing),
        Table(0, "memories", key: ["row"], [], move: .converted, export: .list("memories"), erase: .text),
        Table(0, "registers", key: ["key"], [], move: .stays, export: .omitted, erase: .nothing),
        sessions,
    ]
    static let sessions = Table(99, "sessions", key: ["number"], [], move: .converted, export: .omitted, erase: .text)

    package static let links = Table(
        1, "links", key: ["source_id", "target_id", "relation"],
        ["created_at", "valid_from", "valid_until", "observed_by"],
        move: .carried(with: .live, by: "source_id", order: 4), export: .list("links"), erase: .nothing)
    package static let archive = Table(
        2, "archive", key: ["id"],
        [
            "tier", "priority", "confidence", "access_count", "created_at", "updated_at", "last_accessed_at",
            "expires_at", "source", "namespace", "title", "tags", "metadata", "content", "archived_at",
            "archive_reason",
        ],
        move: .carried(with: .live, by: "id", order: 1), export: .list("archived"), erase: .text)
    package static let standards = Table(
        3, "standards", key: ["namespace"], ["standard_id", "parent_namespace", "updated_at"],
        move: .carried(with: .standard, by: "namespace", order: 1), export: .list("standards"), erase: .nothing)
    package static let aliases = Table(
        4, "aliases", key: ["entity_id", "alias"], ["created_at"],
        move: .carried(with: .live, by: "entity_id", order: 3), export: .list("aliases"), erase: .text)
    package static let pending = Table(
        5, "pending", key: ["number"],
        [
            "id", "action", "memory_id", "namespace", "payload", "command", "requested_by", "requested_at", "status",
            "decided_by", "decided_at", "approvals",
        ],
        move: .carried(with: .request, by: "id", order: 1), export: .list("pending"), erase: .text)
    package static let subscriptions = Table(
        6, "subscriptions", key: ["number"],
        [
            "id", "url", "events", "secret_hash", "namespace_filter", "agent_filter", "created_by", "created_at",
            "last_dispatched_at", "dispatch_count", "failure_count",
        ],
        move: .carried(with: .subscription, by: "id", order: 1), export: .list("subscriptions"), erase: .nothing)
    static let deliveries = Table(
        7, "deliveries", key: ["number"],
        ["subscription_id", "event", "memory_id", "namespace", "agent_id", "created_at"],
        move: .stays, export: .omitted, erase: .nothing)

    package static let vectors = Table(
        8, "vectors", key: ["row"], ["model", "changed_index", "vector"],
        move: .converted, export: .omitted, erase: .vectors)

    static let ofBaseline = [links, archive, standards, aliases, pending, subscriptions, deliveries, vectors]

    /// The key columns as a comma-separated list, for ORDER BY.
    package var key: String { columns.prefix(keyCount).joined(separator: ", ") }

    /// Every replicated table of this build.
    package static let all = SchemaStep.allCases.flatMap(\.definition.tables)
}

/// A column value to bind to a statement.
package enum Value: Hashable, Sendable {
    case null
    case integer(Int64)
    case double(Double)
    case text(String)
    case blob([UInt8])

    package static func optional(_ text: String?) -> Value { text.map { .text($0) } ?? .null }
    package static func count(_ number: Int) -> Value { .integer(Int64(number)) }

    /// Compares values byte by byte. `==` would treat canonically equivalent Unicode strings as equal.
    static func haveSameBytes(_ values: [Value], _ others: [Value]) -> Bool {
        func bytes(_ values: [Value]) -> [UInt8] {
            var writer = ByteWriter(capacity: 512)
            for value in values { writer.value(value) }
            return writer.bytes
        }
        return bytes(values) == bytes(others)
    }
}

extension Statement {
    package func bind(_ position: Int32, _ value: Value) throws(StoreError) {
        switch value {
        case .null: try bind(position, String?.none)
        case .integer(let number): try bind(position, number)
        case .double(let number): try bind(position, number)
        case .text(let text): try bind(position, text)
        case .blob(let bytes): try bind(position, bytes)
        }
    }

    package func bind(_ values: [Value]) throws(StoreError) {
        var position: Int32 = 1
        for value in values {
            try bind(position, value)
            position += 1
        }
    }
}

extension ByteWriter {
    mutating func value(_ value: Value) {
        switch value {
        case .null: byte(0)
        case .integer(let number):
            byte(1)
            signed(number)
        case .double(let number):
            byte(2)
            double(number)
        case .text(let value):
            byte(3)
            text(value)
        case .blob(let bytes):
            byte(4)
            blob(bytes)
        }
    }
}
