import JSON

/// A key made of one or more strings.
struct RowKey: Hashable, Sendable {
    private let bytes: [UInt8]

    /// Joins the parts with a zero byte, which no part can contain.
    init(_ parts: String...) { bytes = Array(parts.map { Array($0.utf8) }.joined(separator: [0])) }

    var text: String { String(decoding: bytes, as: UTF8.self) }
}

/// A table of rows by key. It preserves insertion order and tracks the keys that are not yet saved to the file.
///
/// Keys are compared bytewise, so canonically equivalent Unicode strings stay distinct.
struct Table<Row: Sendable>: Sendable {
    private struct Entry: Sendable {
        var order: Int
        var row: Row
    }

    private var entries: [RowKey: Entry] = [:]
    private var nextOrder = 0
    private(set) var unsaved: [RowKey] = []

    /// Setting nil removes the row. A replaced row keeps its position in the order.
    subscript(key: RowKey) -> Row? {
        get { entries[key]?.row }
        set {
            unsaved.append(key)
            guard let newValue else {
                entries[key] = nil
                return
            }
            let order = entries[key]?.order ?? nextOrder
            if order == nextOrder { nextOrder += 1 }
            entries[key] = Entry(order: order, row: newValue)
        }
    }

    var count: Int { entries.count }
    /// The rows in insertion order.
    var rows: [Row] { entries.values.sorted { $0.order < $1.order }.map(\.row) }
    var keys: [RowKey] { entries.sorted { $0.value.order < $1.value.order }.map(\.key) }

    mutating func markSaved() { unsaved.removeAll(keepingCapacity: true) }
}

extension String {
    /// Compares bytewise, as v0.6.3's database does for timestamps and for the ids that break ties.
    func isBytewise(greaterThan other: String) -> Bool { other.utf8.lexicographicallyPrecedes(utf8) }
}
