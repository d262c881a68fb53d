import JSON

/// The title of a memory that is stored without one.
///
/// A title that is not the complete text ends with a hash of the text, so that different texts get different titles.
public struct DerivedTitle: Sendable {
    private static let bytesMax = 80

    /// Twelve hexadecimal digits that identify the text.
    public let hash: String
    /// The beginning of the text, followed by the hash.
    public let withHash: String
    /// The text itself if it is one short line, and otherwise `withHash`.
    public let text: String

    public init(of content: String) {
        let line = Self.line(of: content)
        let start = WrittenText.trimmed(line.cut(toBytes: Self.bytesMax))
        hash = DerivedTitles.hash(of: content)
        withHash = "\(start)\(start == line ? "" : "…") #\(hash)"
        text = start == content ? content : withHash
    }

    /// Replaces each run of white space and control characters with one space, and removes those at the ends.
    private static func line(of content: String) -> String {
        // Most texts are ASCII, whose bytes are much quicker to split than its characters.
        guard !ComposedText.isASCII(content) else {
            return content.utf8.split { !ASCII.isVisible($0) }.map(Substring.init).joined(separator: " ")
        }
        let words = content.split {
            $0.isWhitespace || $0.unicodeScalars.contains { $0.properties.generalCategory == .control }
        }
        return words.joined(separator: " ")
    }

    /// Whether `title` is this title, possibly with a suffix that makes it unique.
    package func matches(_ title: String) -> Bool {
        guard title.hasPrefix(text) else { return false }
        let suffix = title.dropFirst(text.count)
        return suffix.isEmpty || suffix.wholeMatch(of: /(?: #[0-9a-f]{12})?\+*(?: \((?:\d|[0-9a-f-]{36})\))?/) != nil
    }
}
