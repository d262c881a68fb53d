// The unit in which a move compares and copies rows.
//
// An item is a group of rows that is replaced as a whole, such as a memory with its vectors and outgoing links, one of
// its earlier versions, or a record.
//
// Passes compare the digests that the items had at the source, which the target keeps in `staged_items`. Digests of the
// target's own rows might never agree, because it assigns row numbers and trims history itself.

/// The kinds of item, in the order of a pass. Raw values are stored.
package enum ItemKind: UInt8, CaseIterable {
    /// A memory, by the table that says where it is. Only the history is left of a deleted one.
    case live, archived, deleted
    case standard, request, subscription, lease, leaseRequests, outcome
    /// A record, in the order of versions. Clients can read in that order, so the target must number them in it too.
    case record
    /// A record, in the order of spaces and keys. That is cheaper, and serves for removing it from the source.
    case recordByName
    /// A change that is not part of a memory's history. It is never copied, but loses its title or key at the source.
    case trace
    /// From feature level 13 on, an id that must not be taken for a prefix. The key is all of the item, and both parties
    /// keep it. An id whose namespace is unknown goes with every subtree.
    case removedID, unplacedRemovedID

    static let removed = allCases.filter { $0 != .record && !$0.isRemovedID }

    package static func copied(from database: Database) -> [ItemKind] {
        allCases.filter { $0 != .recordByName && $0 != .trace && (!$0.isRemovedID || database.has(.historyFixes)) }
    }

    package var isRemovedID: Bool { self == .removedID || self == .unplacedRemovedID }
    package var isOfMemory: Bool { rawValue <= Self.deleted.rawValue }
}

/// Names an item, and orders it as the indexes of the source do.
///
/// A record has its version as `namespace`, the path of its space as `position`, and its key as `id`. By name, it has
/// the path as `namespace` and the key as `position`.
package struct ItemKey: CommandBody {
    /// The `part` of every item but a version. It sorts last, so a memory is removed after its history.
    static let whole = Int64.max

    package var kind: ItemKind
    var namespace: Value
    /// The value that orders the items of one namespace, such as a title.
    var position: Value
    package var id: String
    /// A version of the memory, or `whole`.
    var part = ItemKey.whole

    package var values: [Value] { [.integer(Int64(kind.rawValue)), namespace, position, .text(id), .integer(part)] }
    package var isVersion: Bool { part != Self.whole }

    package func write(to writer: inout ByteWriter) {
        writer.byte(kind.rawValue)
        writer.value(namespace)
        writer.value(position)
        writer.text(id)
        writer.signed(part)
    }
}

extension ItemKey {
    package init(from reader: inout ByteReader) throws(CodecError) {
        guard let kind = ItemKind(rawValue: try reader.byte("kind")) else { throw reader.failure("kind: unknown") }
        try self.init(
            kind: kind, namespace: reader.value(), position: reader.value(), id: reader.text("id"),
            part: reader.signed("part"))
    }

    /// Reads the current row of a statement that selected the key of `staged_items`.
    package init(_ row: Statement) throws(StoreError) {
        guard let kind = ItemKind(rawValue: UInt8(truncatingIfNeeded: row.int64(0))) else {
            throw StoreError(doing: "read a staged item", message: "unknown kind \(row.int64(0))")
        }
        self.init(kind: kind, namespace: row.value(1), position: row.value(2), id: row.text(3), part: row.int64(4))
    }
}

/// An item with its rows, as the source has them.
package struct MovedItem: CommandBody {
    /// With its encoding in a call, an item of this size still fits a request and a log entry.
    package static let bytesMax = 17 << 20
    /// The most items in one batch or command.
    package static let countMax = 4_096
    package static let digestBytes = 16

    /// All columns of one row.
    package struct Row: CommandBody {
        var tableNumber: UInt8
        package var values: [Value]

        var table: Table? { RowSelection.tables.first { $0.number == tableNumber } }
    }

    package var key: ItemKey
    package var memory: Memory?
    package var record: StoredRecord?
    package var rows: [Row] = []

    package init(key: ItemKey) {
        self.key = key
    }

    package var isEmpty: Bool { memory == nil && record == nil && rows.isEmpty && !key.kind.isRemovedID }

    package static func digest(of encoded: [UInt8]) -> [UInt8] { Array(SHA256Digest.of(encoded).prefix(digestBytes)) }

    package func write(to writer: inout ByteWriter) {
        key.write(to: &writer)
        writer.optional(memory) { OutcomeCodec.write($1, to: &$0) }
        writer.optional(record) { $1.write(to: &$0) }
        writer.bodies(rows)
    }
}

extension MovedItem {
    package init(from reader: inout ByteReader) throws(CodecError) {
        key = try ItemKey(from: &reader)
        memory = try reader.bool("memory") ? try OutcomeCodec.readMemory(from: &reader) : nil
        record = try reader.bool("record") ? try StoredRecord(from: &reader) : nil
        rows = try reader.bodies("rows", countMax: Self.bytesMax, as: Row.self)
    }
}

extension MovedItem.Row {
    package init(_ table: Table, _ statement: Statement) {
        self.init(tableNumber: table.number, values: table.columns.indices.map { statement.value(Int32($0)) })
    }

    package func write(to writer: inout ByteWriter) {
        writer.byte(tableNumber)
        for value in values { writer.value(value) }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        self.init(tableNumber: try reader.byte("table"), values: [])
        guard let table else { throw reader.failure("table: the rows of \(tableNumber) do not move") }
        for _ in table.columns { values.append(try reader.value()) }
    }
}

extension ByteReader {
    /// Reads what `ByteWriter.value` wrote.
    fileprivate mutating func value() throws(CodecError) -> Value {
        switch try byte("type") {
        case 0: return .null
        case 1: return .integer(try signed("integer"))
        case 2: return .double(try finite("number"))
        case 3: return .text(try text("text", max: MovedItem.bytesMax))
        case 4: return .blob(try blob("bytes", max: MovedItem.bytesMax))
        case let other: throw failure("type: \(other) is unknown")
        }
    }
}

/// The content of a value whose type the schema fixes. Null reads as zero or empty, as it does in SQLite.
extension Value {
    package var asInteger: Int64 { if case .integer(let number) = self { number } else { 0 } }
    var asText: String { if case .text(let text) = self { text } else { "" } }
    var asBytes: [UInt8] { if case .blob(let bytes) = self { bytes } else { [] } }
}

extension CommandBody {
    package var encoded: [UInt8] { stored.asBytes }

    package init(decoding bytes: [UInt8]) throws(CodecError) {
        var reader = ByteReader(bytes)
        try self.init(from: &reader)
        try reader.finish()
    }
}
