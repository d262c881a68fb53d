// Rows by key, in the order they were first written, with the keys that the file does not know yet.
//
// Keys are compared by bytes, so texts that Unicode calls equivalent stay distinct.

import JSON

/// One or more texts as a key.
struct RowKey: Hashable, Sendable {
    private let bytes: [UInt8]

    /// A zero byte stands between the parts; none of them can hold one.
    init(_ parts: String...) { bytes = Array(parts.map { Array($0.utf8) }.joined(separator: [0])) }

    var text: String { String(decoding: bytes, as: UTF8.self) }
}

struct Table<Row: Sendable>: Sendable {
    private struct Entry: Sendable {
        var order: Int
        var row: Row
    }

    private var entries: [RowKey: Entry] = [:]
    private var nextOrder = 0
    private(set) var unsaved: [RowKey] = []

    /// Setting nil removes the row. A row that is replaced keeps its place.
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
    /// Oldest first.
    var rows: [Row] { entries.values.sorted { $0.order < $1.order }.map(\.row) }
    var keys: [RowKey] { entries.sorted { $0.value.order < $1.value.order }.map(\.key) }

    mutating func markSaved() { unsaved.removeAll(keepingCapacity: true) }
}

extension String {
    /// Bytewise, as the original's database compares texts: times, and ids where times are equal.
    func isBytewise(above other: String) -> Bool { other.utf8.lexicographicallyPrecedes(utf8) }
}
