import Foundation
import JSON
import StoreAccess

/// Finds the conversations in which releases up to 0.3.0 stored a client's own text as the user's: Claude Code's copies
/// of its requests, which include what hooks added, and the sessions of Codex's automatic reviewer.
///
/// Mining such a conversation again stores its turns in new memories, and archives the old ones. Those can then be
/// erased with their history, and no turn counts as removed.
package struct ClientText {
    /// The affected memories of one conversation.
    package struct Copies {
        package let conversation: String
        /// The memories that can be erased without losing a turn.
        package var erasable: [String] = []
        /// The memories that become erasable when the transcript is mined again.
        package var replaceable: [String] = []
        /// The memories that someone has edited, and that `mine` therefore leaves alone.
        package var edited: [String] = []
    }

    package static let sources = [MineFormat.claudeCode.source, MineFormat.codex.source]
    /// The metadata field of a Claude Code session's parts that those releases did not write.
    static let versionField = "mined_version"
    static let archiveReason = "replaced by a copy without the client's own text"
    private static let requestPhrases = [
        " hook additional context: ", "\nYou have been invoked in ", "The following deferred tools ",
        "The following skills are ",
    ]
    private static let reviewerOpening = "[user]: The following is the Codex agent history"

    private struct Part {
        let stored: MinedNamespace.Stored
        /// Nil for a live memory.
        let archiveReason: String?
        let isReviewers: Bool
    }

    /// By namespace, and then by conversation.
    private var parts: [String: [String: [Part]]] = [:]

    package init() {}

    static func mayHaveRequests(_ memory: JSONValue) -> Bool {
        memory.string("source") == MineFormat.claudeCode.source && memory["metadata"]?[versionField] == nil
    }

    static func showsRequests(_ memory: JSONValue) -> Bool {
        guard mayHaveRequests(memory) else { return false }
        return memory.string("content").withCString { text in requestPhrases.contains { strstr(text, $0) != nil } }
    }

    /// The namespaces of the memories so far.
    package var namespaces: Set<String> { Set(parts.keys) }

    /// Adds a live or an archived memory.
    package mutating func add(_ memory: JSONValue) {
        guard Self.sources.contains(memory.string("source")) else { return }
        let part = Part(
            stored: MinedNamespace.Stored(memory), archiveReason: memory["archive_reason"]?.stringValue,
            isReviewers: memory.string("source") == MineFormat.codex.source
                && memory.string("content").hasPrefix(Self.reviewerOpening))
        parts[memory.string("namespace"), default: [:]][part.stored.origin ?? part.stored.id, default: []].append(part)
    }

    /// - Parameter transcript: Returns the path of a conversation's transcript, if this machine has it.
    package func copies(in namespace: String, transcript: (String) -> String?) throws -> [Copies] {
        try parts[namespace, default: [:]].sorted { $0.key < $1.key }.compactMap { conversation, parts -> Copies? in
            var copies = Copies(conversation: conversation)
            let parts = parts.sorted { $0.stored.id < $1.stored.id }
            if parts.contains(where: { $0.isReviewers && $0.stored.part == 1 }) {
                copies.erasable = parts.map(\.stored.id)
                return copies
            }
            guard parts.contains(where: \.stored.mayHaveRequests) else { return nil }
            let isKnown = try transcript(conversation).map(Self.beginsWithRequests) ?? false
            let isShown = parts.contains { $0.stored.showsRequests || $0.archiveReason == Self.archiveReason }
            guard isKnown || isShown else { return nil }
            let live = parts.filter { $0.archiveReason == nil }.map(\.stored)
            copies.erasable = parts.filter { $0.archiveReason != nil && $0.stored.mayHaveRequests }.map(\.stored.id)
            copies.replaceable = Self.replaceable(among: live, isKnown: isKnown).map(\.id)
            copies.edited = live.filter { $0.isEdited && $0.mayHaveRequests }.map(\.id)
            return copies
        }
    }

    /// Reads a transcript up to its first answer. A part with only the end of a request has none of the phrases.
    private static func beginsWithRequests(_ path: String) throws -> Bool {
        guard let file = ExportFile.onDisk(path) else { return false }
        var records = try RecordReader(file)
        // A damaged transcript cannot replace the parts anyway.
        while let record = try? records.next(), record["type"] != "assistant" {
            if record["type"] == ClaudeCodeSession.requestCopyType { return true }
        }
        return false
    }

    /// Returns the parts of one conversation that `mine` replaces.
    /// - Parameter isKnown: Whether the transcript has copies of requests, even if no part shows one.
    static func replaceable(among parts: [MinedNamespace.Stored], isKnown: Bool) -> [MinedNamespace.Stored] {
        let candidates = parts.filter { $0.mayHaveRequests && !$0.isEdited }
        return isKnown || candidates.contains(where: \.showsRequests) ? candidates : []
    }
}
