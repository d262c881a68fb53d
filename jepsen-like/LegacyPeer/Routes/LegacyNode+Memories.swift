import JSON

/// Client routes that read and write single memories.
///
/// A local write is never rolled back when peers fail to acknowledge it.
extension LegacyNode {
    func memories(_ request: PeerRequest, _ id: String?, _ verb: String?) async throws(Refusal) -> PeerReply {
        switch (request.method, id, verb) {
        case ("POST", nil, nil): return try await create(request)
        case ("GET", nil, nil): return try list(request)
        case ("POST", "bulk"?, nil): return try await createMany(request)
        case (_, "bulk"?, _): return LegacyNode.unknownRoute(request)
        case ("GET", let id?, nil):
            return try store { (store) throws(Refusal) in
                let memory = try LegacyNode.resolve(id, in: store)
                return .json(
                    200, ["links": .array(store.links(of: memory.id).map(\.json)), "memory": memory.json])
            }
        case ("PUT", let id?, nil): return try await update(request, id)
        case ("DELETE", let id?, nil): return try await delete(request, id)
        case ("POST", let id?, "promote"?): return try await promote(request, id)
        default: return LegacyNode.unknownRoute(request)
        }
    }

    /// Looks up a memory by its full id or by a unique prefix of it.
    static func resolve(_ id: String, in store: PeerStore) throws(Refusal) -> PeerMemory {
        try Refusal.unlessValid { () throws(RuleError) in try Rules.id(id) }
        if let memory = store.memory(id) { return memory }
        let prefix = id.lowercased()
        let matches = store.memories.rows.filter { $0.id.lowercased().hasPrefix(prefix) }
        guard let match = matches.first else { throw .error(404, "not found") }
        guard matches.count == 1 else {
            let ids = matches.map(\.id).joined(separator: "\n")
            throw .error(400, "ambiguous ID prefix '\(id)': \(matches.count) matches\n\(ids)")
        }
        return match
    }

    private func create(_ request: PeerRequest) async throws(Refusal) -> PeerReply {
        let new = try request.decoded { (body) throws(ShapeError) in try NewMemory.read(body, "") }
        let now = store { $0.nanoseconds }
        try Refusal.unlessValid { () throws(RuleError) in try new.check(nanoseconds: now) }
        let author = try caller(request, claimed: new.agentID)
        var memory = new.memory(nanoseconds: now)
        var metadata = new.metadata.objectValue ?? JSONObject()
        metadata["agent_id"] = .string(author)
        if let scope = new.scope {
            guard Rules.scopes.contains(scope) else { throw .error(400, "invalid scope '\(scope)'") }
            metadata["scope"] = .string(scope)
        }
        memory.metadata = .object(metadata)
        if let queued = try await enforcePolicy(.store(memory), by: author) { return queued }

        let written = memory
        let stored = try Refusal.unlessStored { () throws(StoreError) in
            try store { (store) throws(StoreError) in try store.store(written) }
        }
        // Peers receive the row as the client sent it, under its final id, rather than the merged row.
        memory.id = stored.id
        let acknowledgements = try await replicate(.store(memory))
        var body = JSONObject([
            ("id", .string(memory.id)), ("agent_id", .string(author)), ("namespace", .string(memory.namespace)),
            ("tier", .string(memory.tier.rawValue)), ("title", .string(memory.title)),
        ])
        if let acknowledgements { body["quorum_acks"] = .integer(Int64(acknowledgements)) }
        return .json(201, .object(body))
    }

    private func update(_ request: PeerRequest, _ id: String) async throws(Refusal) -> PeerReply {
        let change = try request.decoded(MemoryChange.init)
        let memory = try store { (store) throws(Refusal) in
            let old = try LegacyNode.resolve(id, in: store)
            try Refusal.unlessValid { () throws(RuleError) in try change.check() }
            var memory = change.applied(to: old)
            // Use this node's clock, even if the row's current timestamp is later.
            memory.updatedAt = store.now
            if let owner = store.memory(title: memory.title, namespace: memory.namespace), owner.id != memory.id {
                let conflict = "already exists in namespace '\(memory.namespace)' (memory \(owner.id))"
                throw .error(409, "title '\(memory.title)' \(conflict)")
            }
            store.put(memory)
            return memory
        }
        try await replicate(.store(memory))
        return .json(200, memory.json)
    }

    private func delete(_ request: PeerRequest, _ id: String) async throws(Refusal) -> PeerReply {
        let memory = try store { (store) throws(Refusal) in try LegacyNode.resolve(id, in: store) }
        if let queued = try await enforcePolicy(.delete(memory), by: try caller(request)) { return queued }
        guard store({ $0.remove(memory.id) }) != nil else { throw .error(404, "not found") }
        // If the quorum is missed, the deletion cannot be retried, because the next attempt finds nothing to delete.
        try await replicate(.delete(memory.id))
        return .json(200, ["deleted": true])
    }

    private func promote(_ request: PeerRequest, _ id: String) async throws(Refusal) -> PeerReply {
        let found = try store { (store) throws(Refusal) in try LegacyNode.resolve(id, in: store) }
        if let queued = try await enforcePolicy(.promote(found), by: try caller(request)) { return queued }
        let memory = try Refusal.unlessStored { () throws(StoreError) in
            try store { (store) throws(StoreError) in try store.promote(found.id) }
        }
        try await replicate(.store(memory))
        return .json(200, ["id": .string(memory.id), "promoted": true, "tier": "long"])
    }

    private func list(_ request: PeerRequest) throws(Refusal) -> PeerReply {
        let query = try request.query(
            "namespace", "tier", "limit", "offset", "min_priority", "since", "until", "tags", "agent_id")
        let limit = min(try PeerRequest.unsigned(query["limit"], "limit") ?? 20, 1000)
        let offset = try PeerRequest.unsigned(query["offset"], "offset") ?? 0
        if let tier = query["tier"], PeerTier(rawValue: tier) == nil { throw .query("tier: unknown variant `\(tier)`") }
        let priorityMin = query["min_priority"].flatMap { Int($0) }
        if query["min_priority"] != nil && priorityMin == nil { throw .query("min_priority: invalid digit") }
        if let agent = query["agent_id"] {
            try Refusal.unlessValid("invalid agent_id filter: ") { () throws(RuleError) in try Rules.agentID(agent) }
        }
        let now = self.now
        let found = memories.filter { memory in
            (query["namespace"] ?? memory.namespace) == memory.namespace
                && (query["tier"] ?? memory.tier.rawValue) == memory.tier.rawValue
                && memory.priority >= priorityMin ?? .min
                && !(query["since"]?.isBytewise(greaterThan: memory.createdAt) ?? false)
                && !(query["until"].map { memory.createdAt.isBytewise(greaterThan: $0) } ?? false)
                && (query["tags"].map { memory.tags.contains($0) } ?? true)
                && (query["agent_id"] ?? memory.author) == memory.author
                && memory.expiresAt?.isBytewise(greaterThan: now) ?? true
        }.sorted { left, right in
            left.priority == right.priority
                ? left.updatedAt.isBytewise(greaterThan: right.updatedAt) : left.priority > right.priority
        }
        let page = found.dropFirst(offset).prefix(limit)
        return .json(200, ["count": .integer(Int64(page.count)), "memories": .array(page.map(\.json))])
    }
}

/// The fields of a `PUT` request. Absent fields keep their values.
private struct MemoryChange {
    var title: String?
    var content: String?
    var tier: PeerTier?
    var namespace: String?
    var tags: [String]?
    var priority: Int?
    var confidence: Double?
    var expiresAt: String?
    var metadata: JSONValue?

    init(_ value: JSONValue) throws(ShapeError) {
        let fields = try Fields(value, at: "")
        title = try fields.optional("title", Read.string)
        content = try fields.optional("content", Read.string)
        tier = try fields.optional("tier", Read.tier)
        namespace = try fields.optional("namespace", Read.string)
        tags = try fields.optional("tags", Read.strings)
        priority = try fields.optional("priority", Read.smallInteger)
        confidence = try fields.optional("confidence", Read.number)
        expiresAt = try fields.optional("expires_at", Read.string)
        metadata = try fields.optional("metadata", Read.any)
    }

    func check() throws(RuleError) {
        if let title { try Rules.title(title) }
        if let content { try Rules.content(content) }
        if let namespace { try Rules.namespace(namespace) }
        if let tags { try Rules.tags(tags) }
        if let priority { try Rules.priority(priority) }
        if let confidence { try Rules.confidence(confidence) }
        if let expiresAt { try Rules.time(expiresAt, "expires_at") }
        if let metadata { try Rules.metadata(metadata) }
    }

    /// Applies the update. It may lower priority and confidence, although peers ignore such decreases, but it never
    /// lowers the tier.
    func applied(to old: PeerMemory) -> PeerMemory {
        var memory = old
        memory.title = title ?? old.title
        memory.content = content ?? old.content
        memory.tier = max(old.tier, tier ?? old.tier)
        memory.namespace = namespace ?? old.namespace
        memory.tags = tags ?? old.tags
        memory.priority = priority ?? old.priority
        memory.confidence = confidence ?? old.confidence
        memory.expiresAt = expiresAt ?? old.expiresAt
        if let metadata { memory.metadata = PeerStore.keepingAuthor(of: old.metadata, in: metadata) }
        return memory
    }
}
