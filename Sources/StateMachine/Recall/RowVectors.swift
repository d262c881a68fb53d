import VectorIndex

/// The vectors of rows: the nearest-neighbour index, and where in it each row is.
///
/// A copy is what a read works with: its table of slots stands still, the index behind it goes on. What the index was
/// given since is met again by key (`SlotsAfter`), so a row whose vector is replaced during a search is found with the
/// old or the new one.
/// All vectors must be of one model. They go in at unit length, padded to what the kernels want.
struct RowVectors {
    let index: VectorIndex
    private(set) var slots = SlotTable()
    /// Slots of the index that were taken when `slots` was as it is: later ones may belong to rows that `slots` has
    /// elsewhere.
    private(set) var slotCount = 0
    let dimension: Int

    static func parameters(_ model: VectorModel) -> VectorIndexParameters {
        VectorIndexParameters(dimension: max(16, (model.dimension + 15) / 16 * 16))
    }

    init(_ model: VectorModel, index: VectorIndex) {
        self.index = index
        slotCount = index.slotCount
        dimension = model.dimension
    }

    var count: Int { slots.count }

    func has(_ row: Int64) -> Bool { slots.slot(row) != nil }

    /// - Returns: what the index takes; nil for a vector of another length, or of no direction.
    func prepared(_ vector: [Float]) -> [Float]? {
        guard vector.count == dimension else { return nil }
        let length = Self.length(of: vector)
        guard length.isFinite, length > 1e-6 else { return nil }
        // What comes from the model is of unit length but for its last bits, which are to stay.
        var prepared = abs(length - 1) < 1e-3 ? vector : vector.map { $0 / length }
        let padding = index.parameters.dimension - dimension
        if padding > 0 { prepared += repeatElement(0, count: padding) }
        return prepared
    }

    /// Sixteen sums, because a recall asks for each candidate and one sum would wait for every addition.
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

    /// - Parameter passages: in their order; those from the first unusable one on are left out.
    /// - Returns: whether the row has them all now.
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

    /// Knows a row again that the index already has.
    mutating func adopt(_ row: Int64) {
        for passage in 0..<Passages.vectorsMax {
            let key = PassageKey(row: row, passage: passage)
            guard let slot = index.slot(of: key.value) else { return }
            slots.set(key, slot)
        }
    }

    /// Moves to another index, with everything in it.
    mutating func move(to other: VectorIndex, slots table: SlotTable) {
        self = RowVectors(VectorModel(tag: "", dimension: dimension), index: other)
        slots = table
    }

    func first(_ row: Int64) -> [Float]? {
        guard let slot = slots.slot(row) else { return nil }
        var vector = index.vector(slot: slot)
        vector.removeLast(vector.count - dimension)
        return vector
    }

    func passages(_ row: Int64) -> [[Float]] {
        var found: [[Float]] = []
        slots.eachSlot(row) { found.append(Array(index.vector(slot: $0).prefix(dimension))) }
        return found
    }

    /// For each of the row's first passages.
    func cosines(_ row: Int64, _ query: [Float], countMax: Int) -> [Float] {
        guard has(row), let prepared = prepared(query) else { return [] }
        var found: [Float] = []
        slots.eachSlot(row, countMax: countMax) { found.append(index.score(slot: $0, query: prepared)) }
        return found
    }
}
