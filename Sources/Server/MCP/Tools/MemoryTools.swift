import JSON
import Operations

/// The MCP tools that store, read, update, promote and delete a single memory.
enum MemoryTools {
    static let store = Tool(
        "store", .replaces,
        "Remember a fact, decision or preference. The same title in a namespace updates it. "
            + "Tier short lasts 6 hours, mid 7 days, long forever.",
        [
            .text("title").required, .text("content").required, .tier.or("mid"),
            .text("namespace", "Project or topic, like acme/web."), .texts("tags").or([]), .priority.or(5),
            .confidence.or(1.0),
            .choice("source", Validation.sources.filter { $0 != "notify" }).allowingOtherValues.or("claude").advanced,
            .object("metadata").or([:]).advanced, .text("agent_id", "The author, if not you.").advanced,
            .choice("scope", Validation.scopes, "Who sees it when reading with as_agent.").advanced,
            .text("expires_at", "RFC 3339.").advanced, .integer("ttl_secs", "Seconds until it expires.").advanced,
            .signature,
        ]
    ) { call in
        let input = try createInput(call)
        let caller = call.caller.claiming(call.name("agent_id") ?? input.metadata["agent_id"]?.stringValue)
        switch try await call.operations.store(input, readsAuthor: true, caller).value {
        case .waitsForApproval(let id, _):
            return pendingJSON(.store, id, nil).adding("namespace", .string(input.namespace))
        case .done(let stored):
            let result: JSONValue = [
                "agent_id": .nullable(stored.authorID), "id": .string(stored.id), "namespace": .string(input.namespace),
                "tier": .string((stored.tier ?? input.tier).name), "title": .string(input.title),
            ]
            guard stored.isNew else {
                return result.adding("duplicate", true).adding("action", "updated existing memory")
            }
            let similar = stored.similarIDs ?? []
            if let warning = await warning(ofTitleOf: input, call) { call.caller.warnings?.add(warning) }
            return result.adding("potential_contradictions", similar.isEmpty ? nil : .strings(similar))
        }
    }

    private static func warning(ofTitleOf input: CreateInput, _ call: ToolCall) async -> String? {
        let search = ShownTitleSearch(input.title)
        return search.warning(among: await call.operations.candidates(for: search, in: input.namespace, call.caller))
    }

    private static func createInput(_ call: ToolCall) throws -> CreateInput {
        var input = CreateInput()
        input.title = try call.requiredName("title")
        input.content = try call.requiredText("content")
        input.tier = call.tier ?? input.tier
        input.namespace = call.name("namespace") ?? input.namespace
        input.tags = call.names("tags") ?? []
        input.priority = call.integer("priority") ?? input.priority
        input.confidence = call.number("confidence") ?? input.confidence
        input.source = call.text("source") ?? "claude"
        input.metadata = .object(call.object("metadata") ?? JSONObject())
        input.scope = call.text("scope") ?? input.metadata["scope"]?.stringValue
        input.expiresAt = try call.time("expires_at")
        input.ttlSeconds = call.integer("ttl_secs").map { Int64($0) }
        input.replacesRank = true
        input.signature = try MemorySignature.parse(call.arguments["signature"])
        return input
    }

    static let get = Tool("get", .reads, "Read one memory with its content, links and version.", [.id]) { call in
        try await withLinks(call.requiredName("id"), call.operations, call.caller)
    }

    static func withLinks(
        _ id: String, _ operations: MemoryOperations, _ caller: Caller
    ) async throws(OperationError) -> JSONValue {
        let (memory, links) = try await operations.memory(id: id, caller).value
        return versioned(memory).adding("links", .array(links.map(GraphTools.json)))
    }

    private static let changeable: [Property] = [
        .text("title"), .text("content"), .tier, .namespace.advanced, .texts("tags"), .priority, .confidence,
        .text("expires_at", "RFC 3339.").advanced, .object("metadata", "Replaces old value.").advanced, .signature,
    ]

    static let update = Tool(
        "update", .replaces, "Change the given fields of a memory.",
        [Property.id] + changeable + [.version, .versionAlias, .claimant, .flag("clear_expiry").unlisted]
    ) { call in
        let id = try call.requiredName("id")
        guard call.flag("clear_expiry") || changeable.contains(where: { call.arguments[$0.name] != nil }) else {
            let names = changeable.filter(\.isListed).map(\.name).joined(separator: ", ")
            throw CallFailure("nothing to change; give at least one of \(names)")
        }
        var input = UpdateInput()
        input.title = call.name("title")
        input.content = call.text("content")
        input.tier = call.tier
        input.namespace = call.name("namespace")
        input.tags = call.names("tags")
        input.priority = call.integer("priority")
        input.confidence = call.number("confidence")
        input.expiresAt = try call.time("expires_at")
        input.clearsExpiry = call.flag("clear_expiry")
        input.metadata = call.object("metadata").map { .object($0) }
        input.signature = try MemorySignature.parse(call.arguments["signature"])
        let result = try await call.operations.update(
            id: id, input, expectedVersion: call.expectedVersion(), call.claimant)
        switch result.value {
        case .done(let memory): return ["memory": versioned(memory), "updated": true]
        case .waitsForApproval(let id, let memoryID): return pendingJSON(.update, id, memoryID)
        }
    }

    static let delete = Tool(
        "delete", .replaces, "Delete one memory.", [.id, .version.advanced, .versionAlias, .claimant]
    ) { call in
        let result = try await call.operations.delete(
            id: call.requiredName("id"), expectedVersion: call.expectedVersion(), call.claimant)
        guard case .waitsForApproval(let id, let memoryID) = result.value else { return ["deleted": true] }
        return pendingJSON(.delete, id, memoryID)
    }

    static let promote = Tool(
        "promote", .ensures,
        "Make a memory permanent, or copy it to an ancestor namespace so that more agents find it.",
        [.id, .text("to_namespace", "Copy it there; the tier is kept."), .claimant]
    ) { call in
        let given = try call.requiredName("id")
        let target = call.name("to_namespace")
        let source = target == nil ? nil : try await call.operations.liveTarget(given, call.claimant)
        switch try await call.operations.promote(id: given, toNamespace: target, call.claimant).value {
        case .waitsForApproval(let id, let memoryID): return pendingJSON(.promote, id, memoryID)
        case .done(let promoted):
            guard let target else {
                return ["id": .string(promoted), "mode": "tier", "promoted": true, "tier": "long"]
            }
            // In a retry, only the link from the copy tells which memory a prefix named.
            let links = source?.subject == nil ? try await call.find(promoted)?.links : nil
            let id = source?.subject?.id ?? links?.map(\.targetID).first { $0.hasPrefix(given) } ?? given
            return [
                "clone_id": .string(promoted), "mode": "vertical", "promoted": true, "source_id": .string(id),
                "to_namespace": .string(target),
            ]
        }
    }

    private static func versioned(_ memory: Memory) -> JSONValue {
        JSONValue.object(memory.jsonObject).adding("version", .number(memory.version))
    }

    private static func pendingJSON(_ action: ActionKind, _ id: String, _ memoryID: String?) -> JSONValue {
        let result: JSONValue = [
            "action": .string(action.name), "pending_id": .string(id), "reason": "governance requires approval",
            "status": "pending",
        ]
        return result.adding("memory_id", memoryID.map { .string($0) })
    }
}
