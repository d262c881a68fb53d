/// A sparse array indexed by row number, stored in chunks of 256 rows. Empty chunks use no memory.
///
/// It has value semantics with copy-on-write per chunk, so a read can hold a copy cheaply and a writer copies only the
/// chunks that it changes. A chunk that is not shared must be mutated in place.
struct RowChunks<Value: RowValue>: Sendable {
    private static var chunkBits: Int64 { 8 }
    private static var chunkRows: Int { 1 << chunkBits }

    private struct Chunk: Sendable {
        /// Empty while `count` is 0.
        var values: [Value] = []
        var count = 0

        /// Returns the change of `count`.
        mutating func set(_ offset: Int, _ value: Value) -> Int {
            if count == 0 { values = Array(repeating: .vacant, count: RowChunks.chunkRows) }
            let change = (value.isVacant ? 0 : 1) - (values[offset].isVacant ? 0 : 1)
            values[offset] = value
            count += change
            if count == 0 { values = [] }
            return change
        }
    }
    private var chunks: [Chunk] = []
    /// The number of rows that have a value.
    private(set) var count = 0

    /// An upper bound on the row numbers in use.
    var rowLast: Int64 { Int64(chunks.count) << RowChunks.chunkBits }

    subscript(row: Int64) -> Value? {
        guard row >= 0 else { return nil }
        let chunkIndex = Int(row >> RowChunks.chunkBits)
        guard chunkIndex < chunks.count, chunks[chunkIndex].count > 0 else { return nil }
        let value = chunks[chunkIndex].values[Int(row) & (RowChunks.chunkRows - 1)]
        return value.isVacant ? nil : value
    }

    /// Sets a row's value. A vacant value removes the row.
    mutating func set(_ row: Int64, _ value: Value) {
        guard row >= 0 else { return }
        let chunkIndex = Int(row >> RowChunks.chunkBits)
        if value.isVacant, chunkIndex >= chunks.count { return }
        while chunks.count <= chunkIndex { chunks.append(Chunk()) }
        count += chunks[chunkIndex].set(Int(row) & (RowChunks.chunkRows - 1), value)
    }

    /// Calls `body` for every row that has a value, in ascending order.
    func each(_ body: (Int64, Value) -> Void) {
        for (chunkIndex, chunk) in chunks.enumerated() {
            let first = Int64(chunkIndex) << RowChunks.chunkBits
            chunk.values.withUnsafeBufferPointer { values in
                for offset in values.indices where !values[offset].isVacant {
                    body(first + Int64(offset), values[offset])
                }
            }
        }
    }
}

/// A value with a sentinel that means "absent", which avoids the extra byte of an optional.
protocol RowValue: Sendable {
    static var vacant: Self { get }
    var isVacant: Bool { get }
}
