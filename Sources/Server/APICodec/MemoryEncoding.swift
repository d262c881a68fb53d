import JSON
import Operations

/// The JSON encoding of a memory.
///
/// Keys are written in bytewise order. No JSON tree is built, because every read uses this code.
extension JSONWriter {
    /// Writes a memory as a JSON object.
    public mutating func memory(_ memory: Memory) { self.memory(memory) { _ in } }

    /// Writes a hit of a recall. `explain` and `snippet` are added as fields unless they are nil.
    public mutating func hit(
        _ hit: RecallHit, explain: JSONValue? = nil, snippet: String? = nil, withVersion: Bool = false
    ) {
        memory(hit.memory, hit: hit, explain: explain, snippet: snippet, withVersion: withVersion) { _ in }
    }

    /// Writes a memory with additional fields.
    /// - Parameter more: Writes the fields whose keys sort between `last_accessed_at` and `metadata`.
    public mutating func memory(
        _ memory: Memory, hit: RecallHit? = nil, explain: JSONValue? = nil, snippet: String? = nil,
        withVersion: Bool = false, more: (inout JSONWriter) -> Void
    ) {
        beginObject()
        key("access_count")
        integer(memory.accessCount)
        if let signer = memory.attestedBy {
            key("attested")
            string(signer)
        }
        key("confidence")
        double(memory.confidence)
        content(memory.content, isTruncated: hit?.isContentTruncated == true)
        key("created_at")
        string(memory.createdAt)
        optional("expires_at", memory.expiresAt)
        if let explain {
            key("explain")
            value(explain)
        }
        optional("followed_by", hit?.followedBy)
        key("id")
        string(memory.id)
        optional("last_accessed_at", memory.lastAccessedAt)
        more(&self)
        key("metadata")
        // Metadata is stored as canonical JSON, so it is copied verbatim.
        raw(memory.metadata)
        key("namespace")
        string(memory.namespace)
        key("priority")
        integer(memory.priority)
        if let relevance = hit?.parts.relevance {
            key("relevance")
            double(relevance)
        }
        if let score = hit?.score {
            key("score")
            double(score)
        }
        if let snippet {
            key("snippet")
            string(snippet)
        }
        key("source")
        string(memory.source)
        if let hit { supersession(of: hit) }
        key("tags")
        beginArray()
        for tag in memory.tags { string(tag) }
        endArray()
        key("tier")
        string(memory.tier.name)
        key("title")
        string(memory.title)
        key("updated_at")
        string(memory.updatedAt)
        if withVersion {
            key("version")
            integer(Int(clamping: memory.version))
        }
        endObject()
    }

    private mutating func content(_ text: String, isTruncated: Bool) {
        key("content")
        string(text)
        guard isTruncated else { return }
        key("content_truncated")
        bool(true)
    }

    private mutating func supersession(of hit: RecallHit) {
        optional("superseded_by", hit.supersededBy)
        optional("supersedes", hit.supersedes)
    }

    private mutating func optional(_ name: StaticString, _ text: String?) {
        guard let text else { return }
        key(name)
        string(text)
    }
}

extension Memory {
    public var json: [UInt8] {
        var writer = JSONWriter(capacity: content.utf8.count + metadata.utf8.count + 512)
        writer.memory(self)
        return writer.bytes
    }
}

extension Memory {
    /// A copy whose source and line endings v0.6.3 accepts. A v0.6.3 peer would otherwise skip the row.
    public var forPeers: Memory {
        var memory = self
        memory.title = WrittenText.withPlainLineEnds(title)
        memory.content = WrittenText.withPlainLineEnds(content)
        guard !Validation.sources.contains(source) else { return memory }
        var metadata = metadataObject
        metadata[MetadataKey.originalSource] = .string(source)
        memory.metadata = metadata.text
        memory.source = "import"
        return memory
    }
}

extension JSONWriter {
    /// Writes an action that requires approval as a JSON object.
    /// - Parameter withReplaced: Whether an undecided action has the member `replaces`.
    public mutating func pendingAction(_ action: PendingAction, withReplaced: Bool = false) {
        beginObject()
        key("action_type")
        string(action.action)
        key("approvals")
        raw(action.approvals)
        if let decidedAt = action.decidedAt {
            key("decided_at")
            string(decidedAt)
        }
        if let decidedBy = action.decidedBy {
            key("decided_by")
            string(decidedBy)
        }
        key("id")
        string(action.id)
        key("memory_id")
        string(action.memoryID)
        key("namespace")
        string(action.namespace)
        key("payload")
        // The payload is stored as canonical JSON, so it is copied verbatim.
        raw(action.payload)
        if withReplaced, action.isUndecided {
            key("replaces")
            if let replaced = action.replaced { memory(replaced) } else { value(.null) }
        }
        key("requested_at")
        string(action.requestedAt)
        key("requested_by")
        string(action.requestedBy)
        key("status")
        string(action.status)
        endObject()
    }
}
