import CLZ4

/// The reason why a compression envelope cannot be decoded.
public enum EntryCompressionError: Error, Hashable, Sendable, CustomStringConvertible {
    case tooShort(bytes: Int)
    case unknownCodec(UInt8)
    case tooLarge(rawBytes: Int, rawBytesMax: Int)
    /// The data does not decompress to exactly the length that the envelope states.
    case lengthMismatch(statedBytes: Int)

    public var description: String {
        switch self {
        case .tooShort(let bytes): "the envelope has only \(bytes) bytes, but its header needs 5"
        case .unknownCodec(let codec):
            "the envelope has the unknown codec \(codec), which a newer build may have written"
        case .tooLarge(let raw, let limit): "the envelope declares \(raw) bytes, but the limit is \(limit)"
        case .lengthMismatch(let stated): "the envelope's data does not decompress to the declared \(stated) bytes"
        }
    }
}

/// Compresses and decompresses the payloads of command entries.
///
/// Each command is wrapped in an envelope, which holds LZ4 data if that saves space and the raw bytes otherwise. The
/// envelope is created once at proposal, and is stored and replicated without being decompressed.
///
/// Layout in bytes: codec 1 · raw length 4 (little-endian) · data. A length must be checked against a limit before it
/// is used for allocation.
public enum EntryCompression {
    public static let headerBytes = 5
    /// Smaller inputs are stored raw, because LZ4 cannot compress them usefully.
    static let compressedBytesMin = 128
    /// The maximum expansion ratio of an LZ4 block. A larger declared size is invalid.
    private static let expansionMax = 255

    enum Codec: UInt8 {
        case raw = 0
        case lz4 = 1
        /// An LZ4 block that uses `EntryDictionary` as its preset dictionary.
        case dictionary = 2
    }

    /// Wraps `raw` in an envelope, compressing it if that saves at least an eighth.
    ///
    /// - Parameters:
    ///   - raw: at most 2 113 929 216 bytes (LZ4's own limit); larger ones are kept raw.
    ///   - usesDictionary: whether all readers support `EntryDictionary`.
    public static func compress(_ raw: [UInt8], usesDictionary: Bool = false) -> [UInt8] {
        let isSmall = usesDictionary && raw.count <= DictionaryEncoder.inputBytesMax
        if raw.count >= compressedBytesMin, let packed = isSmall ? packedByDictionary(raw) : packed(raw) {
            return packed
        }
        return [UInt8](unsafeUninitializedCapacity: headerBytes + raw.count) { buffer, count in
            let bytes = UnsafeMutableRawBufferPointer(buffer)
            storeHeader(.raw, rawBytes: raw.count, into: bytes)
            raw.withUnsafeBytes { source in
                UnsafeMutableRawBufferPointer(rebasing: bytes[headerBytes...]).copyMemory(from: source)
            }
            count = headerBytes + raw.count
        }
    }

    /// Compresses with LZ4. Returns nil if that saves less than an eighth.
    private static func packed(_ raw: [UInt8]) -> [UInt8]? {
        let limit = raw.count - raw.count / 8
        var size: Int32 = 0
        let bytes = [UInt8](unsafeUninitializedCapacity: headerBytes + limit) { buffer, count in
            let bytes = UnsafeMutableRawBufferPointer(buffer)
            raw.withUnsafeBytes { source in
                guard let from = source.baseAddress, let to = bytes.baseAddress else { return }
                // The output buffer holds only a worthwhile result, so LZ4 stops early and returns 0 for incompressible
                // data.
                size = LZ4_compress_default(
                    from.assumingMemoryBound(to: CChar.self),
                    (to + headerBytes).assumingMemoryBound(to: CChar.self), Int32(clamping: source.count), Int32(limit))
            }
            guard size > 0 else { return }
            storeHeader(.lz4, rawBytes: raw.count, into: bytes)
            count = headerBytes + Int(size)
        }
        return size > 0 ? withoutSpareCapacity(bytes) : nil
    }

    /// Compresses with the dictionary. Returns nil if that saves less than an eighth.
    private static func packedByDictionary(_ raw: [UInt8]) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: headerBytes)
        bytes.reserveCapacity(headerBytes + raw.count)
        bytes.withUnsafeMutableBytes { storeHeader(.dictionary, rawBytes: raw.count, into: $0) }
        DictionaryEncoder.encode(raw, onto: &bytes)
        guard bytes.count - headerBytes <= raw.count - raw.count / 8 else { return nil }
        // Verify the round trip. A failure here stops one node once, but an unreadable committed entry would stop every
        // node permanently.
        precondition(
            unpacked(bytes, rawBytes: raw.count, dictionary: EntryDictionary.bytes) == raw,
            "a compressed block does not decompress to its input")
        return withoutSpareCapacity(bytes)
    }

    /// The log keeps entries in memory up to a budget, which counts only the bytes in use.
    private static func withoutSpareCapacity(_ bytes: [UInt8]) -> [UInt8] { bytes.withUnsafeBufferPointer(Array.init) }

    private static func storeHeader(_ codec: Codec, rawBytes: Int, into bytes: UnsafeMutableRawBufferPointer) {
        bytes[0] = codec.rawValue
        bytes.store(UInt32(rawBytes), at: 1)
    }

    /// Returns the original bytes of an envelope.
    ///
    /// - Parameters:
    ///   - stored: the envelope, which may be untrusted.
    ///   - rawBytesMax: the maximum number of bytes to allocate.
    public static func decompress(_ stored: [UInt8], rawBytesMax: Int) throws(EntryCompressionError) -> [UInt8] {
        let (codec, rawBytes) = try header(stored)
        let dataBytes = stored.count - headerBytes
        guard rawBytes <= rawBytesMax else { throw .tooLarge(rawBytes: rawBytes, rawBytesMax: rawBytesMax) }
        switch codec {
        case .raw:
            guard dataBytes == rawBytes else { throw .lengthMismatch(statedBytes: rawBytes) }
            return Array(stored[headerBytes...])
        case .lz4, .dictionary:
            guard rawBytes <= dataBytes * expansionMax else { throw .lengthMismatch(statedBytes: rawBytes) }
            let raw = unpacked(
                stored, rawBytes: rawBytes, dictionary: codec == .dictionary ? EntryDictionary.bytes : [])
            guard raw.count == rawBytes, rawBytes > 0 else { throw .lengthMismatch(statedBytes: rawBytes) }
            return raw
        }
    }

    /// Decompresses an LZ4 block. Returns an empty array unless the result has exactly `rawBytes` bytes.
    private static func unpacked(_ stored: [UInt8], rawBytes: Int, dictionary: [UInt8]) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: rawBytes) { buffer, count in
            stored.withUnsafeBytes { source in
                guard let from = source.baseAddress, let to = buffer.baseAddress else { return }
                let size = dictionary.withUnsafeBytes { dictionary in
                    LZ4_decompress_safe_usingDict(
                        (from + headerBytes).assumingMemoryBound(to: CChar.self),
                        UnsafeMutableRawPointer(to).assumingMemoryBound(to: CChar.self),
                        Int32(clamping: source.count - headerBytes), Int32(clamping: rawBytes),
                        dictionary.baseAddress?.assumingMemoryBound(to: CChar.self), Int32(dictionary.count))
                }
                count = size == Int32(clamping: rawBytes) ? rawBytes : 0
            }
        }
    }

    static func header(_ stored: [UInt8]) throws(EntryCompressionError) -> (codec: Codec, rawBytes: Int) {
        guard stored.count >= headerBytes else { throw .tooShort(bytes: stored.count) }
        guard let codec = Codec(rawValue: stored[0]) else { throw .unknownCodec(stored[0]) }
        return (codec, Int(stored.loadUInt32(at: 1)))
    }
}
