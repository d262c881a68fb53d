/// Encodes vectors for the log and the tables as little-endian 32-bit floats or, from feature level 6 on, 16-bit
/// floats.
///
/// The 16-bit format is IEEE 754 binary16 (half precision). It is converted by hand because `Float16` is not available
/// on every platform.
public enum VectorBytes {
    /// Encodes a vector as little-endian 32-bit floats.
    public static func bytes(_ vector: [Float]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(vector.count * 4)
        for value in vector {
            let bits = value.bitPattern
            for shift in [0, 8, 16, 24] { bytes.append(UInt8(truncatingIfNeeded: bits >> UInt32(shift))) }
        }
        return bytes
    }

    /// Decodes little-endian 32-bit floats, ignoring any bytes after the last whole one.
    public static func floats(_ bytes: UnsafeRawBufferPointer) -> [Float] {
        (0..<bytes.count / 4).map { index in
            Float(bitPattern: UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: 4 * index, as: UInt32.self)))
        }
    }

    /// The exponent biases of the two formats differ by 112. After division by 2^112, a float has the bits of a half
    /// followed by 13 more mantissa bits.
    private static let halfScale: Float = 0x1p112
    private static let halfMax: Float = 65_504

    /// Rounds to the nearest half, ties to even. Values that are too large are clamped, and NaN becomes 0.
    package static func halfBytes(_ vector: [Float]) -> [UInt8] {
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

    /// - Parameter count: the number of consecutive, equally long vectors in `bytes`.
    package static func vectors(ofHalves bytes: UnsafeRawBufferPointer, count: Int) -> [[Float]] {
        guard count > 0 else { return [] }
        let dimension = bytes.count / 2 / count
        return (0..<count).map { vector in
            // The compiler vectorizes this loop, but not a `map`.
            [Float](unsafeUninitializedCapacity: dimension) { floats, filled in
                let start = 2 * vector * dimension
                for index in 0..<dimension {
                    let half = bytes.loadUnaligned(fromByteOffset: start &+ 2 &* index, as: UInt16.self)
                    let bits = UInt32(UInt16(littleEndian: half))
                    floats[index] = Float(bitPattern: (bits & 0x8000) << 16 | (bits & 0x7fff) << 13) * halfScale
                }
                filled = dimension
            }
        }
    }

    /// Returns the vector as it reads back after being stored in half precision.
    package static func roundedToHalves(_ vector: [Float]) -> [Float] {
        halfBytes(vector).withUnsafeBytes { vectors(ofHalves: $0, count: 1)[0] }
    }
}
