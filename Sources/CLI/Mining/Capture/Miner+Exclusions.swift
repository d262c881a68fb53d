import JSON
import StoreAccess
import TextFormats

/// Finds the pieces of a session that are not stored, because they were removed or may have been.
extension Miner {
    /// A removed memory whose messages are unknown is taken to have held all of its time that no other part holds.
    func removedKeys(of conversation: Conversation, in namespace: MinedNamespace) async throws -> Set<String> {
        let stored = namespace.memories(of: conversation)
        let known = { namespace.ledger?.removedKeys(of: conversation.id, exceptIn: stored.map(\.id)) ?? [] }
        for isOwn in [true, false] {
            guard let (id, until) = namespace.ledger?.undecidedRemovals(from: conversation, isOwn: isOwn) else {
                continue
            }
            let texts = try await texts(of: stored)
            var rest = conversation
            rest.removedKeys = isOwn ? [] : known()
            let keys = rest.keys(until: until, missingFrom: texts, isGuess: !isOwn)
            namespace.ledger?.exclude(keys, from: conversation.id, isOwn: isOwn, as: id)
            guard !isOwn, !keys.isEmpty else { continue }
            fail(
                "messages of conversation \(conversation.id) up to \(Timestamp.text(until)) are left out, because a "
                    + "removed memory may have held them; to keep them, run `mneme mine` on its transcript "
                    + "without --namespace")
        }
        return known()
    }

    /// An erased part without keys, or an erased namespace, is taken to have held all of its time that no other part
    /// holds. A message without a date may have any age.
    func erasedKeys(of conversation: Conversation, in namespace: MinedNamespace) async throws -> Set<String> {
        let keys = namespace.erased.keys.intersection(conversation.pieces.flatMap(\.keys))
        let times = [namespace.erased.time(of: conversation), namespace.erasedAt]
        guard conversation.note == nil, let until = times.compactMap(\.self).max() else { return keys }
        guard conversation.mayHaveMessage(until: until) else { return keys }
        // The parts may be from a run that kept credentials.
        let stored = try await texts(of: namespace.memories(of: conversation)).mapValues { text in
            var text = text
            _ = filter?.redact(&text)
            return text
        }
        let missing = conversation.keys(until: until, missingFrom: stored, isGuess: false)
        if !missing.isEmpty { summary.erasedNamespaces[namespace.name] = namespace.erasedAt }
        return keys.union(missing)
    }

    /// Whether this is a note that may have been erased, and whose file has not changed since.
    func isErasedNote(_ conversation: Conversation, in namespace: MinedNamespace) -> Bool {
        guard let note = conversation.note, let status = Files.status(note.location) else { return false }
        let changed = Instant(seconds: Int64(status.st_mtim.tv_sec), nanoseconds: Int64(status.st_mtim.tv_nsec))
        if let mined = namespace.erased.time(of: conversation), changed <= mined { return true }
        guard let erased = namespace.erasedAt, namespace.memories(of: conversation).isEmpty else { return false }
        if changed <= erased {
            summary.erasedNamespaces[namespace.name] = erased
            return true
        }
        // Only a hash could tell a copy from a new note, and it would confirm guesses at the erased text.
        summary.notesAfterErasure.append(note.path)
        return false
    }

    /// Returns the keys of the pieces that the namespace lacks, although this machine may have captured them before.
    func withheldKeys(of conversation: Conversation, in namespace: MinedNamespace) async throws -> [String] {
        guard let log = deliveries else { return [] }
        let settled = conversation.removedKeys.union(namespace.ledger?.heldKeys ?? [])
        let sent = log.sentPieces(mayRetry: namespace.ledger != nil)
            .filter { settled.isDisjoint(with: $0.keys) }
        guard !sent.isEmpty || log.unknownUntil != nil else { return [] }
        // Parts from a peer or an earlier release are not in the ledger.
        let texts = try await texts(of: namespace.memories(of: conversation))
        let lines = Set(texts.values.flatMap { $0.split(whereSeparator: \.isNewline) })
        var absent = Set(sent.filter { !lines.isSuperset(of: $0.text.split(whereSeparator: \.isNewline)) }.map(\.key))
        if let until = log.unknownUntil {
            absent.formUnion(conversation.keys(until: until, missingFrom: texts, isGuess: true))
        }
        let keys = conversation.pieces.filter { absent.contains($0.key) && settled.isDisjoint(with: $0.keys) }.map(
            \.key)
        if try deliveries?.noteWithheld(keys) == true {
            fail(
                "earlier messages of conversation \(conversation.id) are left out of \(namespace.name), because they "
                    + "may have been captured before and then erased; to keep them, run `mneme mine` on "
                    + "its transcript")
        }
        return keys
    }

    /// Returns the stored text of each part, by its number.
    func texts(of stored: [MinedNamespace.Stored]) async throws -> [Int: String] {
        var texts: [Int: String] = [:]
        for memory in stored {
            let found = try await connected().store.find(memory.id)
            texts[memory.part, default: ""] += found?["memory"]?.string("content") ?? ""
        }
        return texts
    }
}
