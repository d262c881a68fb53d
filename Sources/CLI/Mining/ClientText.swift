import Foundation
import Import
import JSON
import StoreAccess

/// Finds the conversations in which releases up to 0.3.0 stored a client's own text as a message: Claude Code's copies
/// of its requests, which include what hooks added, Codex's summaries, and the sessions of its automatic reviewer.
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
        /// The memories that someone has edited or archived, and that `mine` therefore leaves alone.
        package var edited: [String] = []
    }

    package static let sources = [MineFormat.claudeCode.source, MineFormat.codex.source]
    package static let defaultNamespaces = [MineFormat.claudeCode.defaultNamespace, MineFormat.codex.defaultNamespace]
    /// The metadata field of a session's parts that those releases did not write.
    static let versionField = "mined_version"
    static let archiveReason = "replaced by a copy without the client's own text"
    private static let deletedReason = "deleted"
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

    static func mayHaveClientText(_ memory: JSONValue) -> Bool {
        sources.contains(memory.string("source")) && memory["metadata"]?[versionField] == nil
    }

    static func showsRequests(_ memory: JSONValue) -> Bool {
        guard mayHaveClientText(memory), memory.string("source") == MineFormat.claudeCode.source else { return false }
        return memory.string("content").withCString { text in requestPhrases.contains { strstr(text, $0) != nil } }
    }

    /// The namespaces of the memories so far.
    package var namespaces: Set<String> { Set(parts.keys) }

    /// Adds the last version of a memory that only the history still has.
    package mutating func add(deleted memory: JSONValue) {
        add(memory.adding("archive_reason", .string(Self.deletedReason)))
    }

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
        var rollouts = Rollouts()
        return try parts[namespace, default: [:]].sorted { $0.key < $1.key }.compactMap {
            conversation, parts -> Copies? in
            var copies = Copies(conversation: conversation)
            let parts = parts.sorted { $0.stored.id < $1.stored.id }
            if parts.contains(where: { $0.isReviewers && $0.stored.part == 1 }) {
                copies.erasable = parts.map(\.stored.id)
                return copies
            }
            guard parts.contains(where: \.stored.mayHaveClientText) else { return nil }
            let file = transcript(conversation).flatMap(ExportFile.onDisk)
            let isKnown = try file.map { try Self.hasClientText($0, &rollouts) } ?? false
            let isShown = parts.contains { $0.stored.showsRequests || $0.archiveReason == Self.archiveReason }
            guard isKnown || isShown else { return nil }
            let live = parts.filter { $0.archiveReason == nil }.map(\.stored)
            copies.replaceable = Self.replaceable(among: live, isKnown: isKnown).map(\.id)
            copies.edited = live.filter { $0.isEdited && $0.mayHaveClientText }.map(\.id)
            for part in parts where part.stored.mayHaveClientText {
                switch part.archiveReason {
                case nil: break
                case Self.archiveReason, Miner.outdatedReason, Self.deletedReason:
                    copies.erasable.append(part.stored.id)
                default: copies.edited.append(part.stored.id)
                }
            }
            return copies
        }
    }

    /// Asks the transcript, because neither a summary nor the end of a request has any of the phrases. Claude Code's is
    /// read only up to its first answer.
    private static func hasClientText(_ file: ExportFile, _ rollouts: inout Rollouts) throws -> Bool {
        var records = try RecordReader(file)
        var codex: Transcript?
        // A damaged transcript cannot replace the parts anyway.
        while let record = try? records.next(), record["type"] != "assistant" {
            if record["type"] == ClaudeCodeSession.requestCopyType { return true }
            if codex == nil, record["type"] == "session_meta" { (codex, _) = rollouts.history(before: file, record) }
            codex?.add(record)
        }
        return codex?.conversation?.hasClientText ?? false
    }

    /// Returns the parts of one conversation that `mine` replaces.
    /// - Parameter isKnown: Whether the transcript has such text, even if no part shows it.
    static func replaceable(among parts: [MinedNamespace.Stored], isKnown: Bool) -> [MinedNamespace.Stored] {
        let candidates = parts.filter { $0.mayHaveClientText && !$0.isEdited }
        return isKnown || candidates.contains(where: \.showsRequests) ? candidates : []
    }
}
