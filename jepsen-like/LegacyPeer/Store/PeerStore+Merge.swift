import JSON

/// How v0.6.3 merges two memories with the same title, including its bugs.
///
/// Do not improve these rules, because tests depend on the bugs.
extension PeerStore {
    /// Merges a row from a peer. Rows are matched by title and namespace, never by id.
    mutating func merge(_ incoming: PeerMemory) throws(StoreError) {
        guard let stored = memory(title: incoming.title, namespace: incoming.namespace) else {
            // The insert fails for an existing id with a different title, so a rename never replicates.
            try insert(incoming)
            return
        }
        // A tie is broken by the id of the stored row, not that of the row whose content won last. Three rows with the
        // same timestamp can therefore merge differently on different nodes.
        let isNewer =
            incoming.updatedAt.isBytewise(greaterThan: stored.updatedAt)
            || incoming.updatedAt == stored.updatedAt && incoming.id.isBytewise(greaterThan: stored.id)
        var merged = combined(stored, incoming, takesText: isNewer)
        merged.accessCount = max(stored.accessCount, incoming.accessCount)
        merged.updatedAt = isNewer ? incoming.updatedAt : stored.updatedAt
        put(merged)
    }

    /// Stores a local write. Its text always wins, regardless of timestamps.
    /// - Returns: the resulting row, which keeps the id of an existing row with the same title.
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

    /// The merge rules shared by local and replicated writes. Priority, confidence and tier never decrease, and the
    /// expiry comes from the row that arrived last, even if that row is older.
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
