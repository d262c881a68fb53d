import ClusterTools
import JSON
import Posix

/// Edits one section of a JSON file. The file may contain comments and trailing commas, which editors allow.
///
/// A value is addressed by the range of its tokens' indexes.
struct JSONConfigEditor {
    private struct Token {
        var first: Unicode.Scalar
        var range: Range<Int>
    }

    let bytes: [UInt8]
    let section: String
    private let lineEnd: String
    private var tokens: [Token] = []

    /// - Parameter section: The member of the top-level object that holds the servers or the hooks.
    init(_ bytes: [UInt8], section: String, lineEnd: String) {
        self.bytes = bytes
        self.section = section
        self.lineEnd = lineEnd
        var start = 0
        while start < bytes.count {
            let (end, isToken) = scan(at: start)
            if isToken { tokens.append(Token(first: Unicode.Scalar(bytes[start]), range: start..<end)) }
            start = end
        }
    }

    /// Returns an editor of the same section in changed bytes.
    func with(_ bytes: [UInt8]) -> Self { Self(bytes, section: section, lineEnd: lineEnd) }

    /// Returns an editor whose top-level value is a valid object. A file without a value gets an empty one.
    func validated() throws(ToolError) -> Self {
        guard !tokens.isEmpty else { return with(bytes + ((bytes.isEmpty ? "" : lineEnd) + "{}" + lineEnd).utf8) }
        try check()
        return self
    }

    /// Returns Mneme's entry. Only the entry is validated, because hooks read it for every prompt.
    func entry() throws(ToolError) -> JSONValue? {
        guard let entry = value(at: [section, ServerEntry.name]), isObject(entry) else { return nil }
        return try parsed(entry)
    }

    func parsed(_ value: ClosedRange<Int>) throws(ToolError) -> JSONValue {
        let plain = value.filter { !isTrailingComma(at: $0) }.flatMap { bytes[tokens[$0].range] }
        do { return try JSONValue.parse(plain) } catch {
            try check()
            throw ToolError("it is not valid JSON: \(error)")
        }
    }

    func setting(_ entry: ServerEntry?) throws(ToolError) -> [UInt8] {
        guard !tokens.isEmpty else { return entry == nil ? bytes : try validated().setting(entry) }
        try check()
        guard let servers = member(section, ofObjectAt: 0)?.value.lowerBound else {
            let widened = inserting("\"\(section)\": {}", intoObjectAt: 0, depth: 1)
            return entry == nil ? bytes : try with(widened).setting(entry)
        }
        guard tokens[servers].first == "{" else { throw ToolError("`\(section)` is not an object") }
        guard let (key, value) = member(ServerEntry.name, ofObjectAt: servers) else {
            return entry.map { inserting("\"\(ServerEntry.name)\": \($0.json)", intoObjectAt: servers, depth: 2) }
                ?? bytes
        }
        guard let entry else { return removing(key...value.upperBound) }
        guard isObject(value), ServerEntry.urlKeys.allSatisfy({ self.value(at: [$0], in: value) == nil }) else {
            return putting(entry.json, at: [section, ServerEntry.name])
        }
        // Update only Mneme's own fields. Clients and users add other settings to the entry, such as disabled tools.
        let settings =
            entry.settings.map { ([$0.key], $0.value) } + entry.variables.map { (["env", $0.key], $0.value) }
        let path = [section, ServerEntry.name]
        let kept = entry.removedVariables.reduce(bytes) { with($0).removing(at: path + ["env", $1]) }
        return settings.reduce(kept) { with($0).putting($1.1, at: path + $1.0) }
    }

    /// Finds the value at a key path, below `parent` or else the top-level object.
    func value(at path: [String], in parent: ClosedRange<Int>? = nil) -> ClosedRange<Int>? {
        guard !tokens.isEmpty else { return nil }
        return path.reduce(Optional(parent ?? 0...tokens.count - 1)) { parent, name in
            parent.flatMap { isObject($0) ? member(name, ofObjectAt: $0.lowerBound)?.value : nil }
        }
    }

    func isObject(_ value: ClosedRange<Int>) -> Bool { tokens[value.lowerBound].first == "{" }
    func isArray(_ value: ClosedRange<Int>) -> Bool { tokens[value.lowerBound].first == "[" }
    func elements(of value: ClosedRange<Int>) -> [ClosedRange<Int>] {
        isArray(value) ? items(at: value.lowerBound) : []
    }
    func text(of value: ClosedRange<Int>) -> String { String(decoding: bytes[span(value)], as: UTF8.self) }

    func replacing(_ value: ClosedRange<Int>, with text: String) -> [UInt8] {
        var edited = bytes
        edited.replaceSubrange(span(value), with: text.utf8)
        return edited
    }

    /// Adds an element last, because clients may identify the existing ones by their positions.
    func appending(_ element: String, toArray array: ClosedRange<Int>) -> [UInt8] {
        let last = elements(of: array).last
        let offset = tokens[last?.upperBound ?? array.lowerBound].range.upperBound
        let text = last == nil ? element : "," + lineEnd + "      " + element
        return Array(bytes[..<offset]) + Array(text.utf8) + Array(bytes[offset...])
    }

    /// Removes the member at a key path, if there is one.
    func removing(at path: [String]) -> [UInt8] {
        // The key and the colon precede the value.
        value(at: path).map { removing($0.lowerBound - 2...$0.upperBound) } ?? bytes
    }

    /// Sets the value at a key path, creating intermediate objects as needed.
    func putting(_ text: String, at path: [String], opening: Int = 0, depth: Int = 1) -> [UInt8] {
        let name = path[0]
        let rest = Array(path.dropFirst())
        let nested = rest.reversed().reduce(text) { "{\"\($1)\": \($0)}" }
        guard let value = member(name, ofObjectAt: opening)?.value else {
            return inserting("\"\(name)\": \(nested)", intoObjectAt: opening, depth: depth)
        }
        if !rest.isEmpty, tokens[value.lowerBound].first == "{" {
            return putting(text, at: rest, opening: value.lowerBound, depth: depth + 1)
        }
        return replacing(value, with: nested)
    }

    /// Scans the string, comment, whitespace byte or other single byte at `start`, and returns where it ends.
    private func scan(at start: Int) -> (end: Int, isToken: Bool) {
        let rest = bytes[start...]
        if Self.isWhitespace(bytes[start]) { return (start + 1, false) }
        if rest.starts(with: "//".utf8) { return (rest.firstIndex(of: 0x0a) ?? bytes.count, false) }
        if rest.starts(with: "/*".utf8), let end = rest.dropFirst(2).firstRange(of: "*/".utf8) {
            return (end.upperBound, false)
        }
        guard bytes[start] == UInt8(ascii: "\"") else { return (start + 1, true) }
        var end = start + 1
        while end < bytes.count, bytes[end] != UInt8(ascii: "\"") { end += bytes[end] == UInt8(ascii: "\\") ? 2 : 1 }
        return (min(end + 1, bytes.count), true)
    }

    /// Validates the file with the strict JSON parser. Comments and trailing commas are replaced by spaces, so that
    /// error positions stay correct.
    private func check() throws(ToolError) {
        var plain: [UInt8] = bytes.map { $0 == 0x0a ? $0 : 0x20 }
        for (position, token) in tokens.enumerated() {
            guard !isTrailingComma(at: position) else { continue }
            for index in token.range {
                // Neutralize `\u` escapes. JavaScript writes a lone surrogate when it truncates text, which must not
                // fail the check.
                let isEscape =
                    token.first == "\"" && bytes[index] == UInt8(ascii: "u") && bytes[index - 1] == UInt8(ascii: "\\")
                plain[index] = isEscape ? UInt8(ascii: "n") : bytes[index]
            }
        }
        do { _ = try JSONValue.parse(plain) } catch { throw ToolError("it is not valid JSON: \(error)") }
        guard tokens[0].first == "{" else { throw ToolError("its top-level value is not a JSON object") }
    }

    private func isTrailingComma(at position: Int) -> Bool {
        tokens[position].first == "," && position > 0 && position + 1 < tokens.count
            && ["}", "]"].contains(tokens[position + 1].first) && !["{", "["].contains(tokens[position - 1].first)
    }

    /// Returns the token indexes of a member's key and value.
    private func member(_ name: String, ofObjectAt opening: Int) -> (key: Int, value: ClosedRange<Int>)? {
        let key = Array("\"\(name)\"".utf8)
        return items(at: opening).first { $0.count > 2 && bytes[tokens[$0.lowerBound].range].elementsEqual(key) }
            .map { ($0.lowerBound, $0.lowerBound + 2...$0.upperBound) }
    }

    /// Returns the members of the object, or the elements of the array, that begins at a token.
    private func items(at opening: Int) -> [ClosedRange<Int>] {
        var items = [ClosedRange<Int>]()
        var start = opening + 1
        var depth = 0
        for index in start..<tokens.count {
            let first = tokens[index].first
            let closes = first == "}" || first == "]"
            if depth == 0, first == "," || closes {
                if start < index { items.append(start...index - 1) }
                if closes { break }
                start = index + 1
            }
            depth += first == "{" || first == "[" ? 1 : closes ? -1 : 0
        }
        return items
    }

    /// Inserts the member first in the object, so that no existing line needs a new comma.
    private func inserting(_ member: String, intoObjectAt opening: Int, depth: Int) -> [UInt8] {
        let offset = tokens[opening].range.upperBound
        let next = tokens[opening + 1]
        var text = lineEnd + String(repeating: "  ", count: depth) + member
        if next.first != "}" {
            text += ","
        } else if next.range.lowerBound == offset {
            text += lineEnd + String(repeating: "  ", count: depth - 1)
        }
        return Array(bytes[..<offset]) + Array(text.utf8) + Array(bytes[offset...])
    }

    /// Removes a member or an element, with its comma.
    func removing(_ member: ClosedRange<Int>) -> [UInt8] {
        let before = tokens[member.lowerBound - 1]
        let after = tokens[member.upperBound + 1]
        var edited = bytes
        var removed = span(member)
        // Remove the preceding whitespace only if it has no comment, because a comment needs its line ending.
        if bytes[before.range.upperBound..<removed.lowerBound].allSatisfy(Self.isWhitespace) {
            removed = before.range.upperBound..<removed.upperBound
        }
        if before.first == "{", after.first == "}",
            bytes[removed.upperBound..<after.range.lowerBound].allSatisfy(Self.isWhitespace)
        {
            removed = removed.lowerBound..<after.range.lowerBound
        }
        if after.first == "," { edited.removeSubrange(after.range) }
        edited.removeSubrange(removed)
        if after.first != ",", before.first == "," { edited.removeSubrange(before.range) }
        return edited
    }

    private func span(_ indexes: ClosedRange<Int>) -> Range<Int> {
        tokens[indexes.lowerBound].range.lowerBound..<tokens[indexes.upperBound].range.upperBound
    }

    private static func isWhitespace(_ byte: UInt8) -> Bool {
        byte == 0x20 || byte == 0x0a || byte == 0x0d || byte == 0x09
    }
}
