import JSON
import Operations

/// The MCP tools for links, graph traversal and entities.
enum GraphTools {
    private static let depthMax = 5
    private static let source = Property.text("source_id").required
    private static let target = Property.text("target_id").required
    private static let limit = Property.limit(MemoryOperations.graphLimitDefault, max: 1_000).with("minimum", 1)

    static let link = Tool(
        "link", .ensures, "Relate two memories: related_to, supersedes, contradicts or derived_from.",
        [source, target, .choice("relation", Validation.relations).allowingOtherValues.or("related_to"), .signature]
    ) { call in
        let key = try LinkKey(
            sourceID: call.requiredName("source_id"), targetID: call.requiredName("target_id"),
            relation: call.name("relation") ?? "related_to")
        let signature = try MemorySignature.parse(call.arguments["signature"])
        do throws(OperationError) { _ = try await call.operations.link(key, signature: signature, call.caller) } catch {
            guard case .refused(.memoryMissing, let id) = error.cause else { throw error }
            throw CallFailure("\(id == key.sourceID ? "source" : "target") \(CallFailure(error))")
        }
        return linkJSON(key).adding("linked", true)
    }

    static let links = Tool("get_links", .reads, "List the links from and to a memory.", [.id]) { call in
        .counted("links", try await call.operations.links(of: call.requiredName("id"), call.caller).value.map(json))
    }

    static let timeline = Tool(
        "kg_timeline", .reads, "List the outgoing links of a memory by the time they became valid, oldest first.",
        [source, .text("since", "RFC 3339."), .text("until", "RFC 3339."), limit]
    ) { call in
        let source = try call.requiredName("source_id")
        let events = try await call.operations.timeline(
            of: source, since: call.time("since"), until: call.time("until", isEnd: true),
            limit: call.integer("limit"),
            call.caller)
        return JSONValue.counted("events", events.value.map(\.eventJSON)).adding("source_id", .string(source))
    }

    static let invalidate = Tool(
        "kg_invalidate", .replaces, "Mark a link as no longer valid. It stays as history.",
        [
            source, target, .text("relation").recognizing(Validation.relations).required,
            .text("valid_until", "RFC 3339; defaults to now."),
        ]
    ) { call in
        let key = try LinkKey(
            sourceID: call.requiredName("source_id"), targetID: call.requiredName("target_id"),
            relation: call.requiredName("relation"))
        let ended = try await call.operations.invalidate(key, until: call.time("valid_until", isEnd: true), call.caller)
        guard let (end, previous) = ended.value else { return linkJSON(key).adding("found", false) }
        return linkJSON(key).adding("found", true).adding("valid_until", .string(end))
            .adding("previous_valid_until", .nullable(previous))
    }

    static let walk = Tool(
        "kg_query", .reads, "Follow outgoing links from a memory over several hops.",
        [
            source, .integer("max_depth").or(1).within(1, .count(depthMax)),
            .text("valid_at", "Only links valid at this RFC 3339 time."),
            .texts("allowed_agents", "Only links that these agents observed."), limit,
        ]
    ) { call in
        var query = try GraphQuery(sourceID: call.requiredName("source_id"), depthMax: call.integer("max_depth") ?? 1)
        query.limit = call.integer("limit") ?? MemoryOperations.graphLimitDefault
        query.allowedAgents = call.names("allowed_agents")
        query.validAt = try call.time("valid_at")
        if query.depthMax == 0 { throw CallFailure("max_depth must be >= 1") }
        if query.depthMax > depthMax {
            throw CallFailure("max_depth=\(query.depthMax) exceeds supported depth=\(depthMax)")
        }
        let steps = try await call.operations.walk(query, call.caller).value
        return JSONValue.counted("memories", steps.map(\.stepJSON)).adding("paths", .strings(steps.map(\.pathText)))
            .adding("max_depth", .count(query.depthMax)).adding("source_id", .string(query.sourceID))
    }

    static let registerEntity = Tool(
        "entity_register", .ensures, "Register a person, project or thing with aliases. Call it again to add aliases.",
        [
            .text("canonical_name").required, .namespace.required, .texts("aliases"), .object("metadata"),
            .text("agent_id"),
        ]
    ) { call in
        let name = try call.requiredName("canonical_name")
        let namespace = try call.requiredName("namespace")
        do throws(OperationError) {
            let (id, isNew, aliases) = try await call.operations.registerEntity(
                name: name, namespace: namespace, aliases: call.names("aliases") ?? [],
                metadata: call.object("metadata") ?? JSONObject(), call.claimant
            ).value
            return [
                "aliases": .strings(aliases), "canonical_name": .string(name), "created": .bool(isNew),
                "entity_id": .string(id), "namespace": .string(namespace),
            ]
        } catch {
            guard case .refused(.notAnEntity, let owner) = error.cause else { throw CallFailure(error) }
            throw CallFailure("title is already used by a non-entity memory (\(owner))")
        }
    }

    static let entity = Tool(
        "entity_get_by_alias", .reads, "Find an entity by its alias.", [.text("alias").required, .namespace]
    ) { call in
        let all = try await call.operations.entities(
            alias: call.requiredText("alias"), namespace: call.name("namespace"), call.caller)
        return all.value.json
    }

    static func json(_ link: Link) -> JSONValue {
        linkJSON(LinkKey(sourceID: link.sourceID, targetID: link.targetID, relation: link.relation))
            .adding("created_at", .string(link.createdAt)).adding("signature", link.signature?.json)
            .adding("attested", link.signature.map { .string($0.signer) })
            .adding("valid_until", link.validUntil.map(JSONValue.string))
    }

    private static func linkJSON(_ key: LinkKey) -> JSONValue {
        ["relation": .string(key.relation), "source_id": .string(key.sourceID), "target_id": .string(key.targetID)]
    }
}
