/// Memories as text for a language model: a date and the text of each, within a token budget.
public struct MemoryLines {
    public enum Reader {
        /// An agent with Mneme's tools, which gets a short id for each memory.
        case agent
        /// A model that gets the lines between tags, which no text may close.
        case prompt
    }

    private static let shortIDLength = 8
    /// A low estimate, because code and most languages need more tokens than English.
    private static let bytesPerToken = 3
    /// An id and a date take about twice as many tokens as other text of their length.
    private static let headingWeight = 2
    private static let dateBytes = 11
    /// The space that is reserved for the line that says how to get more.
    private static let footerBytes = 60
    /// A text of up to this size is shown completely or left out, unless it is the first.
    private static let shortBytesMax = 300

    public private(set) var lines: [String] = []

    /// Takes memories in order while they fit. A long text gets at most half of the remaining budget.
    /// - Parameter project: Memories from other namespaces are marked.
    public init(
        _ hits: [RecallHit], project: String, budgetTokens: Int, utcOffsetMinutes: Int, for reader: Reader = .agent
    ) {
        let cutMark = reader == .agent ? "… (cut; call get)" : "…"
        var remaining = budgetTokens * Self.bytesPerToken - Self.footerBytes
        for hit in hits {
            let heading =
                Self.heading(hit.memory, project: project, utcOffsetMinutes: utcOffsetMinutes, for: reader) + " "
            let marks = Self.marks(of: hit, for: reader)
            let space = remaining - Self.headingWeight * heading.utf8.count - marks.utf8.count
            let share = lines.count == hits.count - 1 ? space : min(space, max(space / 2, Self.shortBytesMax))
            let shown = ShownMemory(hit.memory)
            var text = Self.indented(shown.text(hit.memory.content), for: reader)
            if text.utf8.count > share {
                guard lines.isEmpty || share >= Self.shortBytesMax else { break }
                text = Self.indented(shown.text(hit.snippet), for: reader)
                text = text.cut(toBytes: max(0, share - cutMark.utf8.count)) + cutMark
            }
            lines.append(heading + marks + text)
            remaining = space - text.utf8.count
        }
    }

    /// The part of the budget that the lines have used.
    var tokenCount: Int { lines.reduce(0) { $0 + $1.utf8.count + Self.dateBytes } / Self.bytesPerToken }

    /// Returns the id and the date of a memory, and its namespace unless that is `project`.
    public static func heading(
        _ memory: Memory, project: String?, utcOffsetMinutes: Int, for reader: Reader = .agent
    ) -> String {
        let date = Memory.date(of: ShownMemory.time(of: memory), utcOffsetMinutes: utcOffsetMinutes)
        let place = memory.namespace == project ? "" : " (\(memory.namespace))"
        return reader == .agent
            ? "\(shortID(memory.id)) \(date)\(place)".escapedLine : withoutTags((date + place).escapedLine)
    }

    private static func marks(of hit: RecallHit, for reader: Reader) -> String {
        guard reader == .agent else { return hit.followedBy == nil ? "" : "(may be outdated) " }
        let marks = [hit.isWeak ? "weak match" : nil, ShownMemory.mark(followedBy: hit.followedBy.map(shortID))]
        return marks.compactMap { $0.map { "(\($0)) " } }.joined()
    }

    /// Shortens only generated ids, because imported ones often begin alike.
    public static func shortID(_ id: String) -> String {
        let isUUID =
            id.utf8.count == 36 && id.utf8.prefix { $0 != UInt8(ascii: "-") }.count == 8
            && id.utf8.allSatisfy("0123456789abcdef-".utf8.contains)
        return isUUID ? String(id.prefix(shortIDLength)) : id.escapedLine
    }

    /// Indents all lines but the first, so that no text can pass for another memory.
    private static func indented(_ text: String, for reader: Reader) -> String {
        let lines = text.escapedBlock.replacing("\n", with: "\n  ")
        return reader == .agent ? lines : withoutTags(lines)
    }

    private static func withoutTags(_ text: String) -> String { text.replacing(scalar: "<", with: "&lt;") }
}

extension RecallHit {
    public var isWeak: Bool { parts.relevance ?? 1 < RecallQuery.usualMinScore }
}
