// The binary encoding of commands, outcomes and digests: little-endian integers, LEB128 lengths, length-prefixed UTF-8.
//
// The input is untrusted, so decoding must never crash or allocate more memory than the input's size justifies.

import JSON

/// An error for bytes that are not a valid encoding.
public struct CodecError: Error, Hashable, Sendable, CustomStringConvertible {
    public var message: String
    /// Byte offset at which the problem was seen.
    public var offset: Int
    public init(message: String, offset: Int) {
        self.message = message
        self.offset = offset
    }
    public var description: String { "\(message) (at byte \(offset))" }
}

package struct ByteWriter {
    package private(set) var bytes: [UInt8] = []

    package init(capacity: Int = 0) { bytes.reserveCapacity(capacity) }

    package mutating func removeAll() { bytes.removeAll(keepingCapacity: true) }

    package mutating func byte(_ value: UInt8) { bytes.append(value) }

    package mutating func fixed64(_ value: UInt64) {
        withUnsafeBytes(of: value.littleEndian) { bytes.append(contentsOf: $0) }
    }

    package mutating func varint(_ value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        bytes.append(UInt8(truncatingIfNeeded: rest))
    }

    /// Writes a zigzag varint, so that small negative numbers stay short.
    package mutating func signed(_ value: Int64) {
        varint(UInt64(bitPattern: (value << 1) ^ (value >> 63)))
    }

    package mutating func double(_ value: Double) { fixed64(value.bitPattern) }

    package mutating func blob(_ value: [UInt8]) {
        varint(UInt64(value.count))
        bytes.append(contentsOf: value)
    }

    package mutating func text(_ value: String) {
        let utf8 = value.utf8
        varint(UInt64(utf8.count))
        bytes.append(contentsOf: utf8)
    }

    package mutating func optional<Value>(_ value: Value?, _ write: (inout ByteWriter, Value) -> Void) {
        guard let value else {
            byte(0)
            return
        }
        byte(1)
        write(&self, value)
    }

    package mutating func texts(_ values: [String]) {
        varint(UInt64(values.count))
        for value in values { text(value) }
    }
}

package struct ByteReader {
    private let bytes: [UInt8]
    private(set) var offset = 0

    package init(_ bytes: [UInt8]) { self.bytes = bytes }

    var remaining: Int { bytes.count - offset }

    package func failure(_ message: String) -> CodecError { CodecError(message: message, offset: offset) }

    package mutating func byte(_ field: String) throws(CodecError) -> UInt8 {
        guard offset < bytes.count else { throw failure("\(field): truncated") }
        defer { offset += 1 }
        return bytes[offset]
    }

    package mutating func fixed64(_ field: String) throws(CodecError) -> UInt64 {
        guard remaining >= 8 else { throw failure("\(field): truncated") }
        var value: UInt64 = 0
        for position in 0..<8 { value |= UInt64(bytes[offset + position]) << UInt64(8 * position) }
        offset += 8
        return value
    }

    /// Reads a varint. Only the shortest form is valid, so that equal values have equal bytes.
    package mutating func varint(_ field: String) throws(CodecError) -> UInt64 {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while true {
            let next = try byte(field)
            if shift == 63 && next > 1 { throw failure("\(field): number exceeds 64 bits") }
            value |= UInt64(next & 0x7F) << shift
            if next & 0x80 == 0 {
                if next == 0 && shift > 0 { throw failure("\(field): number is not in its shortest form") }
                return value
            }
            shift += 7
            if shift > 63 { throw failure("\(field): number exceeds 64 bits") }
        }
    }

    package mutating func signed(_ field: String) throws(CodecError) -> Int64 {
        let raw = try varint(field)
        return Int64(bitPattern: (raw >> 1) ^ (0 &- (raw & 1)))
    }

    package mutating func integer(_ field: String) throws(CodecError) -> Int {
        guard let value = Int(exactly: try signed(field)) else { throw failure("\(field): number out of range") }
        return value
    }

    /// Reads a double and rejects NaN and infinities. SQLite would store NaN as NULL.
    mutating func finite(_ field: String) throws(CodecError) -> Double {
        let value = Double(bitPattern: try fixed64(field))
        guard value.isFinite else { throw failure("\(field): not a finite number") }
        return value
    }

    package mutating func bool(_ field: String) throws(CodecError) -> Bool {
        switch try byte(field) {
        case 0: return false
        case 1: return true
        default: throw failure("\(field): neither 0 nor 1")
        }
    }

    /// Reads a length and checks it against `max` and the remaining input before anything is allocated.
    package mutating func length(_ field: String, max: Int) throws(CodecError) -> Int {
        let value = try varint(field)
        guard value <= UInt64(max) else { throw failure("\(field): \(value) exceeds the limit of \(max)") }
        guard value <= UInt64(remaining) else { throw failure("\(field): truncated") }
        return Int(value)
    }

    package mutating func blob(_ field: String, max: Int) throws(CodecError) -> [UInt8] {
        let count = try length(field, max: max)
        defer { offset += count }
        return Array(bytes[offset..<(offset + count)])
    }

    mutating func text(_ field: String, max: Int) throws(CodecError) -> String {
        let count = try length(field, max: max)
        guard let value = bytes[offset..<(offset + count)].withUnsafeBufferPointer(String.init(checkingUTF8:)) else {
            throw failure("\(field): not valid UTF-8")
        }
        offset += count
        return value
    }

    package mutating func optional<Value>(
        _ field: String, _ read: (inout ByteReader) throws(CodecError) -> Value
    ) throws(CodecError) -> Value? {
        try bool(field) ? try read(&self) : nil
    }

    /// Reads a list of strings. Each takes at least one byte, so `length` bounds the count by the remaining input.
    mutating func texts(_ field: String, countMax: Int, bytesMax: Int) throws(CodecError) -> [String] {
        let count = try length(field, max: countMax)
        var values: [String] = []
        values.reserveCapacity(count)
        for _ in 0..<count { values.append(try text(field, max: bytesMax)) }
        return values
    }

    package func finish() throws(CodecError) {
        guard remaining == 0 else { throw failure("\(remaining) unexpected trailing bytes") }
    }
}
