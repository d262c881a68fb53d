import Client
import ClusterTools
import JSON
import Operations
import Posix

/// Prints memories for a person: each text once, after its id, date and namespace.
enum RecalledText {
    private static let charactersMax = 600

    static func line(_ memory: MemoryRecord) -> String {
        let metadata = memory.fields["metadata"]?.objectValue ?? JSONObject()
        let time = Memory.statedAt(created: memory.createdAt, updated: memory.updatedAt, metadata: metadata)
        let date = Memory.date(of: time, utcOffsetMinutes: SystemText.utcOffsetMinutes())
        var heading = "\(MemoryText.shortID(memory.id))  \(date)  (\(memory.namespace))"
        if let current = memory.supersededBy {
            heading += "  outdated: corrected by \(MemoryText.shortID(current))"
        } else if let later = memory.followedBy {
            heading += "  may be outdated: see \(MemoryText.shortID(later))"
        }
        var text = memory.snippet ?? String(memory.content.prefix(charactersMax))
        if memory.snippet == nil, text != memory.content { text += "…" }
        if !DerivedTitle.isTitle(memory.title, of: memory.content, metadata: metadata) {
            text = "\(memory.title): \(text)"
        }
        return heading.escapedLine + ("\n" + text.escapedBlock).replacing("\n", with: "\n  ")
    }

    /// Prints the warning and the related memories of a write to standard error, which scripts do not parse.
    static func printNotes(_ notes: WriteNotes, advice: String) {
        if let warning = notes.warning { Console.error("warning: " + warning) }
        guard !notes.related.isEmpty else { return }
        for line in ([advice] + notes.related.map(line)).flatMap({ $0.split(separator: "\n") }) {
            Console.error(String(line))
        }
    }
}
