import Client
import ClusterTools
import JSON
import Operations
import Posix
import StoreAccess

/// Prints memories for a person: each text once, after its id, date and namespace.
enum RecalledText {
    private static let charactersMax = 600

    static func line(_ memory: MemoryRecord) -> String {
        let metadata = memory.fields["metadata"]?.objectValue ?? JSONObject()
        let time = ShownMemory.time(created: memory.createdAt, updated: memory.updatedAt, metadata: metadata)
        let date = Memory.date(of: time, utcOffsetMinutes: SystemText.utcOffsetMinutes())
        var heading = "\(MemoryText.shortID(memory.id))  \(date)  (\(memory.namespace))"
        let mark = ShownMemory.mark(
            supersededBy: memory.supersededBy.map(MemoryText.shortID),
            followedBy: memory.followedBy.map(MemoryText.shortID))
        if let mark { heading += "  " + mark }
        var text = memory.snippet ?? String(memory.content.prefix(charactersMax))
        let whole = WrittenText.trimmed(memory.content)
        if case let part = WrittenText.trimmed(text), part != whole {
            text = (whole.hasPrefix(part) ? "" : "…") + part + (whole.hasSuffix(part) ? "" : "…")
        }
        text = ShownMemory(.object(memory.fields)).text(text)
        return heading.escapedLine + ("\n" + text.escapedBlock).replacing("\n", with: "\n  ")
    }

    /// Prints a list, and marks its corrected memories and the files of its notes.
    /// - Parameter printColumns: Prints the format for scripts. The marks then go to standard error.
    static func printList(
        _ page: MemoryPage, _ read: ReadArguments, _ cluster: MemoryClient,
        orElse printColumns: ([MemoryRecord]) -> Void
    ) async throws {
        func currentID(of memory: MemoryRecord) async throws(ClientError) -> String? {
            if let known = page.document["superseded_by"] { return known[memory.id]?.stringValue }
            return try await cluster.corrections(of: memory.id).successors.last
        }
        let memories = page.memories
        if MemoryText.current.usesColor, read.marksCorrections, !memories.isEmpty {
            for var memory in memories {
                memory.fields["superseded_by"] = .optional(try await currentID(of: memory))
                Console.write(line(memory) + "\n")
            }
            return
        }
        printColumns(memories)
        memories.forEach(notePath)
        do throws(ClientError) {
            for memory in memories where read.marksCorrections && Console.outputFailure == nil {
                guard let current = try await currentID(of: memory) else { continue }
                Console.error(
                    "note: \(MemoryText.shortID(memory.id)) is outdated: corrected by \(MemoryText.shortID(current))")
            }
        } catch {
            Console.error(block: "note: cannot tell which of these memories were corrected: \(error)")
        }
    }

    static func notePath(of memory: MemoryRecord) {
        guard let path = ShownMemory(.object(memory.fields)).path else { return }
        Console.error("note: \(MemoryText.shortID(memory.id)) is from \(path)")
    }

    /// Prints the warning and the related memories of a write to standard error, which scripts do not parse.
    static func printNotes(_ notes: WriteNotes, advice: String) {
        MemoryOutput.warn(notes.warning)
        guard !notes.related.isEmpty else { return }
        for line in ([advice] + notes.related.map(line)).flatMap({ $0.split(separator: "\n") }) {
            Console.error(String(line))
        }
    }
}
