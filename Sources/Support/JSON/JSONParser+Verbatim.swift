// Keeps some members of a document as their source text.

extension JSONValue {
    /// Selects the members that the parser returns as a string with their source text, without interpreting them.
    ///
    /// Only the grammar is checked, so such a member may have numbers of any size, repeated keys and lone surrogates.
    public struct Verbatim: Sendable {
        /// The maximum nesting depth within such a member.
        public static let depthMax = 1_024

        var key: String
        var depth: Int

        /// - Parameter depth: The number of arrays and objects around the object that has the member.
        public init(key: String, depth: Int) {
            self.key = key
            self.depth = depth
        }
    }

    /// Whether the text is exactly one value that `Verbatim` accepts.
    public static func isOneValue(_ text: String) -> Bool {
        var text = text
        return text.withUTF8 { buffer in
            var parser = JSONParser(buffer: buffer, depthMax: 0)
            // Only validity is asked for.
            do { _ = try parser.sourceText() } catch { return false }
            return buffer[parser.offset...].allSatisfy { [0x20, 0x09, 0x0a, 0x0d].contains($0) }
        }
    }
}

extension JSONParser {
    /// Reads one value and returns its source text. It does not recurse, so deep values need no stack.
    mutating func sourceText() throws(Failure) -> String {
        _ = try peek()
        let start = offset
        var closers: [UInt8] = []
        while true {
            if try !skipScalarOrOpen(&closers) {
                while let closer = closers.last, try peek() == closer {
                    offset += 1
                    closers.removeLast()
                }
                if closers.isEmpty { return try validated(start..<offset) }
                try skip(UInt8(ascii: ","))
            }
            guard closers.last == UInt8(ascii: "}") else { continue }
            try skipString()
            try skip(UInt8(ascii: ":"))
        }
    }

    /// - Returns: Whether an array or object was opened whose first element follows.
    private mutating func skipScalarOrOpen(_ closers: inout [UInt8]) throws(Failure) -> Bool {
        switch try peek() {
        case let opener where opener == UInt8(ascii: "[") || opener == UInt8(ascii: "{"):
            let depthMax = JSONValue.Verbatim.depthMax
            guard closers.count < depthMax else { throw Failure(kind: .tooDeep(depthMax: depthMax), offset: offset) }
            offset += 1
            closers.append(opener + 2)
            return try peek() != opener + 2
        case UInt8(ascii: "\""): try skipString()
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"): _ = try skipNumber()
        default: _ = try value(depth: 0)
        }
        return false
    }

    private mutating func skipString() throws(Failure) {
        try skip(UInt8(ascii: "\""))
        while offset < buffer.count {
            let byte = buffer[offset]
            guard byte >= 0x20 else { throw Failure(kind: .controlCharacter, offset: offset) }
            offset += 1
            if byte == UInt8(ascii: "\"") { return }
            guard byte == UInt8(ascii: "\\"), offset < buffer.count else { continue }
            let letter = buffer[offset]
            offset += 1
            if letter == UInt8(ascii: "u") {
                _ = try hexadecimalUnit(start: offset - 2)
            } else if !#""\/bfnrt"#.utf8.contains(letter) {
                throw Failure(kind: .invalidEscape, offset: offset - 2)
            }
        }
        throw Failure(kind: .unexpectedEnd, offset: offset)
    }

    private mutating func skip(_ expected: UInt8) throws(Failure) {
        let byte = try peek()
        guard byte == expected else { throw Failure(kind: .unexpectedByte(byte), offset: offset) }
        offset += 1
    }
}
