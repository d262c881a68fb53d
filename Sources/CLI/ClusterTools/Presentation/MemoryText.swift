import Client
import Foundation
import JSON
import Posix
import TextFormats

/// Formats memories as the text lines of v0.6.3, which existing scripts parse. Only recall uses colour, and only on a
/// terminal.
public struct MemoryText: Sendable {
    private static let recallContentCharactersMax = 200

    /// The current time in seconds since 1970, used to compute ages.
    public let now: Int64
    public let usesColor: Bool

    public init(now: Int64, usesColor: Bool) {
        self.now = now
        self.usesColor = usesColor
    }

    /// A formatter for the current time, which uses colour if standard output is a terminal.
    public static var current: MemoryText {
        MemoryText(now: Int64(Date().timeIntervalSince1970), usesColor: SystemText.isTerminal(STDOUT_FILENO))
    }

    /// One line of `list` and `search`.
    public func line(_ memory: MemoryRecord) -> String {
        let details = "p=\(memory.priority), ns=\(memory.namespace), \(age(memory.updatedAt))"
        return "[\(memory.tier)/\(MemoryText.shortID(memory.id))] \(memory.title) (\(details))".escapedLine
    }

    /// The two lines of a recall hit.
    public func recallLines(_ memory: MemoryRecord, barShowsScore: Bool = false) -> String {
        let tier = color(memory.tier, code: MemoryText.tierColors[memory.tier])
        var details = "ns=\(color(memory.namespace, code: 96)), \(memory.accessCount)x, \(age(memory.updatedAt))"
        if memory.confidence < 1 {
            let percent = Int((memory.confidence * 100).rounded())
            details += " conf=\(percent)%"
        }
        if let current = memory.supersededBy {
            details += ", " + color("superseded by \(MemoryText.shortID(current))", code: 91)
        }
        let score = Console.fixed(memory.score ?? 0, decimals: 2)
        let content = memory.snippet ?? String(memory.content.prefix(MemoryText.recallContentCharactersMax))
        // Without a terminal, line breaks are preserved. Lines are indented so that none can be mistaken for another
        // hit.
        let lines = content.escapedBlock.split(separator: "\n", omittingEmptySubsequences: false)
        let excerpt = usesColor ? content.escapedLine : lines.joined(separator: "\n  ")
        return "[\(tier)/\(color(MemoryText.shortID(memory.id), code: 2))] \(color(memory.title, code: 1)) "
            + "\(bar(memory, showsScore: barShowsScore)) score=\(score) (\(details))\n  \(excerpt)"
    }

    package static let tierColors = ["short": 91, "mid": 93, "long": 92]

    /// Draws a bar of ten cells for the score, which fills it at 1, or as in v0.6.3 for the priority.
    package func bar(_ memory: MemoryRecord, showsScore: Bool) -> String {
        let tenths = showsScore ? (10 * (memory.score ?? 0)).rounded() : Double(memory.priority)
        let filled = Int(min(10, max(1, tenths)))
        let cells = String(repeating: "█", count: filled) + String(repeating: "░", count: 10 - filled)
        return color(cells, code: filled >= 8 ? 92 : filled >= 5 ? 93 : 91)
    }

    /// Escapes the text, and colours it on a terminal.
    package func color(_ text: String, code: Int?) -> String {
        guard usesColor, let code else { return text.escapedLine }
        return "\u{1b}[\(code)m\(text.escapedLine)\u{1b}[0m"
    }

    /// Formats the time since `timestamp`, such as `5m ago`.
    package func age(_ timestamp: String) -> String {
        guard let then = Timestamp.instant(timestamp)?.seconds else { return timestamp.escapedLine }
        let seconds = max(0, now - then)
        if seconds < 60 { return "just now" }
        if seconds < 3600 { return "\(seconds / 60)m ago" }
        if seconds < 86_400 { return "\(seconds / 3600)h ago" }
        let days = seconds / 86_400
        return days < 30 ? "\(days)d ago" : "\(days / 30)mo ago"
    }

    /// Returns the first 8 bytes of an id, cut at a character boundary.
    public static func shortID(_ id: String) -> String {
        var text = ""
        for character in id {
            guard text.utf8.count + character.utf8.count <= 8 else { break }
            text.append(character)
        }
        return text
    }
}
