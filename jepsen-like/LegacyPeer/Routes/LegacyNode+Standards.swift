import JSON

/// Client routes that set, read and clear the standard of a namespace.
///
/// These routes, under `/namespaces`, deliberately do not check the caller's permission.
extension LegacyNode {
    private struct StandardBody {
        var namespace: String?
        var memoryID: String?
        var parent: String?
        /// The policy exactly as received, because the response echoes it.
        var governance: JSONValue?

        init(_ value: JSONValue) throws(ShapeError) {
            let fields = try Fields(value, at: "")
            namespace = try fields.optional("namespace", Read.string)
            memoryID = try fields.optional("id", Read.string)
            parent = try fields.optional("parent", Read.string)
            governance = try fields.optional("governance", Read.any)
            // The same fields may be nested under `standard`, where they take precedence.
            guard let nested = try fields.optional("standard", Read.any) else { return }
            let inner = try StandardBody(nested)
            namespace = inner.namespace ?? namespace
            memoryID = inner.memoryID ?? memoryID
            parent = inner.parent ?? parent
            governance = inner.governance ?? governance
        }
    }

    func namespaces(_ request: PeerRequest, _ name: String?, _ verb: String?) async throws(Refusal) -> PeerReply {
        guard name == nil && verb == nil || verb == "standard" else { return LegacyNode.unknownRoute(request) }
        switch request.method {
        case "POST": return try await setStandard(request, name)
        case "GET":
            let query = try request.query("namespace", "inherit")
            guard name != nil || query["namespace"] != nil else { return listNamespaces() }
            let namespace = try namespace(name, request)
            return .json(200, query["inherit"] == "true" ? inheritedStandards(of: namespace) : standard(of: namespace))
        case "DELETE":
            let namespace = try namespace(name, request)
            let cleared = store { $0.clearStandard(namespace: namespace) }
            // The clear is pushed to peers even if this node had no standard.
            try await replicate(.clearStandards([namespace]))
            return .json(200, ["cleared": .bool(cleared), "namespace": .string(namespace)])
        default: return LegacyNode.unknownRoute(request)
        }
    }

    /// Returns the validated namespace from the path, or from the query if the path has none.
    private func namespace(_ name: String?, _ request: PeerRequest) throws(Refusal) -> String {
        let named = try request.query("namespace")["namespace"]
        guard let namespace = name ?? named else {
            throw .error(400, "namespace is required")
        }
        try Refusal.unlessValid { () throws(RuleError) in try Rules.namespace(namespace) }
        return namespace
    }

    private func setStandard(_ request: PeerRequest, _ name: String?) async throws(Refusal) -> PeerReply {
        let body = try request.decoded(StandardBody.init)
        guard let namespace = name ?? body.namespace else { throw .error(400, "namespace is required") }
        try Refusal.unlessValid { () throws(RuleError) in
            try Rules.namespace(namespace)
            if let parent = body.parent { try Rules.namespace(parent) }
            if let id = body.memoryID { try Rules.id(id) }
        }
        let (memory, standard) = try store { (store) throws(Refusal) in
            try LegacyNode.write(body, of: namespace, in: &store)
        }
        try await replicate(.store(memory))
        try await replicate(.standard(standard))
        var reply = JSONObject([
            ("namespace", .string(namespace)), ("set", true), ("standard_id", .string(standard.standardID)),
        ])
        if let parent = body.parent { reply["parent"] = .string(parent) }
        if let governance = body.governance { reply["governance"] = governance }
        return .json(201, .object(reply))
    }

    private static func write(
        _ body: StandardBody, of namespace: String, in store: inout PeerStore
    ) throws(Refusal) -> (PeerMemory, PeerStandard) {
        // The placeholder is created before the remaining checks, and is kept even if they fail.
        let id: String
        if let given = body.memoryID { id = given } else { id = try placeholder(of: namespace, in: &store).id }
        guard var memory = store.memory(id) else { throw .error(400, "memory not found: \(id)") }
        if let governance = body.governance {
            do throws(ShapeError) {
                var metadata = memory.metadata.objectValue ?? JSONObject()
                metadata["governance"] = try GovernancePolicy(governance).json
                memory.metadata = .object(metadata)
            } catch {
                throw .error(400, "invalid governance: \(error)")
            }
            memory.updatedAt = store.now
            store.put(memory)
        }
        do throws(StoreError) {
            return (memory, try store.setStandard(namespace: namespace, memoryID: id, parent: body.parent))
        } catch {
            throw .error(400, error.reason)
        }
    }

    private static func placeholder(of namespace: String, in store: inout PeerStore) throws(Refusal) -> PeerMemory {
        let tag = "_namespace_standard"
        let old = store.memories.rows.first { $0.namespace == namespace && $0.tags.contains(tag) }
        if let old { return old }
        var memory = PeerMemory(
            id: Identifier.random(), title: "_standard:\(namespace)", content: "namespace standard for \(namespace)",
            at: store.now, namespace: namespace, tier: .long)
        memory.tags = [tag]
        memory.metadata = ["agent_id": "system"]
        let new = memory
        return try Refusal.unlessStored { () throws(StoreError) in try store.store(new) }
    }

    private func listNamespaces() -> PeerReply {
        let counts = Dictionary(grouping: memories, by: \.namespace).mapValues(\.count)
        let rows = counts.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map { row -> JSONValue in
            ["count": .integer(Int64(row.value)), "namespace": .string(row.key)]
        }
        return .json(200, ["namespaces": .array(rows)])
    }

    /// The chain has `*`, up to eight explicit parents above the first segment, and then each prefix of the path.
    private func inheritedStandards(of namespace: String) -> JSONValue {
        let segments = namespace == "*" ? [] : namespace.split(separator: "/")
        var chain = segments.indices.map { segments[...$0].joined(separator: "/") }
        while chain.count < segments.count + 8, let top = chain.first,
            let parent = store({ $0.standards[RowKey(top)]?.parentNamespace }), parent != "*", !chain.contains(parent)
        {
            chain.insert(parent, at: 0)
        }
        chain.insert("*", at: 0)
        let standards = chain.map(standard).filter { $0["title"] != nil }
        return [
            "chain": .array(chain.map { .string($0) }), "count": .integer(Int64(standards.count)),
            "namespace": .string(namespace), "standards": .array(standards),
        ]
    }

    private func standard(of namespace: String) -> JSONValue {
        let (standard, memory, policy) = store { store in
            let standard = store.standards[RowKey(namespace)]
            return (standard, standard.flatMap { store.memory($0.standardID) }, store.policy(of: namespace)?.policy)
        }
        var body = JSONObject([
            ("namespace", .string(namespace)), ("standard_id", standard.map { .string($0.standardID) } ?? .null),
        ])
        if let memory {
            body["content"] = .string(memory.content)
            body["title"] = .string(memory.title)
            body["priority"] = .integer(Int64(memory.priority))
            body["governance"] = (policy ?? .reportedDefault).json
        }
        return .object(body)
    }
}
