import CVectorKernels

/// A vector of any dimension and length at one byte per component, from which its cosines can be bounded.
///
/// The encoded form is the step between two code values, the distance of the code from the unit vector, and the code.
/// It is the same on every machine, and it is replicated, so it must not change.
package struct CosineCode {
    private static let headerBytes = 8
    /// The kernels read whole blocks of this many components.
    private static let block = 16
    /// More than single precision can add to the error of a bound.
    private static let slack: Float = 1e-5

    private var code: [UInt8]
    private let step: Float
    private let error: Float
    /// The code in the form in which the kernels take a query.
    private var signed: [Int8]
    private var signedSum: Int32 = 0

    /// - Parameter vector: at most 4,096 finite components, not all of them zero.
    package init(_ vector: [Float]) {
        let length = vector.reduce(0) { $0 + Double($1) * Double($1) }.squareRoot()
        let padding = [Float](repeating: 0, count: (Self.block - vector.count % Self.block) % Self.block)
        let unit = vector.map { Float(Double($0) / length) } + padding
        var code = [UInt8](repeating: 0, count: unit.count)
        let scale = unit.withUnsafeBufferPointer { Quantizer(dimension: unit.count).encodeQuery($0, code: &code) }
        var squares = 0.0
        for (component, byte) in zip(unit, code) {
            let difference = Double(component) - (Double(byte) - 128) / Double(scale)
            squares += difference * difference
        }
        self.code = code
        step = 1 / scale
        error = Float(squares.squareRoot())
        signed = [Int8](repeating: 0, count: code.count)
        signedSum = VectorKernels.best.queryOfCode(code, code.count, &signed)
    }

    package var bytes: [UInt8] {
        [step, error].flatMap { withUnsafeBytes(of: $0.bitPattern.littleEndian, Array.init) } + code
    }

    /// Returns a number that no cosine between this vector and the others exceeds. It is about 0.02 above the greatest.
    /// - Parameter others: the `bytes` of vectors of the same dimension, one after another.
    package func bound(ofCosinesTo others: UnsafeRawBufferPointer) -> Float {
        guard let base = others.baseAddress?.assumingMemoryBound(to: UInt8.self) else { return -1 }
        func float(at offset: Int) -> Float {
            Float(bitPattern: UInt32(littleEndian: others.loadUnaligned(fromByteOffset: offset, as: UInt32.self)))
        }
        let size = Self.headerBytes + code.count
        var greatest: Float = -1
        for start in stride(from: 0, through: others.count - size, by: size) {
            var sum: Int32 = 0
            VectorKernels.best.scoreRange(base + start + Self.headerBytes, size, 1, signed, signedSum, code.count, &sum)
            // By the Cauchy-Schwarz inequality, each error moves the product by at most itself times the other length.
            let otherError = float(at: start + 4)
            greatest = max(greatest, Float(sum) * step * float(at: start) + otherError + error * (1 + otherError))
        }
        return greatest + Self.slack
    }
}
