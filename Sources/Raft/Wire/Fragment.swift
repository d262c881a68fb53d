/// A part of an encoded message, sent in a frame of its own so that other messages can pass between the parts.
///
/// Layout in bytes: type 1 · number 4 · total 4 · offset 4 · data.
struct Fragment {
    static let type: UInt8 = 0xF4
    /// The most data in one fragment. A link of 10 Mbit/s carries it in about one heartbeat interval.
    static let dataBytesMax = 64 << 10
    private static let headerBytes = 13

    /// Distinguishes consecutive messages on a connection.
    let number: UInt32
    /// The whole encoded message.
    let message: [UInt8]
    var offset = 0

    var dataBytes: Int { min(Self.dataBytesMax, message.count - offset) }
    var frameBytes: Int { Frame.headerBytes + Self.headerBytes + dataBytes }

    /// Encodes the fragment as a frame into memory of exactly `frameBytes` bytes.
    func encodeFrame(into frame: UnsafeMutableRawBufferPointer) {
        var writer = WireWriter(UnsafeMutableRawBufferPointer(rebasing: frame[Frame.headerBytes...]))
        writer.uint8(Self.type)
        writer.uint32(number)
        writer.uint32(UInt32(message.count))
        writer.uint32(UInt32(offset))
        let data = UnsafeMutableRawBufferPointer(rebasing: frame[(Frame.headerBytes + Self.headerBytes)...])
        message.withUnsafeBytes {
            data.copyMemory(from: UnsafeRawBufferPointer(rebasing: $0[offset...].prefix(dataBytes)))
        }
        Frame.seal(frame)
    }
}

/// Decodes the frames of one connection into messages, and joins those that arrive in fragments.
public struct MessageAssembler {
    private let messageBytesMax: Int
    private var number: UInt32 = 0
    private var received: [UInt8] = []

    public init(messageBytesMax: Int = Frame.defaultBodyBytesMax) { self.messageBytesMax = messageBytesMax }

    /// Returns the message that a frame contains or completes. A message that lacks a fragment counts as lost.
    public mutating func message(endingWith body: UnsafeRawBufferPointer) throws(WireError) -> Message? {
        guard body.first == Fragment.type else { return try MessageCodec.decode(body) }
        var reader = WireReader(body)
        _ = try reader.uint8("type")
        let number = try reader.uint32("fragment.number")
        let total = Int(try reader.uint32("fragment.total"))
        let offset = Int(try reader.uint32("fragment.offset"))
        let data = UnsafeRawBufferPointer(rebasing: body.suffix(reader.remainingBytes))
        guard total <= messageBytesMax else { throw .frameTooLarge(bytes: total, bytesMax: messageBytesMax) }
        guard offset + data.count <= total else { throw .invalidValue(field: "fragment.offset", value: UInt64(offset)) }
        if offset == 0 {
            self.number = number
            received = []
            received.reserveCapacity(total)
        }
        guard number == self.number, offset == received.count else { return nil }
        received.append(contentsOf: data)
        guard received.count == total else { return nil }
        defer { received = [] }
        return try MessageCodec.decode(received)
    }
}
