import ClusterTools
import JSON
import Posix
import TextFormats

/// Edits the `mcp_servers.mneme` table in a TOML file. It parses only enough TOML to distinguish a table header from a
/// line inside a string or an array.
struct TOMLConfigEditor {
    private static let path = "mcp_servers.\(ServerEntry.name)."

    private let bytes: [UInt8]
    private let lineEnd: String

    init(_ bytes: [UInt8], lineEnd: String) {
        self.bytes = bytes
        self.lineEnd = lineEnd
    }

    /// Returns the strings and `enabled` of Mneme's entry in the form that JSON files have, or nil if there is no entry.
    func entry() throws(ToolError) -> JSONValue? {
        let (_, offset, existing) = try split()
        guard offset != nil else { return nil }
        var entry = JSONObject()
        var variables = JSONObject()
        for statement in existing.settings {
            let name = Self.name(in: statement)
            let values = try strings(in: statement)
            entry[name] = name == "args" || name == "env_vars" ? .array(values) : values.first
            if name == "enabled" {
                entry[name] = .bool(statement.prefix { $0 != UInt8(ascii: "#") }.contains("true".utf8))
            }
        }
        for statement in existing.variables { variables[Self.name(in: statement)] = try strings(in: statement).first }
        entry["env"] = .object(variables)
        return .object(entry)
    }

    /// Returns the full name of each key in the file.
    func keys() throws(ToolError) -> [String] {
        var keys: [String] = []
        var table = ""
        var start = 0
        while start < bytes.count {
            let statement = bytes[start..<(try endOfStatement(at: start))]
            start = statement.endIndex
            let name = Self.name(in: statement)
            if Self.isHeader(statement) { table = name + "." } else if !name.isEmpty { keys.append(table + name) }
        }
        return keys
    }

    private static func isHeader(_ statement: ArraySlice<UInt8>) -> Bool {
        statement.first { $0 != 0x20 && $0 != 0x09 } == UInt8(ascii: "[")
    }

    /// Returns the strings in the value of a statement.
    private func strings(in statement: ArraySlice<UInt8>) throws(ToolError) -> [JSONValue] {
        var strings = [JSONValue]()
        var offset = statement.firstIndex(of: UInt8(ascii: "=")) ?? statement.endIndex
        while offset < statement.endIndex {
            switch Unicode.Scalar(bytes[offset]) {
            case "#": offset = statement[offset...].firstIndex(of: 0x0a) ?? statement.endIndex
            case "\"", "'":
                let written = bytes[offset..<(try endOfString(at: offset))]
                let quotes = written.count >= 6 && written[offset + 1] == written[offset] ? 3 : 1
                let inner = WrittenText.trimmed(
                    String(decoding: written.dropFirst(quotes).dropLast(quotes), as: UTF8.self))
                // JSON has the common escapes of a basic string. A literal string has none.
                do {
                    strings.append(
                        written.first == 0x27 || quotes == 3 ? .string(inner) : try JSONValue.parse(Array(written)))
                } catch {
                    throw ToolError("line \(line(at: offset)) has an unusual escape; write the character itself")
                }
                offset = written.endIndex
            default: offset += 1
            }
        }
        return strings
    }

    /// Separates Mneme's entry from the rest of the file. `offset` is the entry's place in `kept`.
    private func split() throws(ToolError) -> (kept: [UInt8], offset: Int?, existing: ExistingEntry) {
        var kept = [UInt8]()
        var table = ""
        var start = 0
        var offset = Int?.none
        var existing = ExistingEntry()
        while start < bytes.count {
            let statement = bytes[start..<(try endOfStatement(at: start))]
            start = statement.endIndex
            let name = Self.name(in: statement)
            let isHeader = Self.isHeader(statement)
            if isHeader { table = name + "." }
            // Keep comments and blank lines, because they may belong to the next table.
            if !name.isEmpty, table.hasPrefix(Self.path) {
                offset = offset ?? kept.count
                try collect(statement, in: table.dropFirst(Self.path.count), isHeader: isHeader, &existing)
                continue
            }
            if !isHeader, table + name == "mcp_servers" || (table + name + ".").hasPrefix(Self.path), !name.isEmpty {
                throw ToolError(
                    "line \(line(at: statement.startIndex)) defines servers inline; edit that line manually")
            }
            kept += statement
        }
        return (kept, offset, existing)
    }

    func setting(_ entry: ServerEntry?) throws(ToolError) -> [UInt8] {
        let (rest, offset, existing) = try split()
        var kept = rest
        guard let entry else {
            let hasOwnGap = offset == kept.count && kept.reversed().starts(with: (lineEnd + lineEnd).utf8.reversed())
            return hasOwnGap ? kept.dropLast(lineEnd.utf8.count) : kept
        }
        if offset == nil, let last = kept.last { kept += (last == 0x0a ? lineEnd : lineEnd + lineEnd).utf8 }
        kept.insert(
            contentsOf: lines(of: entry, over: existing).map { $0 + lineEnd }.joined().utf8, at: offset ?? kept.count)
        return kept
    }

    /// The contents of the existing entry, which may include settings that clients or users added, such as disabled
    /// tools.
    private struct ExistingEntry {
        var settings: [ArraySlice<UInt8>] = []
        var variables: [ArraySlice<UInt8>] = []
        var tables: [ArraySlice<UInt8>] = []
    }

    private func collect(
        _ statement: ArraySlice<UInt8>, in table: Substring, isHeader: Bool, _ existing: inout ExistingEntry
    ) throws(ToolError) {
        let name = Self.name(in: statement)
        guard table.isEmpty || table == "env." else { return existing.tables.append(statement) }
        guard !isHeader else { return }
        if !table.isEmpty { return existing.variables.append(statement) }
        if name.hasPrefix("env.") {
            return existing.variables.append(statement.drop { $0 != UInt8(ascii: ".") }.dropFirst())
        }
        guard name == "env" else { return existing.settings.append(statement) }
        var offset = statement.startIndex
        var start = Int?.none
        while offset < statement.endIndex {
            switch Unicode.Scalar(bytes[offset]) {
            case "\"", "'": offset = try endOfString(at: offset) - 1
            case "#": offset = statement[offset...].firstIndex(of: 0x0a) ?? statement.endIndex
            case "{", ",", "}":
                if let start { existing.variables.append(bytes[start..<offset]) }
                start = offset + 1
            default: break
            }
            offset += 1
        }
    }

    private func lines(of entry: ServerEntry, over existing: ExistingEntry) -> [String] {
        // Discard the settings of an entry with a URL, because they do not apply to a server that is started as a
        // command.
        let existing = existing.settings.contains { Self.name(in: $0) == "url" } ? ExistingEntry() : existing
        func merged(_ own: [ServerEntry.Setting], _ others: [ArraySlice<UInt8>]) -> [String] {
            let rest = others.filter { !own.map(\.key).contains(Self.name(in: $0)) }
            let texts = rest.map { WrittenText.trimmed(String(decoding: $0, as: UTF8.self)) }
            return own.map { "\($0.key) = \($0.value)" } + texts.filter { !$0.isEmpty }
        }
        var lines = ["[\(Self.path.dropLast())]"] + merged(entry.settings, existing.settings)
        let inherited = existing.variables.filter { !entry.removedVariables.contains(Self.name(in: $0)) }
        let variables = merged(entry.variables, inherited)
        if !variables.isEmpty { lines += ["[\(Self.path)env]"] + variables }
        return lines + merged([], existing.tables)
    }

    /// Returns the key or table name of a statement, or an empty string for a comment. A part keeps its quotes only if
    /// it needs them, so `"mneme"` is `mneme`, but `"mneme.work"` is not `mneme.work`.
    private static func name(in statement: ArraySlice<UInt8>) -> String {
        var name = [UInt8]()
        var rest = statement
        while let byte = rest.popFirst(), !"=#".utf8.contains(byte) {
            if "\"'".utf8.contains(byte) {
                var part = [UInt8]()
                while let inner = rest.popFirst(), inner != byte {
                    part.append(inner)
                    if inner == UInt8(ascii: "\\"), byte == UInt8(ascii: "\""), let escaped = rest.popFirst() {
                        part.append(escaped)
                    }
                }
                let isBare = String(decoding: part, as: UTF8.self).wholeMatch(of: /[A-Za-z0-9_-]+/) != nil
                name += isBare ? part : [byte] + part + [byte]
            } else if !" \t\r\n[]".utf8.contains(byte) {
                name.append(byte)
            }
        }
        return String(decoding: name, as: UTF8.self)
    }

    /// Returns the offset after the first line ending that is outside any string, array or inline table.
    private func endOfStatement(at start: Int) throws(ToolError) -> Int {
        var offset = start
        var depth = 0
        while offset < bytes.count {
            switch Unicode.Scalar(bytes[offset]) {
            case "\n" where depth == 0: return offset + 1
            case "#": offset = (bytes[offset...].firstIndex(of: 0x0a) ?? bytes.count) - 1
            case "\"", "'": offset = try endOfString(at: offset) - 1
            case "[", "{": depth += 1
            case "]", "}": depth -= 1
            default: break
            }
            offset += 1
        }
        guard depth == 0 else { throw ToolError("unmatched bracket in line \(line(at: start))") }
        return offset
    }

    private func endOfString(at start: Int) throws(ToolError) -> Int {
        let quote = bytes[start]
        let closing = bytes[start...].starts(with: [quote, quote, quote]) ? [quote, quote, quote] : [quote]
        var offset = start + closing.count
        while offset < bytes.count, closing.count == 3 || bytes[offset] != 0x0a {
            // The content of a multi-line string may itself end in quotes.
            if bytes[offset...].starts(with: closing) {
                return closing.count == 1 ? offset + 1 : bytes[offset...].prefix { $0 == quote }.endIndex
            }
            offset += quote == UInt8(ascii: "\"") && bytes[offset] == UInt8(ascii: "\\") ? 2 : 1
        }
        throw ToolError("unterminated string in line \(line(at: start))")
    }

    private func line(at offset: Int) -> Int { bytes[..<offset].count { $0 == 0x0a } + 1 }
}
