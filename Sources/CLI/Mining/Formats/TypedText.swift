/// Separates what a user typed from what a coding client inserts into user messages.
public enum TypedText {
    private typealias Bytes = ArraySlice<UInt8>

    /// The beginnings of blocks that are inserted as a whole. The output of a command can contain any tag.
    private static let insertedBlocks = [
        "<user_shell_command>", "<bash-stdout>", "<bash-stderr>", "# AGENTS.md instructions",
        "[Request interrupted by user", "Another language model started to solve this problem",
        "Warning: apply_patch was requested via", "Warning: The maximum number of unified exec processes",
        "Warning: Your account was flagged for",
    ]
    /// The beginnings of inserted elements that can share a block with typed text.
    private static let insertedElements = [
        "<system-reminder", "<local-command-", "<task-notification", "<ide_", "<environment_context>",
        "<user_instructions>", "<turn_aborted>", "<user_shell_command>", "<subagent_notification>", "<hook_context>",
        "<bash-stdout>", "<bash-stderr>",
    ]
    /// The beginnings of the line that Claude Code puts after a task's notification.
    private static let trailers = ["Read the output file to retrieve the result:", "Full transcript available at:"]

    /// Returns the part of a block that the user typed. A slash command counts only if it has arguments.
    ///
    /// A block of nothing but elements is the client's. Only Codex uses names without a hyphen or an underscore, so
    /// with other clients such a block is the user's markup.
    public static func of(_ block: String, isFromCodex: Bool) -> String {
        let whole = Array(block.utf8).drop(while: isSpace)
        var text = withoutInsertedElements(whole)
        if insertedBlocks.contains(where: { whole.starts(with: $0.utf8) || text.starts(with: $0.utf8) }) { return "" }
        if text.starts(with: "<command-".utf8) {
            let arguments = content(of: "command-args", in: text)
            return arguments.isEmpty ? "" : content(of: "command-name", in: text) + " " + arguments
        }
        if text.starts(with: "# Context from my IDE setup".utf8), let heading = find("## My request for Codex:", text) {
            text = text[heading.upperBound...].drop(while: isSpace)
        }
        var rest = text
        while let (name, end) = element(rest), isFromCodex || name.contains(where: "-_".contains) {
            rest = rest[end...].drop(while: isSpace)
        }
        // Codex puts each of the two tags around an image into a block of its own.
        let isImageTag = rest.starts(with: "<image".utf8) || rest.starts(with: "</image".utf8)
        if rest.isEmpty || (isImageTag && rest.firstIndex(of: UInt8(ascii: ">")) == rest.indices.last) { return "" }
        return text.count == whole.count ? block : String(decoding: text, as: UTF8.self)
    }

    /// Removes the known elements that begin a line.
    private static func withoutInsertedElements(_ text: Bytes) -> Bytes {
        var kept = Bytes()
        var rest = text
        while !rest.isEmpty {
            if rest.first == UInt8(ascii: "<"), insertedElements.contains(where: { rest.starts(with: $0.utf8) }) {
                guard let end = element(rest)?.end else { break }
                rest = rest[end...].drop(while: isSpace)
                if trailers.contains(where: { rest.starts(with: $0.utf8) }) {
                    rest = rest.drop { $0 != UInt8(ascii: "\n") }.drop(while: isSpace)
                }
            } else {
                let end = rest.firstIndex(of: UInt8(ascii: "\n")).map { $0 + 1 } ?? rest.endIndex
                kept += rest[..<end]
                rest = rest[end...]
            }
        }
        return kept + rest
    }

    /// Reads the element with which a text begins. Its content is not escaped, so it ends at the last closing tag
    /// before the next element of its name.
    private static func element(_ text: Bytes) -> (name: String, end: Int)? {
        guard text.first == UInt8(ascii: "<") else { return nil }
        let name = String(decoding: text.dropFirst().prefix { $0 != UInt8(ascii: ">") && !isSpace($0) }, as: UTF8.self)
        guard var end = find("</\(name)>", text)?.upperBound else { return nil }
        while let next = find("</\(name)>", text[end...]), find("<" + name, text[end..<next.lowerBound]) == nil {
            end = next.upperBound
        }
        return (name, end)
    }

    private static func content(of name: String, in text: Bytes) -> String {
        guard let start = find("<\(name)>", text)?.upperBound else { return "" }
        let end = find("</\(name)>", text[start...])?.lowerBound ?? text.endIndex
        return String(decoding: text[start..<end], as: UTF8.self)
    }

    private static func find(_ part: String, _ text: Bytes) -> Range<Int>? {
        let part = Array(part.utf8)
        let start = text.indices.first { text[$0] == part[0] && text[$0...].starts(with: part) }
        return start.map { $0..<$0 + part.count }
    }

    private static func isSpace(_ byte: UInt8) -> Bool { byte <= UInt8(ascii: " ") }
}
