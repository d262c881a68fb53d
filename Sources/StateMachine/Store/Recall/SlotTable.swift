/// Maps each row and passage to its slot in the vector index.
///
/// The index is authoritative, because a slot may have been removed since this copy of the table was made.
struct SlotTable {
    /// One table per passage number. Most rows appear only in the first.
    private var slots = [RowChunks<UInt32>()]

    /// The number of rows that have a vector.
    var count: Int { slots[0].count }
    /// The total number of vectors of all rows.
    var passageCount: Int { slots.reduce(0) { $0 + $1.count } }

    func slot(_ row: Int64, passage: Int = 0) -> Int? {
        passage < slots.count ? slots[passage][row].map { Int($0) } : nil
    }

    /// Returns the rows that have exactly this many vectors.
    func rows(withVectorCount count: Int) -> [Int64] {
        guard slots.indices.contains(count - 1) else { return [] }
        var rows: [Int64] = []
        slots[count - 1].each { row, _ in if slot(row, passage: count) == nil { rows.append(row) } }
        return rows
    }

    /// Calls `body` with the slots of the row's first passages, in their order.
    func eachSlot(_ row: Int64, countMax: Int = Passages.vectorsMax, _ body: (Int) -> Void) {
        for passage in 0..<countMax {
            guard let slot = slot(row, passage: passage) else { return }
            body(slot)
        }
    }

    mutating func set(_ key: PassageKey, _ slot: Int?) {
        while slots.count <= key.passage { slots.append(RowChunks()) }
        slots[key.passage].set(key.row, slot.map { UInt32($0) } ?? .vacant)
    }
}

/// The key of a passage's vector in the index. For the first passage it equals the row number, which keeps index files
/// from releases without passages valid.
struct PassageKey {
    private static let rowBits: Int64 = 56

    let value: Int64

    init(_ value: Int64) { self.value = value }
    init(row: Int64, passage: Int) { value = row | Int64(passage) << Self.rowBits }

    var row: Int64 { value & (1 << Self.rowBits - 1) }
    var passage: Int { Int(UInt64(bitPattern: value) >> UInt64(Self.rowBits)) }
}

extension UInt32: RowValue {
    static var vacant: UInt32 { .max }
    var isVacant: Bool { self == .max }
}
