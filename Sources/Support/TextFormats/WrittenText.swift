import Foundation

/// Decodes and validates user-supplied text. Every interface and file reader uses it for its input.
///
/// It defines which encoding and line endings are accepted, and describes rejected characters. Text that can be stored
/// as it is stays unchanged.
public enum WrittenText {
    /// The cause and the remedy for bytes that `utf8` refuses.
    public static let notUTF8 = "not UTF-8: save it as UTF-8"

    /// Returns UTF-8 without its byte-order mark, or nil for another encoding.
    public static func utf8(_ bytes: [UInt8]) -> [UInt8]? {
        // UTF-16 without a mark can be valid UTF-8, but its first character then has a null byte.
        guard !bytes.prefix(2).contains(0), let text = String(bytes: bytes, encoding: .utf8) else { return nil }
        return text.utf8.count == bytes.count ? bytes : Array(text.utf8)
    }

    /// Removes surrounding whitespace. Names are trimmed so that invisible characters cannot make two names differ.
    public static func trimmed(_ text: String) -> String {
        let scalars = text.unicodeScalars
        guard let first = scalars.firstIndex(where: { !$0.properties.isWhitespace }),
            let last = scalars.lastIndex(where: { !$0.properties.isWhitespace })
        else { return "" }
        return first == scalars.startIndex && scalars.index(after: last) == scalars.endIndex
            ? text : String(scalars[first...last])
    }

    /// Converts CRLF to LF, for receivers that accept only LF.
    public static func withPlainLineEnds(_ text: String) -> String {
        guard text.utf8.contains(0x0D) else { return text }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.utf8.count)
        for byte in text.utf8 {
            if byte == 0x0A, bytes.last == 0x0D { bytes.removeLast() }
            bytes.append(byte)
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    // MARK: Control characters

    /// Returns the first forbidden character: any of Unicode category Cc, except tab and the line endings LF and CRLF.
    public static func controlCharacter(in text: String) -> ControlCharacter? {
        var text = text
        guard text.withUTF8({ firstControl($0) }) != nil else { return nil }
        var found = ControlCharacter(scalar: "\0", line: 1, column: 1)
        let scalars = Array(text.unicodeScalars)
        for (index, scalar) in scalars.enumerated() {
            let isLineEnd = scalar == "\r" && index + 1 < scalars.count && scalars[index + 1] == "\n"
            if scalar.properties.generalCategory == .control, scalar != "\n", scalar != "\t", !isLineEnd {
                found.scalar = scalar
                return found
            }
            found.column += 1
            if scalar == "\n" {
                found.line = found.line + 1
                found.column = 1
            }
        }
        return nil
    }

    /// Returns the byte offset of the first forbidden control character, without decoding. These are U+0000 to U+001F
    /// and U+007F to U+009F; U+0080 to U+009F are encoded as C2 80 to C2 9F.
    private static func firstControl(_ bytes: UnsafeBufferPointer<UInt8>) -> Int? {
        for (index, byte) in bytes.enumerated() {
            if byte < 0x20 {
                if byte == 0x0A || byte == 0x09 { continue }
                if byte == 0x0D, index + 1 < bytes.count, bytes[index + 1] == 0x0A { continue }
                return index
            }
            if byte == 0x7F { return index }
            if byte >= 0x80, byte <= 0x9F, index > 0, bytes[index - 1] == 0xC2 { return index }
        }
        return nil
    }
}

/// An invisible control character and its position in a text, for error messages.
public struct ControlCharacter: Hashable, Sendable, CustomStringConvertible {
    public internal(set) var scalar: Unicode.Scalar
    /// Lines and columns count from 1, in Unicode characters rather than bytes.
    public internal(set) var line: Int
    public internal(set) var column: Int

    private static let names: [UInt32: String] = [
        0x00: "null", 0x07: "bell", 0x08: "backspace", 0x0B: "vertical tab", 0x0C: "form feed",
        0x0D: "carriage return without a line feed", 0x1B: "escape", 0x7F: "delete", 0x85: "next line",
    ]

    public var description: String {
        let digits = String(scalar.value, radix: 16, uppercase: true)
        let number = "U+" + String(repeating: "0", count: 4 - digits.count) + digits
        let name = Self.names[scalar.value].map { " (\($0))" } ?? ""
        return "\(number)\(name) at line \(line), column \(column)"
    }
}
