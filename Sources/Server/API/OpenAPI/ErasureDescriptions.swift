/// The OpenAPI descriptions of the erasure routes.
enum ErasureDescriptions {
    private static let node = Shape.object([
        "id": .count, "state": .choice(["not started", "under way", "done"]),
        "detail": .text.described("What the node is doing or waiting for."),
        "set_aside": Shape.list(.text).described(
            "Directories that mneme recover has set aside on the node. They may still contain the text."),
    ]).named("ErasureNode")

    private static let erasure = Shape.object([
        "id": .text, "erasure": .count, "at": .text,
        "complete": .flag.described("Whether every current member has removed the text from its files."),
        "waiting_for": .list(.count), "nodes": .list(node),
        "pending_shards?": .texts.described("Other shards that still have to remove the copies of a move."),
    ]).named("Erasure")

    private static let wait = Shape.integer.range(0...ErasureRoutes.waitMillisecondsMax).described(
        "How long to wait for all members to finish; \(ErasureRoutes.waitMillisecondsDefault) by default.")

    static let all: [RouteDescription] = [
        RouteDescription(
            "POST /api/v2/memories/{id}/erase", "eraseMemory", "Remove a memory's text from the files of all nodes",
            body: ["wait_ms?": wait], responses: [200: erasure, 202: erasure]
        ).with(\.needsBody, false),
        RouteDescription(
            "POST /api/v2/erase", "eraseRecords", "Remove records from the files of all nodes",
            body: [
                "space?": .texts, "prefix?": .texts.described("Instead of space: this space and all below it."),
                "key?": .text.described("Only the records with this key."), "wait_ms?": wait,
            ], responses: [200: erasure, 202: erasure]),
        RouteDescription(
            "GET /api/v2/erasures", "listErasures", "List the most recent erasures with their progress",
            responses: [200: ["erasures": .list(erasure)]]),
        RouteDescription(
            "GET /api/v2/erasures/{erasure}", "getErasure", "Get the progress of an erasure", responses: [200: erasure]),
    ]
}
