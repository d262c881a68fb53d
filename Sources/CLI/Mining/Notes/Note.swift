// Markdown notes, each of which is a conversation of one message.

import Import
import JSON
import Posix
import TextFormats

/// What only a note has.
struct Note {
    let path: String
    /// The canonical path, which is empty for a pipe.
    let location: String
    /// See `NoteIDs`.
    let checkout: String?
    /// The date that its author gave it.
    let date: Instant?
    /// A date that is written in an unknown or ambiguous way, if the note has no other.
    let unreadableDate: String?
    /// Whether its front matter has a `title` that is not a text.
    let hasUnreadableTitle: Bool
}

extension Conversation {
    /// The lines after the front matter, not counting empty ones, in which a `Date:` line counts.
    private static let headLinesMax = 8

    /// Reads a note. Its title is that of its front matter, the heading with which it begins, or its file name. The
    /// front matter stays in the text.
    init(note file: ExportFile, _ ids: NoteIDs) throws(ToolError) {
        let bytes = ImportedText.utf8(try file.open().remainder(of: file.path))
        guard !bytes.contains(0), let text = String(validating: bytes, as: UTF8.self) else {
            throw ToolError("\(file.path) is not UTF-8: save it as UTF-8, or as UTF-16 with a byte-order mark")
        }
        self.init(.markdown)
        add(text, by: nil)
        let rawLines = (messages.first?.text ?? "").split(separator: "\n", maxSplits: 200)
        var lines = rawLines.map { WrittenText.trimmed(String($0)) }[...]
        var fields = FrontMatter([])
        if lines.first == "---", let end = lines.dropFirst().firstIndex(of: "---") {
            fields = FrontMatter(rawLines[1..<end])
            lines = lines[end...].dropFirst()
        }
        let heading = lines.first.flatMap { $0.hasPrefix("# ") ? String($0.dropFirst(2)) : nil }
        id = ids.id(of: file.location)
        name = fields["title"] ?? heading ?? file.stem
        let head = lines.prefix(Self.headLinesMax).prefix { !$0.hasPrefix("```") && !$0.hasPrefix("~~~") }
        // Logseq names a journal `2024_03_09`.
        let stem = file.stem.prefixMatch(of: /\d{4}_\d\d_\d\d/) == nil ? file.stem : file.stem.replacing("_", with: "-")
        let named = [stem, String(stem.prefix(10))]
        let candidates = [
            fields["created"], fields.firstLine(of: "created"), fields["date"], fields.firstLine(of: "date"),
            named.first { $0.contains("-") && WrittenTime($0) != nil },
            head.lazy.compactMap(Self.date(inLine:)).first,
        ]
        let dates: [String] = candidates.compactMap { $0?.prefix { $0 != "#" }.filter { !"\"'[]".contains($0) } }
        // Logseq writes `[[Mar 9th, 2024]]`.
        let date = dates.lazy.compactMap { WrittenTime($0.replacing(/(\d)(?:st|nd|rd|th),/) { $0.1 + "," })?.instant }
            .first
        note = Note(
            path: file.path, location: file.location, checkout: ids.checkout(of: file.location), date: date,
            unreadableDate: date == nil ? dates.first { $0.contains(where: \.isNumber) } : nil,
            hasUnreadableTitle: fields.isUnreadable("title"))
        createdAt = date ?? file.time
    }

    /// Reads `Date: …`, also as an item of a list, with emphasis, or as Logseq's property `date:: …`.
    private static func date(inLine line: String) -> String? {
        let plain = line.prefix(WrittenTime.bytesMax).filter { !"*_".contains($0) }.drop { "-+ ".contains($0) }
        guard plain.lowercased().hasPrefix("date:") else { return nil }
        return WrittenText.trimmed(String(plain.dropFirst(5).trimmingPrefix(":")))
    }

    /// Adds a note's present title and date to the metadata of a part, whose own title and creation time never change.
    /// - Parameters:
    ///   - title: The title under which the part is stored. It keeps the number that makes it unique.
    ///   - minedHash: The hash of its first title. The metadata has no copy of that, since a user may edit it out.
    func addingNote(
        to metadata: JSONValue, storedAs title: String, minedHash: String? = nil, isChanged: Bool
    ) -> JSONValue {
        guard let note else { return metadata }
        let own = self.title
        let part = metadata.integer("mined_part")
        let suffix = title.dropFirst(own.count)
        let isCurrent =
            title.hasPrefix(own) && (suffix.isEmpty || suffix.wholeMatch(of: /(?: \((?:part )?\d{1,3}\))+/) != nil)
        let hash = String(title.fingerprint.prefix(12))
        let isReplacedByUser = minedHash != nil && minedHash != hash
        let present = part == 1 ? own : "\(own) (part \(part))"
        // Every checkout has its own file times, so those count only for a new text.
        let date = isChanged ? createdAt : note.date
        return metadata.adding(
            "mined_title", [minedHash ?? hash: isCurrent || isReplacedByUser ? .null : .string(present)]
        )
        .adding("mined_date", .optional(date.map { Timestamp.text($0) }))
        .adding("mined_checkout", .optional(note.checkout))
        .adding("mined_path", note.location.isEmpty ? nil : .string(note.location))
    }
}
