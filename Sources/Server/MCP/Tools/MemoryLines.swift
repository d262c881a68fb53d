import JSON
import Operations

/// Memories as text for a language model: a short id, a date and the text of each, within a token budget.
struct MemoryLines {
    static let shortIDLength = 8
    /// A low estimate, because code and most languages need more tokens than English.
    private static let bytesPerToken = 3
    /// An id and a date take about twice as many tokens as other text of their length.
    private static let headingWeight = 2
    /// The space that is reserved for the line that says how to get more.
    private static let footerBytes = 60
    private static let cutMark = "… (cut; call get)"
    /// A text of up to this size is shown completely or left out, unless it is the first.
    private static let shortBytesMax = 300

    private(set) var lines: [String] = []

    /// Takes memories in order while they fit. A long text gets at most half of the remaining budget.
    /// - Parameter project: Memories from other namespaces are marked.
    init(_ hits: [RecallHit], project: String, budgetTokens: Int, _ call: ToolCall) {
        var remaining = budgetTokens * Self.bytesPerToken - Self.footerBytes
        for hit in hits {
            let heading = Self.heading(hit.memory, project: project, call) + " "
            let marks = Self.marks(of: hit)
            let space = remaining - Self.headingWeight * heading.utf8.count - marks.utf8.count
            let share = lines.count == hits.count - 1 ? space : min(space, max(space / 2, Self.shortBytesMax))
            let shown = ShownMemory(hit.memory)
            var text = Self.indented(shown.text(hit.memory.content))
            if text.utf8.count > share {
                guard lines.isEmpty || share >= Self.shortBytesMax else { break }
                text = Self.indented(shown.text(hit.snippet))
                text = text.cut(toBytes: share - Self.cutMark.utf8.count) + Self.cutMark
            }
            lines.append(heading + marks + text)
            remaining = space - text.utf8.count
        }
    }

    /// Returns the id and the date of a memory, and its namespace unless that is `project`.
    static func heading(_ memory: Memory, project: String?, _ call: ToolCall) -> String {
        let place = memory.namespace == project ? "" : " (\(memory.namespace))"
        return "\(shortID(memory.id)) \(call.localDate(of: ShownMemory.time(of: memory)))\(place)".escapedLine
    }

    private static func marks(of hit: RecallHit) -> String {
        let marks = [hit.isWeak ? "weak match" : nil, ShownMemory.mark(followedBy: hit.followedBy.map(shortID))]
        return marks.compactMap { $0.map { "(\($0)) " } }.joined()
    }

    /// Shortens only generated ids, because imported ones often begin alike.
    static func shortID(_ id: String) -> String {
        let isUUID =
            id.utf8.count == 36 && id.utf8.prefix { $0 != UInt8(ascii: "-") }.count == 8
            && id.utf8.allSatisfy("0123456789abcdef-".utf8.contains)
        return isUUID ? String(id.prefix(shortIDLength)) : id.escapedLine
    }

    /// Indents all lines but the first, so that no text can pass for another memory.
    private static func indented(_ text: String) -> String { text.escapedBlock.replacing("\n", with: "\n  ") }
}
