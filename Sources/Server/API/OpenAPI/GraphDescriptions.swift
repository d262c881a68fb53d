/// The OpenAPI descriptions of the link, entity and contradiction routes.
enum GraphDescriptions {
    private static let event = Shape.object([
        "target_id": .text, "target_namespace": .text, "title": .text, "relation": .relation,
        "valid_from": .time.orNull, "valid_until": .time.orNull, "observed_by": .text.orNull,
    ]).named("LinkEvent")

    private static let step = event.adding(["depth": .count, "path": .text]).named("GraphStep")

    private static let walk: Shape = [
        "source_id": .text, "max_depth?": .count.described("The default is 1."), "limit?": .count,
        "allowed_agents?": .texts, "valid_at?": .writtenTime,
    ]

    private static let walked: Shape = [
        "source_id": .text, "max_depth": .count, "count": .count, "memories": .list(step), "paths": .texts,
    ]

    private static let entity = Shape.object([
        "entity_id": .text.orNull, "canonical_name": .text.orNull, "namespace": .text.orNull, "aliases": .texts,
    ]).named("Entity")

    private static let newEntity: Shape = [
        "canonical_name": .text, "namespace": .text, "aliases?": .texts, "metadata?": .anyObject, "agent_id?": .text,
    ]

    private static let registered = entity.adding(["created": .flag]).named("RegisteredEntity")

    private static let contradictions: Shape = [
        "memories": .list(.memory), "links": .list(Shape.linkKey.adding(["synthesized": .flag])), "truncated?": .flag,
    ]

    private static let ended = Shape.linkKey.adding([
        "found": .flag, "valid_until": .time, "previous_valid_until": .time.orNull,
    ])

    static let all: [RouteDescription] = [
        RouteDescription(
            "POST /api/v1/links", "linkMemories", "Link two memories; the default relation is `related_to`",
            body: Shape.linkKey.adding(["relation?": .relation, "signature?": .signature]),
            responses: [201: ["linked": .flag, "attested?": .text]]),
        RouteDescription(
            "DELETE /api/v1/links", "unlinkMemories",
            "Remove a link, or all links from source to target if no relation is given",
            body: Shape.linkKey.adding(["relation?": .relation]), responses: [200: ["deleted": .flag]]),
        RouteDescription(
            "GET /api/v1/links/{id}", "listLinks", "List the links from and to a memory",
            responses: [200: ["links": .list(.link)]]),
        RouteDescription(
            "GET /api/v1/kg/timeline", "getTimeline", "List a memory's outgoing links in chronological order",
            query: ["source_id": .text, "since?": .writtenTime, "until?": .writtenTime, "limit?": .count],
            responses: [200: ["source_id": .text, "count": .count, "events": .list(event)]]),
        RouteDescription(
            "POST /api/v1/kg/invalidate", "invalidateLink", "End a link's validity, by default at the current time",
            body: Shape.linkKey.adding(["valid_until?": .writtenTime]),
            responses: [200: ended, 404: Shape.linkKey.adding(["found": .flag])]),
        RouteDescription(
            "POST /api/v1/kg/query", "walkGraph", "Follow the links from a memory", body: walk, responses: [200: walked]
        ),
        RouteDescription(
            "POST /api/v1/entities", "registerEntity", "Register an entity, or add aliases to it", body: newEntity,
            responses: [200: registered, 201: registered]),
        RouteDescription(
            "GET /api/v1/entities/by_alias", "findEntity", "Find an entity by an alias",
            query: ["alias": .text, "namespace?": .text],
            responses: [
                200: entity.adding([
                    "found": .flag,
                    "entities?": Shape.list(entity).described("All matches, if several entities have the alias."),
                ])
            ]
        ),
        RouteDescription(
            "GET /api/v1/contradictions", "listContradictions", "List memories that may contradict each other",
            query: ["topic?": .text, "namespace?": .text, "limit?": .count], responses: [200: contradictions]),
    ]
}
