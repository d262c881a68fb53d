/// A JSON syntax error and its position.
///
/// An error never contains the document itself, because errors end up in logs.
public struct JSONError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The kind of syntax error.
    public enum Kind: Hashable, Sendable {
        /// The input ended inside a value, or there was none at all.
        case unexpectedEnd
        /// A byte that is not allowed at this position.
        case unexpectedByte(UInt8)
        case invalidUTF8
        /// A raw control character inside a string.
        case controlCharacter
        case invalidEscape
        /// Half of a surrogate pair in a `\u` escape.
        case loneSurrogate
        case invalidNumber
        /// Syntactically a number, but too large for a finite double.
        case numberOutOfRange
        case duplicateKey(String)
        case tooDeep(depthMax: Int)
        /// Something other than whitespace after the document.
        case trailingCharacters
    }
    public var kind: Kind
    /// The line number, starting at 1.
    public var line: Int
    /// The column in bytes, starting at 1.
    public var column: Int

    public init(kind: Kind, line: Int, column: Int) {
        self.kind = kind
        self.line = line
        self.column = column
    }

    /// A description of the error without its position.
    public var reason: String {
        switch kind {
        case .unexpectedEnd: "unexpected end of input"
        case .unexpectedByte(let byte): "unexpected \(JSONError.visible(byte))"
        case .invalidUTF8: "invalid UTF-8 in a string"
        case .controlCharacter: "raw control character in a string"
        case .invalidEscape: "invalid escape in a string"
        case .loneSurrogate: "lone surrogate in a \\u escape"
        case .invalidNumber: "invalid number"
        case .numberOutOfRange: "number out of range"
        case .duplicateKey(let key): "duplicate field `\(key)`"
        case .tooDeep(let depthMax): "nested deeper than \(depthMax) levels"
        case .trailingCharacters: "trailing characters"
        }
    }

    public var description: String { "\(reason) at line \(line) column \(column)" }

    private static func visible(_ byte: UInt8) -> String {
        if byte >= 0x21 && byte < 0x7f { return "character '\(Character(UnicodeScalar(byte)))'" }
        return "byte \(byte)"
    }
}
