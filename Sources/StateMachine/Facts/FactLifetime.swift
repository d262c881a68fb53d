// Decides how long a fact lives when its text is repeated or replaced.

import JSON

extension Memory {
    /// Whether nobody else has written or confirmed the text. All anonymous callers count as one writer.
    func hasSoleWriter(_ agent: String) -> Bool {
        let fields = metadataObject
        guard fields[MetadataKey.shared] == nil else { return false }
        return [author ?? "", fields[MetadataKey.writer]?.stringValue].compactMap { $0 }.allSatisfy { writer in
            Authorship.isNamed(agent) ? Authorship.isSameAgent(writer, agent) : !Authorship.isNamed(writer)
        }
    }
}

extension ApplyContext {
    /// Returns the expiry of a memory whose text is remembered again. Anyone can extend it. Only its sole writer can
    /// shorten it, and only with an explicit expiry, which the proposer gives to a text that it has not respelled.
    func expiry(of known: Memory, repeatedBy store: StoreCommand) -> String? {
        guard meta.has(.onlyWriterShortensLifetime), let sent = store.expiresAt, known.expiresAfter(sent) else {
            return store.expiresAt
        }
        return entry.options.hasExplicitExpiry(of: store.id) && known.hasSoleWriter(callerName) ? sent : known.expiresAt
    }

    /// Notes that the caller relies on a text that someone else has remembered, or keeps that note across an update.
    func noteSharing(of memory: inout Memory, over old: Memory, isConfirmed: Bool) {
        guard meta.has(.onlyWriterShortensLifetime), !isReverting else { return }
        let before = old.metadataObject
        let isRemembered = before[MetadataKey.derivedTitle] != nil || old.title.hasSameBytes(as: old.content)
        guard before[MetadataKey.shared] != nil || (isConfirmed && isRemembered && !old.hasSoleWriter(callerName))
        else {
            return
        }
        var fields = memory.metadataObject
        fields[MetadataKey.shared] = true
        memory.metadata = fields.text
    }

    /// Extends the default expiry of a new text to that of the text that it replaces, which would otherwise become
    /// current again. As with a recall, the caller must be allowed to promote it.
    func outlast(_ replaced: Memory, _ memory: inout Memory) throws(StoreError) {
        guard let end = memory.expiresAt, replaced.expiresAfter(end),
            try !hasExplicitExpiry(id: memory.id, expiry: end),
            try evaluate(effect: .promote, on: memory, by: callerName) == .allow
        else { return }
        memory.expiresAt = replaced.expiresAt
        if memory.expiresAt == nil { memory.tier = .long }
    }
}
