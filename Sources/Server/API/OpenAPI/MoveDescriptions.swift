import Operations

/// The OpenAPI descriptions of the routes that move subtrees.
enum MoveDescriptions {
    private static let subtree = Shape.object([
        "pattern": .text, "buckets": .text.orNull, "from": .text, "to": .text,
        "problems": .texts.described("Why the move was aborted, or would be."), "warnings": .texts,
    ])

    private static let move = subtree.adding([
        "number": .count, "state": .text.described("`running`, `done` or `aborted`."),
        "phase": .text.orNull.described("While it runs: `starting`, `copying`, `frozen`, `released` or `aborted`."),
        "copied_items": .count.orNull, "started_at": .text, "ended_at": .text.orNull,
    ]).named("Move")

    private static let unchanged = subtree.adding([
        "dry_run?": .flag, "memories?": .count, "records?": .count, "items?": .count, "estimated_pause_ms?": .count,
        "number?": .count.orNull, "state?": .text.described("`done` if the shard owned the subtree already."),
    ])

    static let all: [RouteDescription] = [
        RouteDescription(
            "POST /fleet/v1/moves", "beginMove", "Begin to move a subtree to a shard, or estimate that move",
            body: [
                "pattern": .text.described("Such as `org/eu/**`."), "buckets?": .text.described("Such as `0-127`."),
                "to": .text, "dry_run?": .flag,
            ], responses: [200: unchanged, 202: move]),
        RouteDescription("GET /fleet/v1/moves/{number}", "getMove", "Read the state of a move", responses: [200: move]),
        RouteDescription(
            "DELETE /fleet/v1/moves/{number}", "abortMove", "Abort a move; 409 once it has handed the subtree over",
            responses: [200: move]),
        RouteDescription(
            "PUT /fleet/v1/hold", "holdMoves", "Keep moves from beginning for a time, as a backup does",
            body: ["ttl_seconds": .count.range(1...MemoryOperations.holdSecondsMax), "name?": .text],
            responses: [200: ["name": .text, "expires_at": .text, "running_move": .count.orNull]]),
        RouteDescription(
            "DELETE /fleet/v1/hold", "releaseHold", "End a hold on moves", query: ["name?": .text],
            responses: [200: ["released": .flag]]),
    ]
}
