import JSON

/// **A store with `WriteIntent.Flags.setsFields` sets the fields that it names, and leaves the others.**
///
/// The others are copied during apply, so that neither a concurrent write nor one during a wait for approval is lost.
extension ApplyContext {
    /// Returns a store with the fields that it keeps of the memory that has its title.
    func completed(_ sent: StoreCommand) throws(StoreError) -> StoreCommand {
        guard let intent = entry.options.intent, intends(.setsFields), !MessageRow.isInbox(sent.namespace),
            let held = try titleHolder(sent.namespace, sent.title, at: sent.at)
        else { return sent }
        var store = sent
        if intends(.keepsTags) { store.tags = held.tags }
        if intends(.keepsPriority) { store.priority = held.priority }
        if intends(.keepsConfidence) { store.confidence = held.confidence }
        if intends(.keepsSource) { store.source = held.source }
        if intends(.keepsMetadata) { store.metadata = held.metadata(keptBy: sent) }
        guard intends(.keepsTier) else { return store }
        store.tier = held.tier
        // As with any store, a default TTL starts again.
        if held.tier != .long, !entry.options.hasExplicitExpiry(of: sent.id), let now = Timestamp.parse(sent.at) {
            let seconds = held.tier == .short ? intent.shortSeconds : intent.midSeconds
            store.expiresAt = seconds.map { Timestamp.text(nanoseconds: Timestamp.adding(seconds: $0, to: now)) }
        }
        return store
    }

    /// Whether a store moves a memory to a lower tier. A standard stays permanent.
    func lowersTier(_ store: StoreCommand, of old: Memory) throws(StoreError) -> Bool {
        guard intends(.setsFields), Tier.raised(from: old.tier, to: store.tier) != store.tier else { return false }
        return try !isProtectedStandard(old)
    }
}

extension Memory {
    /// Returns the metadata after a store that names none. That store has only its writer, scope and signature.
    fileprivate func metadata(keptBy store: StoreCommand) -> String {
        var fields = metadataObject
        fields[MetadataKey.writer] = nil
        fields[MetadataKey.signature] = nil
        // The store has given the title.
        if !content.hasSameBytes(as: store.content) { fields[MetadataKey.derivedTitle] = nil }
        for member in MetadataFields.object(store.metadata)?.members ?? [] { fields[member.key] = member.value }
        return fields.text
    }
}
