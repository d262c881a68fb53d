import ClusterTools
import Posix
import TextFormats

/// Edits the table `mcp_servers.mneme` in a TOML file. It reads only as much of TOML as it takes to tell a header from a
/// line inside a string or an array.
struct ServerTables {
    private static let path = "mcp_servers.\(ServerEntry.name)."

    private let bytes: [UInt8]
    private let lineEnd: String

    init(_ bytes: [UInt8], lineEnd: String) {
        self.bytes = bytes
        self.lineEnd = lineEnd
    }

    func setting(_ entry: ServerEntry?) throws(ToolError) -> [UInt8] {
        var kept = [UInt8]()
        var table = ""
        var start = 0
        var place = Int?.none
        var former = FormerEntry()
        while start < bytes.count {
            let statement = bytes[start..<(try endOfStatement(at: start))]
            start = statement.endIndex
            let name = Self.name(in: statement)
            let isHeader = statement.first { $0 != 0x20 && $0 != 0x09 } == UInt8(ascii: "[")
            if isHeader { table = name + "." }
            // Comments and blank lines stay, because they may be about the next table.
            if !name.isEmpty, table.hasPrefix(Self.path) {
                place = place ?? kept.count
                try note(statement, in: table.dropFirst(Self.path.count), isHeader: isHeader, &former)
                continue
            }
            if !isHeader, table + name == "mcp_servers" || (table + name + ".").hasPrefix(Self.path), !name.isEmpty {
                throw ToolError("line \(line(at: statement.startIndex)) names servers inline; change that line by hand")
            }
            kept += statement
        }
        guard let entry else {
            let hasOwnGap = place == kept.count && kept.reversed().starts(with: (lineEnd + lineEnd).utf8.reversed())
            return hasOwnGap ? kept.dropLast(lineEnd.utf8.count) : kept
        }
        if place == nil, let last = kept.last { kept += (last == 0x0a ? lineEnd : lineEnd + lineEnd).utf8 }
        kept.insert(
            contentsOf: lines(of: entry, over: former).map { $0 + lineEnd }.joined().utf8, at: place ?? kept.count)
        return kept
    }

    /// What clients and people keep in the entry beside the command, such as tools that are switched off.
    private struct FormerEntry {
        var settings: [ArraySlice<UInt8>] = []
        var variables: [ArraySlice<UInt8>] = []
        var tables: [ArraySlice<UInt8>] = []
    }

    private func note(
        _ statement: ArraySlice<UInt8>, in table: Substring, isHeader: Bool, _ former: inout FormerEntry
    ) throws(ToolError) {
        let name = Self.name(in: statement)
        guard table.isEmpty || table == "env." else { return former.tables.append(statement) }
        guard !isHeader else { return }
        if !table.isEmpty { return former.variables.append(statement) }
        if name.hasPrefix("env.") {
            return former.variables.append(statement.drop { $0 != UInt8(ascii: ".") }.dropFirst())
        }
        guard name == "env" else { return former.settings.append(statement) }
        var place = statement.startIndex
        var start = Int?.none
        while place < statement.endIndex {
            switch Unicode.Scalar(bytes[place]) {
            case "\"", "'": place = try endOfString(at: place) - 1
            case "#": place = statement[place...].firstIndex(of: 0x0a) ?? statement.endIndex
            case "{", ",", "}":
                if let start { former.variables.append(bytes[start..<place]) }
                start = place + 1
            default: break
            }
            place += 1
        }
    }

    private func lines(of entry: ServerEntry, over former: FormerEntry) -> [String] {
        // The settings of a server that is reached by its address do not fit one that is started.
        let former = former.settings.contains { Self.name(in: $0) == "url" } ? FormerEntry() : former
        func merged(_ own: [ServerEntry.Setting], _ others: [ArraySlice<UInt8>]) -> [String] {
            let rest = others.filter { !own.map(\.key).contains(Self.name(in: $0)) }
            let texts = rest.map { WrittenText.trimmed(String(decoding: $0, as: UTF8.self)) }
            return own.map { "\($0.key) = \($0.value)" } + texts.filter { !$0.isEmpty }
        }
        var lines = ["[\(Self.path.dropLast())]"] + merged(entry.settings, former.settings)
        let variables = merged(entry.variables, former.variables)
        if !variables.isEmpty { lines += ["[\(Self.path)env]"] + variables }
        return lines + merged([], former.tables)
    }

    /// The key or the table that a statement names; empty for a comment.
    private static func name(in statement: ArraySlice<UInt8>) -> String {
        let head = statement.prefix { !"=#".utf8.contains($0) }
        return String(decoding: head.filter { !" \t\r\n\"'[]".utf8.contains($0) }, as: UTF8.self)
    }

    /// A statement ends behind the first line end that is in no string, array or inline table.
    private func endOfStatement(at start: Int) throws(ToolError) -> Int {
        var place = start
        var depth = 0
        while place < bytes.count {
            switch Unicode.Scalar(bytes[place]) {
            case "\n" where depth == 0: return place + 1
            case "#": place = (bytes[place...].firstIndex(of: 0x0a) ?? bytes.count) - 1
            case "\"", "'": place = try endOfString(at: place) - 1
            case "[", "{": depth += 1
            case "]", "}": depth -= 1
            default: break
            }
            place += 1
        }
        guard depth == 0 else { throw ToolError("a bracket in line \(line(at: start)) has no partner") }
        return place
    }

    private func endOfString(at start: Int) throws(ToolError) -> Int {
        let quote = bytes[start]
        let closing = bytes[start...].starts(with: [quote, quote, quote]) ? [quote, quote, quote] : [quote]
        var place = start + closing.count
        while place < bytes.count, closing.count == 3 || bytes[place] != 0x0a {
            // The text of a long string may itself end in quotes.
            if bytes[place...].starts(with: closing) {
                return closing.count == 1 ? place + 1 : bytes[place...].prefix { $0 == quote }.endIndex
            }
            place += quote == UInt8(ascii: "\"") && bytes[place] == UInt8(ascii: "\\") ? 2 : 1
        }
        throw ToolError("a string in line \(line(at: start)) does not end")
    }

    private func line(at place: Int) -> Int { bytes[..<place].count { $0 == 0x0a } + 1 }
}
