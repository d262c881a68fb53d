/// The OpenAPI descriptions of `HistoryRoutes`.
enum HistoryDescriptions {
    private static let version = Shape.memory.adding([
        "version": .count, "at": .time, "agent_id": .text.orNull,
        "kind": .text.orNull.described("`stored` or `restored`; null if the change itself is no longer kept."),
    ]).named("MemoryVersion")

    private static let history: Shape = [
        "id": .text, "versions": .list(version), "state": .choice(["live", "archived", "deleted", "moved"]),
        "removed": Shape.object(["kind": .text, "at": .time, "agent_id": .text.orNull, "version": .count]).orNull,
        "next": .count.orNull.described("The `before` of the next page; null on the last page."),
    ]

    private static let undoPlan: Shape = [
        "steps": .list([
            "id": .text, "namespace": .text.orNull, "title": .text.orNull,
            "action": .choice(["revert", "delete", "skip"]), "version?": .count, "reason?": .text,
            "current_version": .count.described("Send it in `If-Match` with the revert or the deletion."),
        ]),
        "next": .text.orNull.described("The `after` of the next page; null on the last page."),
        "other_changes": .count.described("The agent's changes of links, standards and the like, which have no step."),
        "complete_since": .time.orNull.described("Set if changes before this time may no longer be kept."),
    ]

    private static let limits: KeyValuePairs<String, Shape> = [
        "history_secs": .count.described("How long a replaced or deleted text is kept."),
        "audit_secs": .count.described("How long changes and decided approval requests are kept."),
        "namespace_bytes": .count.described("The total size of the earlier texts of one namespace."),
        "namespace_changes": .count.described("Audit log entries that each namespace keeps beyond the change stream."),
        "outcomes": .count.described("How many outcomes of writes with an idempotency key are kept."),
        "outcome_bytes": .count.described("The total size of those outcomes."),
        "stream_changes": .count.described("How many changes are kept for watchers, webhooks and federation."),
    ]
    private static func retention(suffix: String = "") -> Shape {
        limits.reduce([:]) { $0.adding([$1.key + suffix: $1.value]) }
    }

    static let all = [
        RouteDescription(
            "GET /api/v2/memories/{id}/history", "getHistory",
            "List the versions of a live, archived or deleted memory, newest first",
            query: ["before?": .count.described("Only versions below this one."), "limit?": .count.range(1...1_000)],
            responses: [200: history]),
        RouteDescription(
            "POST /api/v2/memories/{id}/revert", "revertMemory", "Give a memory the state of an earlier version",
            query: ["agent_id?": .text], body: ["version": .count, "agent_id?": .text],
            responses: [200: .memory.adding(["version": .count]), 202: MemoryDescriptions.queued]
        ).with(\.headers, .ifMatch).with(\.isVersioned, true),
        RouteDescription(
            "GET /api/v2/undo", "planUndo", "List the writes that would undo an agent's changes, without making them",
            query: ["agent_id": .text, "since": .writtenTime, "namespace?": .text, "after?": .text],
            responses: [200: undoPlan]),
        RouteDescription(
            "GET /api/v2/retention", "getRetention", "Read the limits on history and the audit log",
            responses: [200: retention()]),
        RouteDescription(
            "PUT /api/v2/retention", "setRetention", "Change the limits on history and the audit log",
            body: retention(suffix: "?"), responses: [200: retention()]),
        RouteDescription(
            "DELETE /api/v2/pending/{id}", "removePending", "Remove an approval request that has been decided",
            responses: [200: ["id": .text, "removed": .flag]]),
    ]
}
