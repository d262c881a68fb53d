// Markdown notes, each of which is a conversation of one message.

import Posix
import TextFormats

extension Conversation {
    /// Reads a note, whose id is its path. Its title is that of its front matter, the heading with which it begins, or
    /// its file name. The front matter stays in the text.
    init(note file: ExportFile) throws(ToolError) {
        let bytes = WrittenText.utf8(try file.open().remainder(of: file.path))
        guard !bytes.contains(0), let text = String(validating: bytes, as: UTF8.self) else {
            throw ToolError("\(file.path) is not UTF-8: save it as UTF-8, or as UTF-16 with a byte-order mark")
        }
        self.init(.markdown)
        add(text, by: nil)
        var lines = (messages.first?.text ?? "").split(separator: "\n", maxSplits: 200).map {
            WrittenText.trimmed(String($0))
        }[...]
        var fields: [String: String] = [:]
        if lines.first == "---", let end = lines.dropFirst().firstIndex(of: "---") {
            for line in lines[..<end] {
                let pair = line.split(separator: ":", maxSplits: 1).map { WrittenText.trimmed(String($0)) }
                guard pair.count == 2, fields[pair[0].lowercased()] == nil else { continue }
                let isQuoted = ["\"", "'"].contains { pair[1].hasPrefix($0) && pair[1].hasSuffix($0) }
                fields[pair[0].lowercased()] = isQuoted ? String(pair[1].dropFirst().dropLast()) : pair[1]
            }
            lines = lines[end...].dropFirst()
        }
        let heading = lines.first.flatMap { $0.hasPrefix("# ") ? String($0.dropFirst(2)) : nil }
        id = file.location
        name = fields["title"] ?? heading ?? file.stem
        let dates = [fields["created"], fields["date"], file.stem.contains("-") ? file.stem : nil]
        createdAt = dates.compactMap { $0.flatMap { WrittenTime($0)?.instant } }.first ?? file.time
    }
}
