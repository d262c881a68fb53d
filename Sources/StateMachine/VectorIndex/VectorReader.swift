import CVectorKernels

/// Reads the single-precision vectors for one query, which uses most of them several times.
public final class VectorReader {
    private static let countMax = 1_024

    private let index: VectorIndex
    private var vectors: [Int: [Float]] = [:]

    public init(_ index: VectorIndex) { self.index = index }

    /// See `VectorIndex.vector(slot:)`.
    public func vector(slot: Int) -> [Float]? {
        if let known = vectors[slot] { return known }
        if vectors.isEmpty { vectors.reserveCapacity(Self.countMax / 4) }
        let vector = index.vector(slot: slot)
        if vectors.count < Self.countMax { vectors[slot] = vector }
        return vector
    }

    /// Returns the dot product of a query and a slot's vector.
    public func score(slot: Int, query: [Float]) -> Float? { query.withUnsafeBufferPointer { score(slot, $0) } }

    func score(_ slot: Int, _ query: UnsafeBufferPointer<Float>) -> Float? {
        precondition(query.count == index.parameters.dimension, "the query has the wrong dimension: \(query.count)")
        return vector(slot: slot).map { index.kernels.dotFloats(query.baseAddress, $0, query.count) }
    }
}
