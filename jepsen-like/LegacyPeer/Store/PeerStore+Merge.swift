import JSON

/// What becomes of two memories with one title: the merge of v0.6.3, with its faults.
///
/// Do not improve these rules: tests need the faults.
extension PeerStore {
    /// A row of a peer. What is merged depends on the title and namespace, never on the id.
    mutating func merge(_ incoming: PeerMemory) throws(StoreError) {
        guard let stored = memory(title: incoming.title, namespace: incoming.namespace) else {
            // The same id under another title is refused here, so a renamed memory never arrives.
            try insert(incoming)
            return
        }
        // The id that breaks a tie is that of the stored row, not of whoever wrote its content last, so three rows of
        // one time end differently on different nodes.
        let isNewer =
            incoming.updatedAt.isBytewise(above: stored.updatedAt)
            || incoming.updatedAt == stored.updatedAt && incoming.id.isBytewise(above: stored.id)
        var merged = combined(stored, incoming, takesText: isNewer)
        merged.accessCount = max(stored.accessCount, incoming.accessCount)
        merged.updatedAt = isNewer ? incoming.updatedAt : stored.updatedAt
        put(merged)
    }

    /// A row written here: its text wins whatever its time.
    /// - Returns: the row that now stands, perhaps under the id of an older one.
    @discardableResult
    mutating func store(_ incoming: PeerMemory) throws(StoreError) -> PeerMemory {
        guard let stored = memory(title: incoming.title, namespace: incoming.namespace) else {
            try insert(incoming)
            return incoming
        }
        var merged = combined(stored, incoming, takesText: true)
        merged.updatedAt = incoming.updatedAt
        put(merged)
        return merged
    }

    /// What both ways have in common: priority and confidence only grow, the tier is never lowered, and the expiry is
    /// that of the row which arrived last, even if it is older.
    private func combined(_ stored: PeerMemory, _ incoming: PeerMemory, takesText: Bool) -> PeerMemory {
        var merged = stored
        if takesText {
            merged.content = incoming.content
            merged.tags = incoming.tags
            merged.source = incoming.source
            merged.metadata = PeerStore.keepingAuthor(of: stored.metadata, in: incoming.metadata)
        }
        merged.priority = max(stored.priority, incoming.priority)
        merged.confidence = max(stored.confidence, incoming.confidence)
        merged.tier = max(stored.tier, incoming.tier)
        merged.expiresAt = merged.tier == .long ? nil : incoming.expiresAt ?? stored.expiresAt
        return merged
    }

    static func keepingAuthor(of old: JSONValue, in new: JSONValue) -> JSONValue {
        guard let author = old["agent_id"], var object = new.objectValue else { return new }
        object["agent_id"] = author
        return .object(object)
    }
}
