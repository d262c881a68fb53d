import JSON
import StoreAccess
import TextFormats

/// Replaces the parts that hold `ClientText`.
extension Miner {
    /// Stores exactly the messages that such parts hold. The others may have been erased, or be meant for another store.
    func clean(_ original: Conversation, in namespace: MinedNamespace) async throws {
        guard ClientText.sources.contains(original.format.source), !original.messages.isEmpty else {
            return summary.skip(original, .repeated)
        }
        var redacted = original
        if let filter { _ = redacted.redact(with: filter) }
        for form in [original, redacted] { namespace.adoptFormerIDs(of: form) }
        if let session = original.parentSession { cleanedSessions.insert(session) }
        if original.format == .codex, original.hasClientText { cleanedSessions.insert(original.id) }
        let stored = namespace.memories(of: original)
        let replaced = ClientText.replaceable(among: stored, isKnown: original.hasClientText)
        guard !replaced.isEmpty else { return summary.skip(original, .repeated) }
        let unedited = stored.filter { !$0.isEdited }
        let texts = try await texts(of: unedited).values
        var conversation = texts.contains { $0.contains("[credential]") } ? redacted : original
        if namespace.ledger != nil { conversation.addOutlines() }
        let lines = Set(texts.flatMap { $0.split(whereSeparator: \.isNewline) })
        // The keys that release 0.3.0 gave to the messages of different Codex files can be equal.
        let held = original.format == .codex ? [] : namespace.ledger?.keys(in: unedited.map(\.id)) ?? []
        conversation.removedKeys = namespace.editedKeys(of: conversation)
            .union(namespace.ledger?.removedKeys(of: conversation.id, exceptIn: stored.map(\.id)) ?? [])
        for piece in conversation.pieces where !held.contains(piece.key) {
            if held.isEmpty, lines.isSuperset(of: piece.text.split(whereSeparator: \.isNewline)) { continue }
            conversation.removedKeys.insert(piece.key)
        }
        let parts = conversation.parts
        guard try await !lacksStoredMessages(conversation, parts, stored, isReplacing: true) else {
            summary.skip(conversation, .failed)
            return fail("conversation \(conversation.id) is not cleaned, because its transcript lacks stored messages")
        }
        summary.omit(.removed, conversation.messages.count - parts.map(\.messages).reduce(0, +))
        let current = try await write(
            parts, of: conversation, id: conversation.id, over: stored, replacing: replaced, in: namespace)
        namespace.put(current, conversation.id, from: conversation.format.source)
    }

    /// Fails if the run of a subagent, or the turns after an edited prompt, were not matched, so that a following
    /// `mneme erase` does not run.
    func reportUncleaned(in namespace: MinedNamespace) {
        for session in cleanedSessions.sorted() {
            for format in [MineFormat.claudeCode, .codex] {
                for parts in namespace.conversations(after: session + "#", from: format.source).values {
                    guard let part = ClientText.replaceable(among: parts, isKnown: format == .codex).first else {
                        continue
                    }
                    fail("memory \(part.id) is not cleaned, because no transcript matches it")
                }
            }
        }
    }

    /// Writes a conversation without reusing some of its memories, and then archives those. A failure at any point
    /// leaves every message in a live memory, and none counts as removed.
    func write(
        _ parts: [Conversation.Part], of conversation: Conversation, id: String, over stored: [MinedNamespace.Stored],
        replacing replaced: [MinedNamespace.Stored], in namespace: MinedNamespace
    ) async throws -> [MinedNamespace.Stored] {
        guard !replaced.isEmpty else {
            return try await write(parts, of: conversation, id: id, over: stored, in: namespace)
        }
        var renamed: [JSONValue] = []
        for part in replaced {
            renamed.append(try await connected().store.update(part.id, ["title": .string("Replaced " + part.id)]))
            namespace.release(part.title)
        }
        inheritedFields = Self.fields(inheritedFrom: renamed, keepsLifetime: options.onlyCleans)
        defer { inheritedFields = JSONObject() }
        let refusedCount = refusedIDs.count
        let kept = stored.filter { part in !replaced.contains { $0.id == part.id } }
        let current = try await write(parts, of: conversation, id: id, over: kept, in: namespace)
        try await flush()
        guard refusedIDs.count == refusedCount else { return current }
        for part in replaced { namespace.ledger?.set([], of: part.id, in: id) }
        try await flush()
        for part in replaced { summary.archived += try await archive(part, because: ClientText.archiveReason) }
        summary.replaced += replaced.count
        return current
    }

    private static func fields(inheritedFrom memories: [JSONValue], keepsLifetime: Bool) -> JSONObject {
        var fields = JSONObject()
        fields["tags"] = .strings(Set(memories.flatMap { $0.rows("tags").compactMap(\.stringValue) }).sorted())
        fields["priority"] = memories.map { $0.integer("priority") }.max().map(JSONValue.count)
        guard keepsLifetime, memories.allSatisfy({ !$0.string("expires_at").isEmpty }) else { return fields }
        let last = memories.max { $0.string("expires_at") < $1.string("expires_at") }
        fields["tier"] = last?["tier"]
        fields["expires_at"] = last?["expires_at"]
        return fields
    }
}
