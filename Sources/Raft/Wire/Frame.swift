import CChecksum

/// The framing of all data sent between nodes: `length u32 · CRC32C u32 · body`, little-endian.
///
/// The checksum is CRC32C (RFC 3720 B.4). The body is opaque at this layer.
public enum Frame {
    /// Length and checksum.
    public static let headerBytes = 8
    /// The default maximum body size, which fits a message with the largest entry.
    public static let defaultBodyBytesMax = 32 << 20
    /// The lowest allowed body limit. It fits the handshake and the fixed fields of every message.
    public static let smallestUsefulBodyBytesMax = 1 << 10
    /// The highest allowed body limit.
    public static let largestBodyBytesMax = 256 << 20

    /// Returns the CRC-32C of a frame's body.
    public static func checksum(_ body: UnsafeRawBufferPointer) -> UInt32 {
        mneme_crc32c(0, body.baseAddress, body.count)
    }

    /// Writes the header of a frame whose body is already in place.
    ///
    /// - Parameter frame: header and body, at least `headerBytes` long.
    public static func seal(_ frame: UnsafeMutableRawBufferPointer) {
        precondition(frame.count >= headerBytes, "the frame is too small for its header")
        let body = UnsafeRawBufferPointer(rebasing: frame[headerBytes...])
        frame.storeBytes(of: UInt32(body.count).littleEndian, toByteOffset: 0, as: UInt32.self)
        frame.storeBytes(of: checksum(body).littleEndian, toByteOffset: 4, as: UInt32.self)
    }

    /// Returns a frame that contains `body`.
    ///
    /// - Throws: `.emptyFrame` or `.frameTooLarge`.
    public static func encode(_ body: [UInt8], bodyBytesMax: Int = defaultBodyBytesMax) throws(WireError) -> [UInt8] {
        guard !body.isEmpty else { throw .emptyFrame }
        guard body.count <= bodyBytesMax else { throw .frameTooLarge(bytes: body.count, bytesMax: bodyBytesMax) }
        let total = headerBytes + body.count
        return [UInt8](unsafeUninitializedCapacity: total) { buffer, initialized in
            let frame = UnsafeMutableRawBufferPointer(buffer)
            frame[headerBytes..<total].copyBytes(from: body)
            seal(frame)
            initialized = total
        }
    }

    /// Returns the body length from a header, after checking it against the limit so that it is safe to allocate.
    static func bodyBytes(header: UnsafeRawBufferPointer, bodyBytesMax: Int) throws(WireError) -> Int {
        let length = Int(UInt32(littleEndian: header.loadUnaligned(as: UInt32.self)))
        guard length > 0 else { throw .emptyFrame }
        guard length <= bodyBytesMax else { throw .frameTooLarge(bytes: length, bytesMax: bodyBytesMax) }
        return length
    }

    /// The body of one complete frame, after its checksum was verified.
    static func verifiedBody(_ frame: UnsafeRawBufferPointer) throws(WireError) -> UnsafeRawBufferPointer {
        let expected = UInt32(littleEndian: frame.loadUnaligned(fromByteOffset: 4, as: UInt32.self))
        let body = UnsafeRawBufferPointer(rebasing: frame[headerBytes...])
        let computed = checksum(body)
        guard computed == expected else { throw .checksumMismatch(expected: expected, computed: computed) }
        return body
    }
}
