import CVectorKernels

/// Reads the single-precision vectors for one query, which uses most of them several times.
public final class VectorReader {
    private let index: VectorIndex
    /// A slot has one place here, which it takes from any other.
    private var recent = [(slot: Int, vector: [Float])?](repeating: nil, count: 1_021)

    public init(_ index: VectorIndex) { self.index = index }

    /// See `VectorIndex.vector(slot:)`.
    public func vector(slot: Int) -> [Float]? {
        let place = slot % recent.count
        if let known = recent[place], known.slot == slot { return known.vector }
        guard let vector = index.vector(slot: slot) else { return nil }
        recent[place] = (slot, vector)
        return vector
    }

    /// Returns the dot product of a query and a slot's vector.
    public func score(slot: Int, query: [Float]) -> Float? { query.withUnsafeBufferPointer { score(slot, $0) } }

    func score(_ slot: Int, _ query: UnsafeBufferPointer<Float>) -> Float? {
        precondition(query.count == index.parameters.dimension, "the query has the wrong dimension: \(query.count)")
        return vector(slot: slot).map { index.kernels.dotFloats(query.baseAddress, $0, query.count) }
    }
}
