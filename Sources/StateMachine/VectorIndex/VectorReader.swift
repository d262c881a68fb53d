import CVectorKernels

/// Reads the single-precision vectors for one query, which uses most of them several times.
///
/// The last ones stay in a ring buffer, so that they are copied from the file and verified only once.
public final class VectorReader {
    private static let capacity = 256
    private static let buckets = 2_039

    private let index: VectorIndex
    private let vectors: FullVectors
    private let dimension: Int
    private let ring: UnsafeMutablePointer<Float>
    /// The slot whose vector is at each position of the ring.
    private let slots = UnsafeMutablePointer<Int?>.allocate(capacity: capacity)
    /// Where to look for a slot, by its bucket. Only `slots` says whether it is there.
    private let positions = UnsafeMutablePointer<UInt8>.allocate(capacity: buckets)
    private var nextPosition = 0

    public init(_ index: VectorIndex) {
        self.index = index
        vectors = index.storage.vectors
        dimension = index.parameters.dimension
        ring = .allocate(capacity: Self.capacity * dimension)
        slots.initialize(repeating: nil, count: Self.capacity)
        positions.initialize(repeating: 0, count: Self.buckets)
    }

    deinit {
        ring.deallocate()
        slots.deallocate()
        positions.deallocate()
    }

    /// See `VectorIndex.vector(slot:)`.
    public func vector(slot: Int) -> [Float]? { withVector(slot: slot) { Array($0) } }

    /// Passes that vector to `body`, which must not use this reader.
    public func withVector<Result>(slot: Int, _ body: (UnsafeBufferPointer<Float>) -> Result) -> Result? {
        load(slot).map { body(UnsafeBufferPointer(start: $0, count: dimension)) }
    }

    /// Returns the dot product of a query and a slot's vector.
    public func score(slot: Int, query: [Float]) -> Float? { query.withUnsafeBufferPointer { score(slot, $0) } }

    /// Starts to load a vector into the processor's cache.
    public func prefetch(slot: Int) {
        if position(of: slot) == nil { vectors.prefetch(slot) }
    }

    func score(_ slot: Int, _ query: UnsafeBufferPointer<Float>) -> Float? {
        precondition(query.count == dimension, "the query has the wrong dimension: \(query.count)")
        return load(slot).map { index.kernels.dotFloats(query.baseAddress, $0, dimension) }
    }

    private static func bucket(_ slot: Int) -> Int { Int(UInt(slot) % UInt(buckets)) }

    private func position(of slot: Int) -> Int? {
        let position = Int(positions[Self.bucket(slot)])
        return slots[position] == slot ? position : nil
    }

    /// The result is valid until the next call.
    ///
    /// A method of the index would retain that shared object for each vector, and concurrent queries contend for it.
    private func load(_ slot: Int) -> UnsafeMutablePointer<Float>? {
        if let known = position(of: slot) { return ring + known * dimension }
        precondition(slot < index.slotCount, "slot \(slot) is out of range")
        let position = nextPosition
        slots[position] = nil
        do {
            try vectors.read(slot..<slot + 1, into: ring + position * dimension) { index.isDiscarded($0) }
        } catch {
            index.recordDamage(error)
            return nil
        }
        slots[position] = slot
        positions[Self.bucket(slot)] = UInt8(position)
        nextPosition = (position + 1) % Self.capacity
        return ring + position * dimension
    }
}
