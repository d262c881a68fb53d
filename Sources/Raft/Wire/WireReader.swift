/// Reads little-endian fields from untrusted bytes. Each method takes the field's name for use in errors.
///
/// Every read is bounds-checked before anything is allocated, so no input can cause a crash. The reader must not
/// outlive the buffer.
public struct WireReader {
    private let bytes: UnsafeRawBufferPointer
    private var offset = 0

    /// - Parameter bytes: must stay valid while the reader is used.
    public init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    public var remainingBytes: Int { bytes.count - offset }

    @inline(__always)
    private mutating func integer<Value: FixedWidthInteger>(
        _ field: StaticString, as type: Value.Type
    ) throws(WireError) -> Value {
        let width = MemoryLayout<Value>.size
        guard remainingBytes >= width else {
            throw .truncated(field: "\(field)", neededBytes: width, availableBytes: remainingBytes)
        }
        let value = bytes.loadUnaligned(fromByteOffset: offset, as: Value.self)
        offset += width
        return Value(littleEndian: value)
    }

    /// Reads one byte. `field` names the value in errors.
    public mutating func uint8(_ field: StaticString) throws(WireError) -> UInt8 {
        try integer(field, as: UInt8.self)
    }

    /// Reads a two-byte integer. `field` names the value in errors.
    public mutating func uint16(_ field: StaticString) throws(WireError) -> UInt16 {
        try integer(field, as: UInt16.self)
    }

    /// Reads a four-byte integer. `field` names the value in errors.
    public mutating func uint32(_ field: StaticString) throws(WireError) -> UInt32 {
        try integer(field, as: UInt32.self)
    }

    /// Reads an eight-byte integer. `field` names the value in errors.
    public mutating func uint64(_ field: StaticString) throws(WireError) -> UInt64 {
        try integer(field, as: UInt64.self)
    }

    /// Reads a byte that must be 0 or 1, so that each value has only one encoding.
    public mutating func boolean(_ field: StaticString) throws(WireError) -> Bool {
        let value = try uint8(field)
        guard value <= 1 else { throw .invalidValue(field: "\(field)", value: UInt64(value)) }
        return value == 1
    }

    /// Reads exactly `count` bytes.
    public mutating func bytes(_ field: StaticString, count: Int) throws(WireError) -> [UInt8] {
        guard count >= 0, remainingBytes >= count else {
            throw .truncated(field: "\(field)", neededBytes: count, availableBytes: remainingBytes)
        }
        guard count > 0 else { return [] }
        let start = offset
        offset += count
        return [UInt8](bytes[start..<start + count])
    }

    /// Reads a 32-bit element count. Throws if the remaining bytes cannot hold that many elements of `elementBytesMin`
    /// bytes.
    public mutating func count(_ field: StaticString, elementBytesMin: Int) throws(WireError) -> Int {
        let count = Int(try uint32(field))
        let limit = remainingBytes / elementBytesMin
        guard count <= limit else { throw .countTooLarge(field: "\(field)", count: count, countMax: limit) }
        return count
    }

    /// Throws if any bytes are left unread.
    public func finish() throws(WireError) {
        guard remainingBytes == 0 else { throw .trailingBytes(count: remainingBytes) }
    }
}

extension WireReader {
    /// Reads a list of node ids.
    mutating func nodes(_ field: StaticString) throws(WireError) -> [NodeID] {
        var nodes: [NodeID] = []
        for _ in 0..<(try count(field, elementBytesMin: 8)) { nodes.append(NodeID(try uint64(field))) }
        return nodes
    }
}
