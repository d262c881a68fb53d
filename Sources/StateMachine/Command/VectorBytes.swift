/// Vectors as log and tables hold them: little-endian floats of 32 bits, or from feature level 6 on of 16.
///
/// The halves are IEEE 754 binary16, converted here because `Float16` is not there on every platform.
public enum VectorBytes {
    public static func bytes(_ vector: [Float]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(vector.count * 4)
        for value in vector {
            let bits = value.bitPattern
            for shift in [0, 8, 16, 24] { bytes.append(UInt8(truncatingIfNeeded: bits >> UInt32(shift))) }
        }
        return bytes
    }

    /// Bytes beyond the last whole float are ignored.
    public static func floats(_ bytes: UnsafeRawBufferPointer) -> [Float] {
        (0..<bytes.count / 4).map { place in
            Float(bitPattern: UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: 4 * place, as: UInt32.self)))
        }
    }

    /// The exponents of the two formats differ by 112. Scaled by that, a float has the bits of a half and 13 more.
    private static let halfScale: Float = 0x1p112
    private static let halfMax: Float = 65_504

    /// Rounds to the nearest half, ties to even. What is too large becomes the largest, and what is no number 0.
    static func halfBytes(_ vector: [Float]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(vector.count * 2)
        for value in vector {
            let wide = value.isNaN ? 0 : (min(abs(value), halfMax) / halfScale).bitPattern
            let rounded: UInt32 = (wide + 0xfff + ((wide >> 13) & 1)) >> 13
            let bits = rounded | (value < 0 ? 0x8000 : 0)
            bytes.append(UInt8(truncatingIfNeeded: bits))
            bytes.append(UInt8(truncatingIfNeeded: bits >> 8))
        }
        return bytes
    }

    /// - Parameter count: vectors of equal length that follow each other in `bytes`.
    static func vectors(ofHalves bytes: UnsafeRawBufferPointer, count: Int) -> [[Float]] {
        guard count > 0 else { return [] }
        let dimension = bytes.count / 2 / count
        return (0..<count).map { vector in
            (vector * dimension..<(vector + 1) * dimension).map { place in
                let bits = UInt16(littleEndian: bytes.loadUnaligned(fromByteOffset: 2 * place, as: UInt16.self))
                let magnitude = Float(bitPattern: UInt32(bits & 0x7fff) << 13) * halfScale
                return bits & 0x8000 == 0 ? magnitude : -magnitude
            }
        }
    }

    /// What is left of a vector once it was stored in halves.
    static func roundedToHalves(_ vector: [Float]) -> [Float] {
        halfBytes(vector).withUnsafeBytes { vectors(ofHalves: $0, count: 1)[0] }
    }
}
