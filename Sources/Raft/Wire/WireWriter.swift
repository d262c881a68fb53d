/// Writes little-endian fields into a buffer whose exact size was computed in advance.
///
/// The buffer never grows. If the size was computed incorrectly, the process stops instead of corrupting memory.
public struct WireWriter {
    private let target: UnsafeMutableRawBufferPointer
    public private(set) var offset = 0

    /// - Parameter target: must stay valid while the writer is used.
    public init(_ target: UnsafeMutableRawBufferPointer) { self.target = target }

    @inline(__always)
    private mutating func integer<Value: FixedWidthInteger>(_ value: Value) {
        let width = MemoryLayout<Value>.size
        precondition(target.count - offset >= width, "encoded size was computed too small")
        target.storeBytes(of: value.littleEndian, toByteOffset: offset, as: Value.self)
        offset += width
    }

    /// Appends one byte.
    public mutating func uint8(_ value: UInt8) { integer(value) }
    /// Appends a two-byte integer.
    public mutating func uint16(_ value: UInt16) { integer(value) }
    /// Appends a four-byte integer.
    public mutating func uint32(_ value: UInt32) { integer(value) }
    /// Appends an eight-byte integer.
    public mutating func uint64(_ value: UInt64) { integer(value) }
    /// Appends one byte: 1 for true, 0 for false.
    public mutating func boolean(_ value: Bool) { integer(value ? 1 as UInt8 : 0) }

    /// Appends raw bytes without a length prefix.
    public mutating func bytes(_ value: [UInt8]) {
        value.withUnsafeBytes { source in
            precondition(target.count - offset >= source.count, "encoded size was computed too small")
            if let from = source.baseAddress, let to = target.baseAddress {
                (to + offset).copyMemory(from: from, byteCount: source.count)
            }
        }
        offset += value.count
    }

    /// Checks that the buffer has been filled exactly.
    public func finish() { precondition(offset == target.count, "encoded size was computed too large") }
}

extension WireWriter {
    /// Writes a list of node ids.
    mutating func nodes(_ nodes: [NodeID]) {
        uint32(UInt32(nodes.count))
        for node in nodes { uint64(node.rawValue) }
    }
}
