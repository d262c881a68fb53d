/// A sparse array indexed by row number, stored in chunks of 256 rows.
///
/// Row numbers are not used again, so the rows that outlive their neighbours are far apart. A chunk with few rows
/// therefore holds only those.
///
/// It has value semantics with copy-on-write per chunk, so a read can hold a copy cheaply and a writer copies only the
/// chunks that it changes. A chunk that is not shared must be mutated in place.
struct RowChunks<Value: RowValue>: Sendable {
    private static var chunkBits: Int64 { 8 }
    private static var chunkRows: Int { 1 << chunkBits }

    private struct Chunk: Sendable {
        private static var listedMax: Int { 64 }
        /// A chunk is compacted when it has this many values for each row.
        private static var valuesPerRowMax: Int { 8 }

        /// One for each offset if the chunk is dense, and otherwise one for each of `offsets`. Some may be vacant.
        private(set) var values: [Value] = []
        /// In ascending order. It is empty if the chunk is dense.
        private var offsets: [UInt8] = []
        private var count = 0

        private var isDense: Bool { values.count == RowChunks.chunkRows }

        func position(of offset: Int) -> Int? { isDense ? offset : offsets.firstIndex(of: UInt8(offset)) }

        /// Calls `body` with the offset and the value of every row, in ascending order.
        func each(_ body: (Int, Value) -> Void) {
            let isDense = isDense
            values.withUnsafeBufferPointer { values in
                for position in values.indices where !values[position].isVacant {
                    body(isDense ? position : Int(offsets[position]), values[position])
                }
            }
        }

        /// Returns the change in the number of rows.
        mutating func set(_ offset: Int, _ value: Value) -> Int {
            let known = self.position(of: offset)
            if known == nil, value.isVacant { return 0 }
            let position = known ?? addPosition(for: offset)
            let change = (value.isVacant ? 0 : 1) - (values[position].isVacant ? 0 : 1)
            values[position] = value
            count += change
            if count * Self.valuesPerRowMax <= values.count { self = compacted() }
            return change
        }

        private mutating func addPosition(for offset: Int) -> Int {
            guard offsets.count < Self.listedMax else {
                var dense = [Value](repeating: .vacant, count: RowChunks.chunkRows)
                each { dense[$0] = $1 }
                values = dense
                offsets = []
                return offset
            }
            let position = offsets.lastIndex { $0 < offset }.map { $0 + 1 } ?? 0
            offsets.insert(UInt8(offset), at: position)
            values.insert(.vacant, at: position)
            return position
        }

        private func compacted() -> Chunk {
            var chunk = Chunk()
            chunk.count = count
            each { offset, value in
                chunk.offsets.append(UInt8(offset))
                chunk.values.append(value)
            }
            return chunk
        }
    }
    private var chunks: [Chunk] = []
    /// The number of rows that have a value.
    private(set) var count = 0

    /// An upper bound on the row numbers in use.
    var rowLast: Int64 { Int64(chunks.count) << RowChunks.chunkBits }

    var heapBytes: Int {
        chunks.reduce(0) { $0 + MemoryLayout<Chunk>.stride + $1.values.capacity * MemoryLayout<Value>.stride }
    }

    subscript(row: Int64) -> Value? {
        guard row >= 0 else { return nil }
        let chunkIndex = Int(row >> RowChunks.chunkBits)
        let offset = Int(row) & (RowChunks.chunkRows - 1)
        guard chunkIndex < chunks.count, let position = chunks[chunkIndex].position(of: offset) else { return nil }
        let value = chunks[chunkIndex].values[position]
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
            chunk.each { body(first + Int64($0), $1) }
        }
    }
}

/// A value with a sentinel that means "absent", which avoids the extra byte of an optional.
protocol RowValue: Sendable {
    static var vacant: Self { get }
    var isVacant: Bool { get }
}
