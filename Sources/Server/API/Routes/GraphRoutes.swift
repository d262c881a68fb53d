import APICodec
import HTTPServer
import JSON
import Operations

/// The routes for links, the knowledge graph, entities and contradictions.
enum GraphRoutes {
    static let all: [Route] = [
        Route(
            "POST", "/api/v1/links", .write, link, id: "linkMemories", tag: .graph,
            summary: "Link two memories; the default relation is `related_to`",
            body: Shape.linkKey.adding(["relation?": .relation, "signature?": .signature]),
            responses: [201: ["linked": .flag, "attested?": .text]]),
        Route(
            "DELETE", "/api/v1/links", .write, unlink, id: "unlinkMemories", tag: .graph,
            summary: "Remove a link, or all links from source to target if no relation is given",
            body: Shape.linkKey.adding(["relation?": .relation]), responses: [200: ["deleted": .flag]]),
        Route(
            "GET", "/api/v1/links/{id}", .read, links, id: "listLinks", tag: .graph,
            summary: "List the links from and to a memory", responses: [200: ["links": .list(.link)]]),
        Route(
            "GET", "/api/v1/kg/timeline", .read, timeline, id: "getTimeline", tag: .graph,
            summary: "List a memory's outgoing links in chronological order",
            query: ["source_id": .text, "since?": .writtenTime, "until?": .writtenTime, "limit?": .count],
            responses: [200: ["source_id": .text, "count": .count, "events": .list(Shapes.event)]]),
        Route(
            "POST", "/api/v1/kg/invalidate", .write, invalidate, id: "invalidateLink", tag: .graph,
            summary: "End a link's validity, by default at the current time",
            body: Shape.linkKey.adding(["valid_until?": .writtenTime]),
            responses: [200: Shapes.ended, 404: Shape.linkKey.adding(["found": .flag])]),
        Route(
            "POST", "/api/v1/kg/query", .read, walk, id: "walkGraph", tag: .graph,
            summary: "Follow the links from a memory", body: Shapes.walk, responses: [200: Shapes.walked]),
        Route(
            "POST", "/api/v1/entities", .write, registerEntity, id: "registerEntity", tag: .graph,
            summary: "Register an entity, or add aliases to it", body: Shapes.newEntity,
            responses: [200: Shapes.registered, 201: Shapes.registered]),
        Route(
            "GET", "/api/v1/entities/by_alias", .read, entity, id: "findEntity", tag: .graph,
            summary: "Find an entity by an alias", query: ["alias": .text, "namespace?": .text],
            responses: [
                200: Shapes.entity.adding([
                    "found": .flag,
                    "entities?": Shape.list(Shapes.entity).described(
                        "All matches, if several entities have the alias."),
                ])
            ]),
        Route(
            "GET", "/api/v1/contradictions", .read, contradictions, id: "listContradictions", tag: .graph,
            summary: "List memories that may contradict each other",
            query: ["topic?": .text, "namespace?": .text, "limit?": .count], responses: [200: Shapes.contradictions]),
    ]
    private static let relationDefault = "related_to"

    private static func link(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.body()
        let key = try fields.linkKey(relationDefault: relationDefault)
        let (signature, body): (MemorySignature?, JSONValue) = (try .parse(fields.value("signature")), ["linked": true])
        let result = try await call.operations.link(key, signature: signature, call.caller(fields))
        return result.response(201, body.adding("attested", signature.map { .string($0.signer) }))
    }

    private static func unlink(_ call: RouteCall) async throws -> APIResponse {
        // Accept the extra fields of a link as it was read, such as `created_at`, because clients may send it back as
        // is.
        let fields = try call.strictFields(alsoInBody: ["created_at", "attested", "signature"], needsBody: true)
        if fields.value("relation")?.isNull == true {
            throw APIFailure.badRequest("relation must not be null: specify one, or omit it to remove all relations")
        }
        let key = try fields.linkKey(relationDefault: relationDefault)
        let result = try await call.operations.unlink(
            key, takesEveryRelation: fields.present("relation") == nil, call.caller(fields))
        return result.response(200, ["deleted": .bool(result.value > 0)])
    }

    private static func links(_ call: RouteCall) async throws -> APIResponse {
        let found = try await call.operations.links(of: call.parameter, call.caller)
        return try await call.response(
            [:], lists: ["links": ListMember(.loaded(found.value)) { $0.link($1) }], at: found.stamp)
    }

    private static func timeline(_ call: RouteCall) async throws -> APIResponse {
        let query = call.query
        let source = try call.query.requiredText("source_id")
        let events = try await call.operations.timeline(
            of: source, since: query.time("since"), until: query.time("until", isEnd: true),
            limit: query.unsigned("limit"), call.caller)
        return try await call.response(
            ["count": .count(events.value.count), "source_id": .string(source)],
            lists: ["events": ListMember(events.value) { $0.eventJSON }], at: events.stamp)
    }

    private static func invalidate(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.body()
        if try call.isDryRun(fields) {
            throw APIFailure.badRequest("this route does not support dry_run; nothing was done")
        }
        let key = try fields.linkKey()
        let result = try await call.operations.invalidate(
            key, until: fields.time("valid_until", isEnd: true), call.caller(fields))
        let body = json(key).adding("found", .bool(result.value != nil))
        guard let (end, previous) = result.value else { return result.response(404, body) }
        return result.response(
            200, body.adding("previous_valid_until", .nullable(previous)).adding("valid_until", .string(end)))
    }

    private static func walk(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.body()
        var query = try GraphQuery(
            sourceID: fields.requiredText("source_id"), depthMax: fields.optionalUnsigned("max_depth") ?? 1)
        query.limit = try fields.optionalUnsigned("limit") ?? MemoryOperations.graphLimitDefault
        query.allowedAgents = try fields.optionalTexts("allowed_agents")
        query.validAt = try fields.time("valid_at")
        let steps = try await call.operations.walk(query, call.caller(fields))
        return try await call.response(
            [
                "count": .count(steps.value.count), "max_depth": .count(query.depthMax),
                "source_id": .string(query.sourceID),
            ],
            lists: [
                "memories": ListMember(steps.value) { $0.stepJSON },
                "paths": ListMember(steps.value) { .string($0.pathText) },
            ], at: steps.stamp)
    }

    private static func registerEntity(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.body()
        let name = try fields.requiredText("canonical_name")
        let namespace = try fields.requiredText("namespace")
        let result = try await call.operations.registerEntity(
            name: name, namespace: namespace, aliases: fields.texts("aliases"),
            metadata: fields.value("metadata")?.objectValue ?? JSONObject(),
            call.caller(fields).claiming(fields.optionalText("agent_id")))
        let (id, isNew, aliases) = result.value
        return result.response(
            isNew ? 201 : 200,
            [
                "aliases": .strings(aliases), "canonical_name": .string(name), "created": .bool(isNew),
                "entity_id": .string(id), "namespace": .string(namespace),
            ])
    }

    private static func entity(_ call: RouteCall) async throws -> APIResponse {
        let found = try await call.operations.entities(
            alias: call.query.requiredText("alias"), namespace: call.query.text("namespace"), call.caller)
        return found.response(200, found.value.json)
    }

    private static func contradictions(_ call: RouteCall) async throws -> APIResponse {
        let found = try await call.operations.contradictions(
            topic: call.query.text("topic"), namespace: call.query.text("namespace"),
            limit: call.query.unsigned("limit"), call.caller)
        let pairs = ListMember(.loaded(found.value.pairs)) {
            $0.value(json($1.key).adding("synthesized", .bool($1.isSynthesized)))
        }
        let isTruncated =
            found.value.memories.continuation != nil || found.value.pairs.count >= MemoryOperations.pairsMax
        return try await call.response(
            isTruncated ? ["truncated": true] : [:],
            lists: ["links": pairs, "memories": ListMember(found.value.memories.rows)], at: found.stamp)
    }

    private static func json(_ key: LinkKey) -> JSONValue {
        ["relation": .string(key.relation), "source_id": .string(key.sourceID), "target_id": .string(key.targetID)]
    }
}

extension BodyFields {
    /// Reads the source, target and relation of a link.
    /// - Parameter relationDefault: The relation to use if none is given. If nil, the field is required.
    func linkKey(relationDefault: String? = nil) throws -> LinkKey {
        try LinkKey(
            sourceID: requiredText("source_id"), targetID: requiredText("target_id"),
            relation: relationDefault.map { try text("relation", default: $0) } ?? requiredText("relation"))
    }
}

extension JSONWriter {
    mutating func link(_ link: Link) {
        beginObject()
        if let signature = link.signature {
            key("attested")
            string(signature.signer)
        }
        key("created_at")
        string(link.createdAt)
        key("relation")
        string(link.relation)
        if let signature = link.signature {
            key("signature")
            value(signature.json)
        }
        key("source_id")
        string(link.sourceID)
        key("target_id")
        string(link.targetID)
        if let end = link.validUntil {
            key("valid_until")
            string(end)
        }
        endObject()
    }
}

private enum Shapes {
    static let event = Shape.object([
        "target_id": .text, "target_namespace": .text, "title": .text, "relation": .relation,
        "valid_from": .time.orNull, "valid_until": .time.orNull, "observed_by": .text.orNull,
    ]).named("LinkEvent")

    static let step = event.adding(["depth": .count, "path": .text]).named("GraphStep")

    static let walk: Shape = [
        "source_id": .text, "max_depth?": .count.described("The default is 1."), "limit?": .count,
        "allowed_agents?": .texts, "valid_at?": .writtenTime,
    ]

    static let walked: Shape = [
        "source_id": .text, "max_depth": .count, "count": .count, "memories": .list(step), "paths": .texts,
    ]

    static let entity = Shape.object([
        "entity_id": .text.orNull, "canonical_name": .text.orNull, "namespace": .text.orNull, "aliases": .texts,
    ]).named("Entity")

    static let newEntity: Shape = [
        "canonical_name": .text, "namespace": .text, "aliases?": .texts, "metadata?": .anyObject, "agent_id?": .text,
    ]

    static let registered = entity.adding(["created": .flag]).named("RegisteredEntity")

    static let contradictions: Shape = [
        "memories": .list(.memory), "links": .list(Shape.linkKey.adding(["synthesized": .flag])), "truncated?": .flag,
    ]

    static let ended = Shape.linkKey.adding([
        "found": .flag, "valid_until": .time, "previous_valid_until": .time.orNull,
    ])
}
