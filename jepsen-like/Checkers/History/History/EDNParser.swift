/// Parses a sequence of EDN values from bytes.
///
/// It supports the subset of EDN that histories use. Tags only describe how Clojure constructs a value, so the parser
/// skips the tag and keeps the value: `#jepsen.history.Op{…}` is a map. The parser must bound its recursion and never
/// read past the buffer.
struct EDNParser {
    private static let depthMax = 128
    private let bytes: [UInt8]
    private(set) var offset: Int
    private let end: Int

    init(_ bytes: [UInt8], from start: Int = 0, to end: Int? = nil) {
        self.bytes = bytes
        offset = start
        self.end = end ?? bytes.count
    }

    /// The next value, or nil at the end of the input.
    mutating func next() throws(HistoryError) -> EDNValue? {
        try skipWhitespace(depth: 0)
        return offset < end ? try value(depth: 0) : nil
    }

    private func failure(_ text: String) -> HistoryError {
        let line = 1 + bytes[..<min(offset, end)].count { $0 == UInt8(ascii: "\n") }
        return HistoryError("line \(line): \(text)")
    }

    // MARK: whitespace

    private static func isWhitespace(_ byte: UInt8) -> Bool { byte <= 0x20 || byte == UInt8(ascii: ",") }
    private static func isDelimiter(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "("), UInt8(ascii: ")"), UInt8(ascii: "["), UInt8(ascii: "]"), UInt8(ascii: "{"),
            UInt8(ascii: "}"), UInt8(ascii: "\""), UInt8(ascii: ";"):
            true
        default: isWhitespace(byte)
        }
    }

    /// Skips whitespace, comments, and values discarded with `#_`.
    private mutating func skipWhitespace(depth: Int) throws(HistoryError) {
        while offset < end {
            if EDNParser.isWhitespace(bytes[offset]) {
                offset += 1
            } else if bytes[offset] == UInt8(ascii: ";") {
                while offset < end, bytes[offset] != UInt8(ascii: "\n") { offset += 1 }
            } else if bytes[offset] == UInt8(ascii: "#"), offset + 1 < end, bytes[offset + 1] == UInt8(ascii: "_") {
                offset += 2
                try skipWhitespace(depth: depth + 1)
                _ = try value(depth: depth + 1)
            } else {
                return
            }
        }
    }

    // MARK: values

    /// Parses the value that starts at the current offset.
    private mutating func value(depth: Int) throws(HistoryError) -> EDNValue {
        guard depth < EDNParser.depthMax else { throw failure("nested deeper than \(EDNParser.depthMax) levels") }
        guard offset < end else { throw failure("unexpected end") }
        let byte = bytes[offset]
        offset += 1
        switch byte {
        case UInt8(ascii: "["): return .sequence(try elements(to: UInt8(ascii: "]"), depth))
        case UInt8(ascii: "("): return .sequence(try elements(to: UInt8(ascii: ")"), depth))
        case UInt8(ascii: "{"): return .map(try pairs(depth))
        case UInt8(ascii: "\""): return .string(try string())
        case UInt8(ascii: "#"): return try dispatched(depth)
        case UInt8(ascii: "\\"): return .string(try character())
        case UInt8(ascii: "]"), UInt8(ascii: ")"), UInt8(ascii: "}"):
            throw failure("unexpected \(Character(UnicodeScalar(byte)))")
        default:
            offset -= 1
            return EDNParser.atom(token())
        }
    }

    /// Parses the form after a `#`: a set, an infinity, a regular expression, or a tagged value.
    private mutating func dispatched(_ depth: Int) throws(HistoryError) -> EDNValue {
        guard offset < end else { throw failure("unexpected end") }
        if bytes[offset] == UInt8(ascii: "{") {
            offset += 1
            return .set(try elements(to: UInt8(ascii: "}"), depth))
        }
        if bytes[offset] == UInt8(ascii: "\"") { return try value(depth: depth + 1) }
        let tag = token()
        // JSON cannot represent ##Inf, ##-Inf and ##NaN as numbers, so they become strings.
        if tag.hasPrefix("#") { return .string(String(tag.dropFirst())) }
        try skipWhitespace(depth: depth + 1)
        return try value(depth: depth + 1)
    }

    private mutating func elements(to bracket: UInt8, _ depth: Int) throws(HistoryError) -> [EDNValue] {
        var elements: [EDNValue] = []
        while true {
            try skipWhitespace(depth: depth + 1)
            guard offset < end else { throw failure("unexpected end") }
            if bytes[offset] == bracket {
                offset += 1
                return elements
            }
            elements.append(try value(depth: depth + 1))
        }
    }

    private mutating func pairs(_ depth: Int) throws(HistoryError) -> [EDNValue.Pair] {
        let elements = try elements(to: UInt8(ascii: "}"), depth)
        guard elements.count % 2 == 0 else { throw failure("a map has a key without a value") }
        return stride(from: 0, to: elements.count, by: 2).map {
            EDNValue.Pair(key: elements[$0], value: elements[$0 + 1])
        }
    }

    // MARK: atoms

    private mutating func token() -> String {
        let start = offset
        while offset < end, !EDNParser.isDelimiter(bytes[offset]) { offset += 1 }
        return String(decoding: bytes[start..<offset], as: UTF8.self)
    }

    private static func atom(_ token: String) -> EDNValue {
        switch token {
        case "nil": return .null
        case "true": return .bool(true)
        case "false": return .bool(false)
        default: break
        }
        if token.hasPrefix(":") { return .keyword(String(token.dropFirst())) }
        let digits = token.hasPrefix("-") || token.hasPrefix("+") ? token.dropFirst() : token[...]
        guard let first = digits.utf8.first, (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(first) else {
            return .symbol(token)
        }
        // The suffixes N and M mark arbitrary-precision numbers.
        let number = token.hasSuffix("N") || token.hasSuffix("M") ? String(token.dropLast()) : token
        if let integer = Int64(number) { return .integer(integer) }
        if let integer = UInt64(number) { return .unsigned(integer) }
        let isWhole = digits.utf8.allSatisfy { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
        if !isWhole, !token.hasSuffix("N"), let double = Double(number), double.isFinite { return .double(double) }
        return .string(number)
    }

    private mutating func character() throws(HistoryError) -> String {
        let start = offset
        // The character itself may be a delimiter.
        offset = min(end, offset + 1)
        while offset < end, !EDNParser.isDelimiter(bytes[offset]) { offset += 1 }
        let name = String(decoding: bytes[start..<offset], as: UTF8.self)
        switch name {
        case "": throw failure("unexpected end")
        case "newline": return "\n"
        case "return": return "\r"
        case "space": return " "
        case "tab": return "\t"
        default:
            guard name.count == 5, name.hasPrefix("u"), let code = UInt32(name.dropFirst(), radix: 16) else {
                return name
            }
            return UnicodeScalar(code).map { String(Character($0)) } ?? name
        }
    }

    /// Parses a string, starting after its opening quote.
    private mutating func string() throws(HistoryError) -> String {
        var text: [UInt8] = []
        while offset < end {
            let byte = bytes[offset]
            offset += 1
            if byte == UInt8(ascii: "\"") { return String(decoding: text, as: UTF8.self) }
            guard byte == UInt8(ascii: "\\"), offset < end else {
                text.append(byte)
                continue
            }
            let escaped = bytes[offset]
            offset += 1
            switch escaped {
            case UInt8(ascii: "n"): text.append(0x0a)
            case UInt8(ascii: "r"): text.append(0x0d)
            case UInt8(ascii: "t"): text.append(0x09)
            case UInt8(ascii: "b"): text.append(0x08)
            case UInt8(ascii: "f"): text.append(0x0c)
            case UInt8(ascii: "u"): text.append(contentsOf: String(try codeUnits()).utf8)
            default: text.append(escaped)
            }
        }
        throw failure("unexpected end")
    }

    /// Parses the character after `\u`, consuming a second escape for a surrogate pair.
    private mutating func codeUnits() throws(HistoryError) -> Character {
        var units: [UInt16] = []
        while true {
            guard offset + 4 <= end,
                let unit = UInt16(String(decoding: bytes[offset..<offset + 4], as: UTF8.self), radix: 16)
            else { throw failure("invalid escape in a string") }
            offset += 4
            units.append(unit)
            let needsAnother = units.count == 1 && UTF16.isLeadSurrogate(unit)
            guard needsAnother, offset + 1 < end, bytes[offset] == UInt8(ascii: "\\"),
                bytes[offset + 1] == UInt8(ascii: "u")
            else { break }
            offset += 2
        }
        return String(decoding: units, as: UTF16.self).first ?? "\u{fffd}"
    }
}
