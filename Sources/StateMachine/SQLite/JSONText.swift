import Glibc

/// Navigates JSON text by byte offsets, and decodes only the parts that are asked for.
///
/// Skipping a value needs no allocation or recursion, whatever its size and depth. The text is assumed to be valid.
/// Invalid text gives meaningless results, but is never read past its end.
struct JSONText {
    enum Kind: Equatable {
        case null, number, string, array, object
        case bool(Bool)
    }

    /// The members of an object, or the elements of an array. Other values have no children.
    struct Children: Sequence, IteratorProtocol {
        fileprivate let text: JSONText
        fileprivate let areNamed: Bool
        /// The offset of the opening bracket, or of the value that was returned last.
        fileprivate var offset: Int
        fileprivate var isFirst = true

        /// Returns the range of a member's name with its quotes, and the offset of the value.
        mutating func next() -> (name: Range<Int>?, value: Int)? {
            if !isFirst {
                offset = text.skippingSpace(text.end(ofValueAt: offset))
                guard text[offset] == UInt8(ascii: ",") else { return nil }
            }
            isFirst = false
            offset = text.skippingSpace(offset + 1)
            guard offset < text.bytes.count, !JSONText.closes(text[offset]) else { return nil }
            guard areNamed else { return (nil, offset) }
            let name = offset..<text.end(ofStringAt: offset)
            offset = text.skippingSpace(text.skippingSpace(name.upperBound) + 1)
            return (name, offset)
        }
    }

    let bytes: UnsafeRawBufferPointer

    private static let quote = UInt8(ascii: "\"")
    private static let backslash = UInt8(ascii: "\\")

    // Square and curly brackets differ only in the bit 0x20.
    private static func opens(_ byte: UInt8) -> Bool { byte | 0x20 == UInt8(ascii: "{") }
    private static func closes(_ byte: UInt8) -> Bool { byte | 0x20 == UInt8(ascii: "}") }

    private subscript(offset: Int) -> UInt8 { offset < bytes.count ? bytes[offset] : 0 }

    func kind(at offset: Int) -> Kind {
        switch self[offset] {
        case UInt8(ascii: "{"): .object
        case UInt8(ascii: "["): .array
        case Self.quote: .string
        case UInt8(ascii: "t"): .bool(true)
        case UInt8(ascii: "f"): .bool(false)
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"): .number
        default: .null
        }
    }

    func children(at offset: Int) -> Children {
        Children(
            text: self, areNamed: kind(at: offset) == .object, offset: Self.opens(self[offset]) ? offset : bytes.count)
    }

    func skippingSpace(_ start: Int) -> Int {
        var offset = start
        while offset < bytes.count, bytes[offset] <= 0x20 { offset += 1 }
        return min(offset, bytes.count)
    }

    func end(ofValueAt start: Int) -> Int {
        var offset = start
        var depth = 0
        while offset < bytes.count {
            let byte = bytes[offset]
            if depth == 0, byte == UInt8(ascii: ",") || byte <= 0x20 || Self.closes(byte) { break }
            if Self.opens(byte) { depth += 1 } else if Self.closes(byte) { depth -= 1 }
            offset = byte == Self.quote ? end(ofStringAt: offset) : offset + 1
        }
        return offset
    }

    private func end(ofStringAt start: Int) -> Int {
        var offset = start + 1
        while let quote = find(Self.quote, from: offset, before: bytes.count) {
            var backslashes = 0
            while quote - backslashes > offset, bytes[quote - backslashes - 1] == Self.backslash { backslashes += 1 }
            offset = quote + 1
            if backslashes.isMultiple(of: 2) { return offset }
        }
        return bytes.count
    }

    private func find(_ byte: UInt8, from start: Int, before end: Int) -> Int? {
        guard start < end, let base = bytes.baseAddress else { return nil }
        return memchr(base + start, Int32(byte), end - start).map { UnsafeRawPointer($0) - base }
    }

    /// The length of the string in this range without its quotes, or nil if it has escapes.
    func plainLength(of string: Range<Int>) -> Int? {
        find(Self.backslash, from: string.lowerBound, before: string.upperBound) == nil ? max(0, string.count - 2) : nil
    }

    /// Decodes a string, but stops as soon as it is longer than `bytesMax`. A lone surrogate is encoded like any other
    /// code point, so it equals only itself.
    func string(at start: Int, bytesMax: Int) -> [UInt8] {
        var decoded: [UInt8] = []
        var offset = start + 1
        while offset < bytes.count, bytes[offset] != Self.quote, decoded.count <= bytesMax {
            guard bytes[offset] == Self.backslash else {
                let run = bytes[offset...].prefix(min(bytesMax - decoded.count, bytes.count) + 1)
                    .prefix { $0 != Self.quote && $0 != Self.backslash }
                decoded.append(contentsOf: UnsafeRawBufferPointer(rebasing: run))
                offset = run.endIndex
                continue
            }
            var code = escape(at: &offset)
            if code & 0xfc00 == 0xd800, self[offset] == Self.backslash {
                var after = offset
                let low = escape(at: &after)
                if low & 0xfc00 == 0xdc00 {
                    code = 0x10000 + (code & 0x3ff) << 10 + low & 0x3ff
                    offset = after
                }
            }
            if let encoded = Unicode.Scalar(code).flatMap(UTF8.encode) {
                decoded.append(contentsOf: encoded)
            } else {
                decoded += [0xed, 0x80 | UInt8(code >> 6 & 0x3f), 0x80 | UInt8(code & 0x3f)]
            }
        }
        return decoded
    }

    /// Reads the escape at `offset` as a UTF-16 code unit.
    private func escape(at offset: inout Int) -> UInt32 {
        let letter = self[offset + 1]
        offset += 2
        switch letter {
        case UInt8(ascii: "b"): return 0x08
        case UInt8(ascii: "f"): return 0x0c
        case UInt8(ascii: "n"): return 0x0a
        case UInt8(ascii: "r"): return 0x0d
        case UInt8(ascii: "t"): return 0x09
        case UInt8(ascii: "u"):
            offset += 4
            return (offset - 4..<offset).reduce(0) { unit, position in
                let digit = UInt32(self[position])
                return unit << 4 | (digit > 0x39 ? digit + 9 : digit) & 0xf
            }
        default: return UInt32(letter)
        }
    }
}
