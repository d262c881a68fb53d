import ClusterTools
import JSON
import Posix

/// Edits the servers in a JSON file, which may have comments and trailing commas as editors allow them.
struct ServerObjects {
    private struct Token {
        var first: Unicode.Scalar
        var range: Range<Int>
    }

    private let bytes: [UInt8]
    private let section: String
    private let lineEnd: String
    private var tokens: [Token] = []

    /// - Parameter section: the member of the top object that holds the servers.
    init(_ bytes: [UInt8], section: String, lineEnd: String) {
        self.bytes = bytes
        self.section = section
        self.lineEnd = lineEnd
        var start = 0
        while start < bytes.count {
            let (end, isToken) = piece(at: start)
            if isToken { tokens.append(Token(first: Unicode.Scalar(bytes[start]), range: start..<end)) }
            start = end
        }
    }

    func setting(_ entry: ServerEntry?) throws(ToolError) -> [UInt8] {
        guard !tokens.isEmpty else {
            let object = (bytes.isEmpty ? "" : lineEnd) + "{}" + lineEnd
            return entry == nil
                ? bytes : try Self(bytes + object.utf8, section: section, lineEnd: lineEnd).setting(entry)
        }
        try check()
        guard let servers = member(section, ofObjectAt: 0)?.value.lowerBound else {
            let widened = inserting("\"\(section)\": {}", intoObjectAt: 0, depth: 1)
            return entry == nil ? bytes : try Self(widened, section: section, lineEnd: lineEnd).setting(entry)
        }
        guard tokens[servers].first == "{" else { throw ToolError("`\(section)` is not an object") }
        guard let (key, value) = member(ServerEntry.name, ofObjectAt: servers) else {
            return entry.map { inserting("\"\(ServerEntry.name)\": \($0.json)", intoObjectAt: servers, depth: 2) }
                ?? bytes
        }
        guard let entry else { return removing(key...value.upperBound) }
        guard tokens[value.lowerBound].first == "{", member("url", ofObjectAt: value.lowerBound) == nil else {
            return putting(entry.json, at: [section, ServerEntry.name])
        }
        // Clients and people keep settings of their own in the entry, such as tools that are switched off.
        let settings =
            entry.settings.map { ([$0.key], $0.value) } + entry.variables.map { (["env", $0.key], $0.value) }
        return settings.reduce(bytes) { edited, setting in
            Self(edited, section: section, lineEnd: lineEnd).putting(
                setting.1, at: [section, ServerEntry.name] + setting.0)
        }
    }

    /// Sets the value under a path of names, and makes the objects on the way.
    private func putting(_ text: String, at path: [String], opening: Int = 0, depth: Int = 1) -> [UInt8] {
        let name = path[0]
        let rest = Array(path.dropFirst())
        let whole = rest.reversed().reduce(text) { "{\"\($1)\": \($0)}" }
        guard let value = member(name, ofObjectAt: opening)?.value else {
            return inserting("\"\(name)\": \(whole)", intoObjectAt: opening, depth: depth)
        }
        if !rest.isEmpty, tokens[value.lowerBound].first == "{" {
            return putting(text, at: rest, opening: value.lowerBound, depth: depth + 1)
        }
        var edited = bytes
        edited.replaceSubrange(span(value), with: whole.utf8)
        return edited
    }

    /// Where the string, comment, blank or other single byte that begins here ends.
    private func piece(at start: Int) -> (end: Int, isToken: Bool) {
        let rest = bytes[start...]
        if Self.isBlank(bytes[start]) { return (start + 1, false) }
        if rest.starts(with: "//".utf8) { return (rest.firstIndex(of: 0x0a) ?? bytes.count, false) }
        if rest.starts(with: "/*".utf8), let end = rest.dropFirst(2).firstRange(of: "*/".utf8) {
            return (end.upperBound, false)
        }
        guard bytes[start] == UInt8(ascii: "\"") else { return (start + 1, true) }
        var end = start + 1
        while end < bytes.count, bytes[end] != UInt8(ascii: "\"") { end += bytes[end] == UInt8(ascii: "\\") ? 2 : 1 }
        return (min(end + 1, bytes.count), true)
    }

    /// Has the strict parser read the file with blanks for what only editors allow, so that its places are right.
    private func check() throws(ToolError) {
        var plain: [UInt8] = bytes.map { $0 == 0x0a ? $0 : 0x20 }
        for (place, token) in tokens.enumerated() {
            let isTrailing =
                token.first == "," && place > 0 && place + 1 < tokens.count
                && ["}", "]"].contains(tokens[place + 1].first) && !["{", "["].contains(tokens[place - 1].first)
            guard !isTrailing else { continue }
            for index in token.range {
                // JavaScript writes half of a surrogate pair where it cut a text, which is no concern here.
                let isEscape =
                    token.first == "\"" && bytes[index] == UInt8(ascii: "u") && bytes[index - 1] == UInt8(ascii: "\\")
                plain[index] = isEscape ? UInt8(ascii: "n") : bytes[index]
            }
        }
        do { _ = try JSONValue.parse(plain) } catch { throw ToolError("it is not valid JSON: \(error)") }
        guard tokens[0].first == "{" else { throw ToolError("it holds no JSON object") }
    }

    /// The tokens of a member's key and value.
    private func member(_ name: String, ofObjectAt opening: Int) -> (key: Int, value: ClosedRange<Int>)? {
        var key = opening + 1
        var depth = 0
        for place in key..<tokens.count {
            let first = tokens[place].first
            if depth == 0, first == "," || first == "}" {
                if bytes[tokens[key].range].elementsEqual("\"\(name)\"".utf8) { return (key, key + 2...place - 1) }
                if first == "}" { break }
                key = place + 1
            }
            depth += first == "{" || first == "[" ? 1 : first == "}" || first == "]" ? -1 : 0
        }
        return nil
    }

    /// A first member changes no other line.
    private func inserting(_ member: String, intoObjectAt opening: Int, depth: Int) -> [UInt8] {
        let place = tokens[opening].range.upperBound
        let next = tokens[opening + 1]
        var text = lineEnd + String(repeating: "  ", count: depth) + member
        if next.first != "}" {
            text += ","
        } else if next.range.lowerBound == place {
            text += lineEnd + String(repeating: "  ", count: depth - 1)
        }
        return Array(bytes[..<place]) + text.utf8 + bytes[place...]
    }

    private func removing(_ member: ClosedRange<Int>) -> [UInt8] {
        let before = tokens[member.lowerBound - 1]
        let after = tokens[member.upperBound + 1]
        var edited = bytes
        var gone = span(member)
        // The line end behind a comment has to stay.
        if bytes[before.range.upperBound..<gone.lowerBound].allSatisfy(Self.isBlank) {
            gone = before.range.upperBound..<gone.upperBound
        }
        if before.first == "{", after.first == "}",
            bytes[gone.upperBound..<after.range.lowerBound].allSatisfy(Self.isBlank)
        {
            gone = gone.lowerBound..<after.range.lowerBound
        }
        if after.first == "," { edited.removeSubrange(after.range) }
        edited.removeSubrange(gone)
        if after.first != ",", before.first == "," { edited.removeSubrange(before.range) }
        return edited
    }

    private func span(_ places: ClosedRange<Int>) -> Range<Int> {
        tokens[places.lowerBound].range.lowerBound..<tokens[places.upperBound].range.upperBound
    }

    private static func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x0a || byte == 0x0d || byte == 0x09 }
}
