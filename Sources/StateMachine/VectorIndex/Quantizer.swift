import CVectorKernels

/// Quantizes single-precision vectors to one byte per component. A quantized vector is called a code.
///
/// All stored vectors share one scale, which depends only on the dimension: the largest representable value is five
/// times the root mean square of a unit vector's components. On MiniLM vectors this was measured to rank as well as a
/// per-vector scale once the top results are rescored in single precision, and it avoids loading a scale with each
/// code.
///
/// Multiplication and rounding follow IEEE 754, so the codes, and therefore the graph, are identical on every machine.
/// Each query uses its own scale, because its scores are compared only with each other. Index files store the codes, so
/// any change to this scheme needs a new `ruleVersion`.
struct Quantizer: Sendable {
    static let ruleVersion: UInt32 = 1
    static let unitTolerance: Float = 0.01

    let dimension: Int
    let scale: Float

    init(dimension: Int) {
        self.dimension = dimension
        scale = 127.0 / 5.0 * Float(dimension).squareRoot()
    }

    /// - Throws: if the vector has the wrong dimension or is not of unit length.
    func check(_ vector: UnsafeBufferPointer<Float>) throws(VectorIndexError) {
        guard vector.count == dimension else { throw .vector("has \(vector.count) components, not \(dimension)") }
        let squares = VectorKernels.best.dotFloats(vector.baseAddress, vector.baseAddress, dimension)
        // A NaN fails both comparisons, so it is rejected too.
        guard squares > 1 - 2 * Self.unitTolerance, squares < 1 + 2 * Self.unitTolerance else {
            throw .vector("is not of unit length (its squared length is \(squares))")
        }
    }

    func encode(_ vector: UnsafePointer<Float>, into code: UnsafeMutablePointer<UInt8>) {
        mneme_quantize(vector, scale, dimension, code)
    }

    /// Quantizes a query so that its largest component uses the full range.
    /// - Returns: the scale that was applied.
    func encodeQuery(_ vector: UnsafeBufferPointer<Float>, code: UnsafeMutablePointer<UInt8>) -> Float {
        guard let base = vector.baseAddress else { return 1 }
        var largest: Float = 0
        for component in vector { largest = max(largest, abs(component)) }
        // A unit vector has a component of at least 1/64, so the divisor is never close to zero.
        let scale = 127 / max(largest, 0.001)
        mneme_quantize(base, scale, dimension, code)
        return scale
    }
}
