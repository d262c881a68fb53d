import JSON

/// Links, archive, restore and consolidation.
///
/// As in v0.6.3, the removal of a link is not pushed to peers.
extension LegacyNode {
    // MARK: links

    private struct LinkBody {
        var source: String
        var target: String
        var relation: String

        init(_ value: JSONValue) throws(ShapeError) {
            let fields = try Fields(value, at: "")
            source = try fields.required("source_id", Read.string)
            target = try fields.required("target_id", Read.string)
            relation = try fields.defaulted("relation", "related_to", Read.string)
        }

        func check() throws(RuleError) { try Rules.link(source: source, target: target, relation: relation) }
    }

    func createLink(_ request: PeerRequest) async throws(Refusal) -> PeerReply {
        let body = try request.decoded(LinkBody.init)
        try Refusal.unlessValid { () throws(RuleError) in try body.check() }
        let link = try Refusal.unlessStored { () throws(StoreError) in
            try store { (store) throws(StoreError) in try store.link(body.source, body.target, body.relation) }
        }
        try await replicate(.link(link))
        return .json(201, ["linked": true])
    }

    func deleteLink(_ request: PeerRequest) throws(Refusal) -> PeerReply {
        let body = try request.decoded(LinkBody.init)
        try Refusal.unlessValid { () throws(RuleError) in try body.check() }
        return .json(200, ["deleted": .bool(store { $0.unlink(body.source, body.target) })])
    }

    func links(of id: String) throws(Refusal) -> PeerReply {
        try Refusal.unlessValid { () throws(RuleError) in try Rules.id(id) }
        return .json(200, ["links": .array(store { $0.links(of: id) }.map(\.json))])
    }

    // MARK: archive

    func archive(_ request: PeerRequest, _ id: String?, _ verb: String?) async throws(Refusal) -> PeerReply {
        switch (request.method, id, verb) {
        case ("GET", nil, nil): return try listArchive(request)
        case ("POST", nil, nil): return try await archiveMany(request)
        case ("POST", let id?, "restore"?):
            try Refusal.unlessValid { () throws(RuleError) in try Rules.id(id) }
            let restored = try Refusal.unlessStored { () throws(StoreError) in
                try store { (store) throws(StoreError) in try store.restore(id) }
            }
            guard restored else { throw .error(404, "not found in archive") }
            try await replicate(.restore(id))
            return .json(200, ["id": .string(id), "restored": true])
        default: return LegacyNode.unknownRoute(request)
        }
    }

    private func listArchive(_ request: PeerRequest) throws(Refusal) -> PeerReply {
        let query = try request.query("namespace", "limit", "offset")
        let limit = try PeerRequest.unsigned(query["limit"], "limit") ?? 50
        guard limit >= 1 else { throw .error(400, "limit must be >= 1") }
        let offset = try PeerRequest.unsigned(query["offset"], "offset") ?? 0
        let page = archive.filter { (query["namespace"] ?? $0.memory.namespace) == $0.memory.namespace }
            .sorted { $0.archivedAt.isBytewise(greaterThan: $1.archivedAt) }
            .dropFirst(offset).prefix(min(limit, 1000))
        return .json(200, ["archived": .array(page.map(\.json)), "count": .integer(Int64(page.count))])
    }

    private func archiveMany(_ request: PeerRequest) async throws(Refusal) -> PeerReply {
        let (ids, reason) = try request.decoded { (body) throws(ShapeError) in
            let fields = try Fields(body, at: "")
            return (
                try fields.required("ids", Read.strings), try fields.optional("reason", Read.string) ?? "archive"
            )
        }
        guard ids.count <= 1000 else { throw .error(400, "archive limited to 1000 ids per request") }
        for id in ids { try Refusal.unlessValid("invalid id \(id): ") { () throws(RuleError) in try Rules.id(id) } }
        var archived: [JSONValue] = []
        var missing: [JSONValue] = []
        for id in ids {
            guard store({ $0.archive(id, reason: reason) }) else {
                missing.append(.string(id))
                continue
            }
            archived.append(.string(id))
            // A missed quorum ends the request. The ids so far stay archived, and the remaining ones are untouched.
            try await replicate(.archive(id))
        }
        return .json(
            200,
            [
                "archived": .array(archived), "count": .integer(Int64(archived.count)), "missing": .array(missing),
                "reason": .string(reason),
            ])
    }

    // MARK: consolidation

    func consolidate(_ request: PeerRequest) async throws(Refusal) -> PeerReply {
        let body = try request.decoded(Consolidation.init)
        try Refusal.unlessValid { () throws(RuleError) in try body.check() }
        let author = try caller(request, claimed: body.agentID)
        let memory = try Refusal.unlessStored { () throws(StoreError) in
            try store { (store) throws(StoreError) in try body.perform(in: &store, author: author) }
        }
        try await replicate(.consolidate(memory, sources: body.ids))
        return .json(201, ["consolidated": .integer(Int64(body.ids.count)), "id": .string(memory.id)])
    }
}

/// A request to replace several memories with one.
private struct Consolidation {
    var ids: [String]
    var title: String
    var summary: String
    var namespace: String
    var tier: PeerTier
    var agentID: String?

    init(_ value: JSONValue) throws(ShapeError) {
        let fields = try Fields(value, at: "")
        ids = try fields.required("ids", Read.strings)
        title = try fields.required("title", Read.string)
        summary = try fields.required("summary", Read.string)
        namespace = try fields.defaulted("namespace", "global", Read.string)
        tier = try fields.optional("tier", Read.tier) ?? .long
        agentID = try fields.optional("agent_id", Read.string)
    }

    func check() throws(RuleError) {
        guard ids.count >= 2 else { throw RuleError("need at least 2 memory IDs") }
        guard ids.count <= 100 else { throw RuleError("cannot consolidate more than 100 memories") }
        var seen: Set<String> = []
        for id in ids {
            try Rules.id(id)
            guard seen.insert(id).inserted else { throw RuleError("duplicate memory ID: \(id)") }
        }
        try Rules.title(title)
        try Rules.content(summary)
        try Rules.namespace(namespace)
    }

    /// Performs the consolidation atomically. If the title is taken, even by one of the sources, nothing changes.
    func perform(in store: inout PeerStore, author: String) throws(StoreError) -> PeerMemory {
        var sources: [PeerMemory] = []
        for id in ids {
            guard let source = store.memory(id) else { throw StoreError("memory not found: \(id)") }
            sources.append(source)
        }
        var memory = PeerMemory(
            id: Identifier.random(), title: title, content: summary, at: store.now, namespace: namespace, tier: tier)
        memory.priority = max(5, sources.map(\.priority).max() ?? 5)
        memory.tags = Set(sources.flatMap(\.tags)).sorted { $1.isBytewise(greaterThan: $0) }
        memory.source = "consolidation"
        memory.accessCount = sources.reduce(0) { $0 + $1.accessCount }
        var metadata = JSONObject()
        for member in sources.flatMap({ $0.metadata.objectValue?.members ?? [] }) {
            metadata[member.key] = member.value
        }
        metadata["agent_id"] = .string(author)
        metadata["derived_from"] = .array(ids.map { .string($0) })
        var authors: [String] = []
        for author in sources.compactMap(\.author) where !authors.contains(author) { authors.append(author) }
        if !authors.isEmpty { metadata["consolidated_from_agents"] = .array(authors.map { .string($0) }) }
        memory.metadata = .object(metadata)
        do throws(RuleError) { try Rules.metadata(memory.metadata) } catch { throw StoreError(error.reason) }
        try store.insert(memory)
        for id in ids { store.remove(id) }
        return memory
    }
}
