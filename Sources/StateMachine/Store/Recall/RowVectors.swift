import VectorIndex

/// The vectors of rows: a nearest-neighbour index, and a table that maps each row to its slots in that index.
///
/// A read works on a copy, whose slot table is frozen while the shared index keeps changing. Slots appended later are
/// matched by key (`SlotsAfter`), so a row whose vector is replaced during a search is found with either the old or the
/// new vector. All vectors must come from one model. They are normalized and padded to the dimension that the kernels
/// require.
struct RowVectors {
    private(set) var index: VectorIndex
    private(set) var slots = SlotTable()
    /// The index's slot count when `slots` was last updated. Later slots may hold newer vectors for rows that `slots`
    /// maps elsewhere.
    private(set) var slotCount = 0
    let dimension: Int

    static func parameters(_ model: VectorModel) -> VectorIndexParameters {
        VectorIndexParameters(dimension: max(16, (model.dimension + 15) / 16 * 16))
    }

    init(_ model: VectorModel, index: VectorIndex) {
        self.index = index
        slotCount = index.slotCount
        dimension = model.dimension
        for (slot, key) in index.keysBySlot() { slots.set(PassageKey(key), slot) }
    }

    var count: Int { slots.count }

    func has(_ row: Int64) -> Bool { slots.slot(row) != nil }

    /// Normalizes and pads a vector for the index.
    /// - Returns: nil if the vector has the wrong dimension, or its length is zero or not finite.
    func prepared(_ vector: [Float]) -> [Float]? {
        guard vector.count == dimension else { return nil }
        let length = Self.length(of: vector)
        guard length.isFinite, length > 1e-6 else { return nil }
        // The model's vectors already have unit length up to rounding. Leave their bits unchanged.
        var prepared = abs(length - 1) < 1e-3 ? vector : vector.map { $0 / length }
        let padding = index.parameters.dimension - dimension
        if padding > 0 { prepared += repeatElement(0, count: padding) }
        return prepared
    }

    /// Computes the Euclidean norm with 16 parallel sums, because a single sum would serialize the additions.
    private static func length(of vector: [Float]) -> Float {
        var sums = SIMD16<Float>.zero
        let whole = vector.count - vector.count % sums.scalarCount
        vector.withUnsafeBytes { bytes in
            for start in stride(from: 0, to: whole, by: sums.scalarCount) {
                let part = bytes.loadUnaligned(
                    fromByteOffset: start * MemoryLayout<Float>.stride, as: SIMD16<Float>.self)
                sums += part * part
            }
        }
        return vector[whole...].reduce(sums.sum()) { $0 + $1 * $1 }.squareRoot()
    }

    /// Replaces a row's vectors.
    /// - Parameter passages: one vector per passage, in order. The first invalid vector and all after it are skipped.
    /// - Returns: whether all vectors were stored.
    mutating func set(_ row: Int64, _ passages: [[Float]]) throws(VectorIndexError) -> Bool {
        var count = 0
        while count < passages.count, let prepared = prepared(passages[count]) {
            let key = PassageKey(row: row, passage: count)
            slots.set(key, try index.append(key: key.value, vector: prepared))
            slotCount = index.slotCount
            count += 1
        }
        remove(row, from: count)
        return count == passages.count
    }

    mutating func remove(_ row: Int64, from first: Int = 0) {
        var passage = first
        while slots.slot(row, passage: passage) != nil {
            let key = PassageKey(row: row, passage: passage)
            index.remove(key: key.value)
            slots.set(key, nil)
            passage += 1
        }
    }

    /// Switches to another index and its slot table.
    mutating func move(to other: VectorIndex, slots table: SlotTable) {
        index = other
        slotCount = other.slotCount
        slots = table
    }

    func passages(_ row: Int64) -> [[Float]] {
        var found: [[Float]] = []
        slots.eachSlot(row) { found.append(Array(index.vector(slot: $0)?.prefix(dimension) ?? [])) }
        return found
    }
}
