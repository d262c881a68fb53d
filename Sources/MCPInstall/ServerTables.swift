/// Edits the table `mcp_servers.mneme` in a TOML file. It reads only as much of TOML as it takes to tell a header from a
/// line inside a string or an array.
import ClusterTools

struct ServerTables {
    private static let path = "mcp_servers.\(ServerEntry.name)."

    private let bytes: [UInt8]
    private let lineEnd: String

    init(_ bytes: [UInt8], lineEnd: String) {
        self.bytes = bytes
        self.lineEnd = lineEnd
    }

    func setting(_ entry: ServerEntry?) throws(ToolError) -> [UInt8] {
        var (kept, table, start, place) = ([UInt8](), "", 0, Int?.none)
        while start < bytes.count {
            let statement = bytes[start..<(try endOfStatement(at: start))]
            start = statement.endIndex
            let head = statement.prefix { !"=#".utf8.contains($0) }
            let name = String(decoding: head.filter { !" \t\r\n\"'[]".utf8.contains($0) }, as: UTF8.self)
            let isHeader = head.first { $0 != 0x20 && $0 != 0x09 } == UInt8(ascii: "[")
            if isHeader { table = name + "." }
            // Comments and blank lines stay, because they may be about the next table.
            if !name.isEmpty, table.hasPrefix(Self.path) {
                place = place ?? kept.count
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
        kept.insert(contentsOf: entry.tomlLines.map { $0 + lineEnd }.joined().utf8, at: place ?? kept.count)
        return kept
    }

    /// A statement ends behind the first line end that is in no string, array or inline table.
    private func endOfStatement(at start: Int) throws(ToolError) -> Int {
        var (place, depth) = (start, 0)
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
