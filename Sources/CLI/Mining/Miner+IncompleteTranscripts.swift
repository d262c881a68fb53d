import Import
import JSON
import StoreAccess
import TextFormats

/// Keeps the stored messages that a session's transcript has lost.
extension Miner {
    /// The characters by which a stored message is recognized.
    private static let openingLength = 60

    /// Returns whether a transcript that may be incomplete neither has nor takes back some stored message.
    func lacksStoredMessages(
        _ conversation: Conversation, _ parts: [Conversation.Part], _ stored: [MinedNamespace.Stored], isReplacing: Bool
    ) async throws -> Bool {
        let stored = stored.filter { !$0.isEdited }
        guard conversation.format.isSession, !stored.isEmpty, !options.isDryRun else { return false }
        let new = parts.map(\.text).joined()
        let isShorter = new.utf8.count < stored.map(\.bytes).reduce(0, +)
        let isInDoubt = conversation.mayLackRecords || isReplacing
        guard isInDoubt || (isShorter && options.isCapture) else { return false }
        let old = try await texts(of: stored).sorted { $0.key < $1.key }.map(\.value).joined()
        if new.utf8.starts(with: old.utf8) { return false }
        // A file that was cut at the end of a line shows no damage.
        guard isInDoubt || old.utf8.starts(with: new.utf8) else { return false }
        var unexplained = Dictionary(grouping: openings(in: old)) { $0 }.mapValues(\.count)
        let discarded = conversation.discarded.map { TerminalOutput.withoutControls($0.pieces.joined()) }
        var others: [Substring] = []
        for opening in ([new] + discarded).flatMap(openings) {
            if unexplained[opening] ?? 0 > 0 { unexplained[opening]? -= 1 } else { others.append(opening) }
        }
        // An earlier run may have redacted more.
        return unexplained.contains { opening, count in
            guard count > 0, let mark = opening.firstRange(of: "[cred") else { return count > 0 }
            return !others.contains { $0.hasPrefix(opening[..<mark.lowerBound]) }
        }
    }

    /// Returns the start of each message in the stored form of a session.
    private func openings(in text: String) -> [Substring] {
        var text = text
        _ = filter?.redact(&text)
        return text.split(whereSeparator: \.isNewline)
            .filter { $0.hasPrefix("[user]: ") || $0.hasPrefix("[assistant]: ") }.map { $0.prefix(Self.openingLength) }
    }

    /// Stores the new messages in further parts, and returns those.
    func append(
        _ conversation: Conversation, id: String, to stored: [MinedNamespace.Stored], in namespace: MinedNamespace
    ) async throws -> [MinedNamespace.Stored] {
        let lines = Set(try await texts(of: stored).values.flatMap { $0.split(whereSeparator: \.isNewline) })
        let held = namespace.ledger?.keys(in: stored.map(\.id)) ?? []
        var rest = conversation
        rest.removedKeys.formUnion(namespace.ledger?.keys(in: stored.filter(\.isEdited).map(\.id)) ?? [])
        for piece in conversation.pieces where held.isEmpty || !held.isDisjoint(with: piece.keys) {
            if lines.isSuperset(of: piece.text.split(whereSeparator: \.isNewline)) {
                rest.removedKeys.insert(piece.key)
            }
        }
        let new = rest.parts.filter { !$0.text.isEmpty }
        summary.messagesKept += conversation.parts.map(\.messages).reduce(0, +) - new.map(\.messages).reduce(0, +)
        summary.unchanged += stored.count
        let first = (stored.map(\.part).max() ?? 0) + 1
        return try await write(new, from: first, of: conversation, id: id, over: [], in: namespace)
    }
}
