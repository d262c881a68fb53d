import JSON

/// Decides how commands and tools show a memory as text: its current text once, and whether it was corrected.
///
/// A derived title repeats the text, or an earlier one if a peer or an earlier release has edited it.
/// The console follows the same rule.
public struct ShownMemory {
    /// The start of a note in which its heading and its front matter are expected.
    private static let headingCharactersMax = 400
    /// Any other `role` is the caller's own data.
    private static let chatRoles: Set = ["user", "assistant", "model", "tool", "function", "system", "developer"]

    /// The title for formats that have a column for it. An outdated derived title gives way to that of the current text,
    /// and a note has its present title.
    public let title: String
    public let hasDerivedTitle: Bool
    /// The file of a note.
    public let path: String?
    /// Who said a remembered message of a chat.
    private let speaker: String?

    public init(_ memory: Memory) {
        self.init(memory.title, content: memory.content, metadata: memory.metadataObject, in: memory.namespace)
    }

    /// Takes a memory as a response has it. One without content keeps its title.
    public init(_ row: JSONValue) {
        self.init(
            row["title"]?.stringValue ?? "", content: row["content"]?.stringValue ?? "",
            metadata: row["metadata"]?.objectValue ?? JSONObject(), in: row["namespace"]?.stringValue ?? "")
    }

    private init(_ stored: String, content: String, metadata: JSONObject, in namespace: String) {
        let current = DerivedTitle(of: content)
        let isCurrent = current.matches(stored)
        hasDerivedTitle = isCurrent || DerivedTitles.isRecorded(stored, in: metadata)
        let given = metadata[MetadataKey.minedTitle]?[DerivedTitle(of: stored).hash]?.stringValue ?? stored
        path = NotePath.of(metadata, in: namespace)
        let role = metadata[MetadataKey.role]?.stringValue.flatMap { Self.chatRoles.contains($0) ? $0 : nil }
        speaker = role.map { metadata["name"]?.stringValue?.nonBlank ?? $0 }
        title = hasDerivedTitle && !isCurrent && !content.isEmpty ? current.text : given
    }

    /// Returns the time to show with a memory: the present date of its note, or else when its text was last stated.
    public static func time(created: String, updated: String, metadata: JSONObject) -> String {
        metadata[MetadataKey.minedDate]?.stringValue.flatMap(Timestamp.normalized)
            ?? Memory.statedAt(created: created, updated: updated, metadata: metadata)
    }

    /// Like `time(created:updated:metadata:)`, for a stored memory.
    public static func time(of memory: Memory) -> String {
        time(created: memory.createdAt, updated: memory.updatedAt, metadata: memory.metadataObject)
    }

    /// Returns the content or a part of it, after its speaker or the path of a note, and a title that says something else.
    public func text(_ content: String) -> String {
        guard let path else { return (hasDerivedTitle ? speaker : title).map { "\($0): \(content)" } ?? content }
        // The number only makes the title unique.
        let name = title.replacing(/\ \(\d+\)/, with: "")
        let isRepeated = content.prefix(Self.headingCharactersMax).contains(name) || path.hasSuffix(name + ".md")
        return isRepeated ? "\(path): \(content)" : "\(path) (\(name)): \(content)"
    }

    /// Returns the mark of a memory that has a correction or a later fact with this id.
    public static func mark(supersededBy: String? = nil, followedBy: String? = nil) -> String? {
        supersededBy.map { "outdated: corrected by \($0)" } ?? followedBy.map { "may be outdated: see \($0)" }
    }
}
