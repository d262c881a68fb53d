import Operations

/// The OpenAPI descriptions of the export, import and v0.6.3 sync routes.
enum TransferDescriptions {
    private static let rows = Shape.list(.anyObject)

    private static let link = Shape.linkKey.adding([
        "created_at": .time, "valid_from?": .time, "valid_until?": .time, "observed_by?": .text,
    ]).named("ExportedLink")

    /// The lists of an export. Those that clients only pass through are described as arbitrary objects.
    private static let lists: Shape = [
        "memories": .list(.memory), "links?": .list(link), "format_version?": .count, "archived?": rows,
        "archived_links?": rows, "link_history?": rows, "link_signatures?": rows, "aliases?": rows, "standards?": rows,
        "set_lives?": rows, "subscriptions?": rows, "pending?": rows, "signers?": rows,
        "records?": rows.described("Records, in which `json` holds the text of the value."),
    ]

    private static let export = lists.adding(["count?": .count, "exported_at?": .time]).named("Export")

    private static let conflict: Shape = [
        "on_conflict?": Shape.choice(ConflictRule.allCases.map(\.name)).named("ConflictRule")
    ]

    private static let imported = Shape.object([
        "imported": .count, "links": .count, "errors": .texts,
        "merged": Shape.map(.text).described(
            "Maps the id of each merged row to the id of the memory with the same title."),
        "created?": .count, "replaced?": .count, "skipped?": .count, "unchanged?": .count, "notes?": .texts,
        "records?": ["created": .count, "replaced": .count, "skipped": .count, "unchanged": .count],
    ]).named("ImportReport")

    private static let presenceTimes = Shape.map(.time)

    private static let push: Shape = [
        "sender_agent_id": .text, "memories": .list(.memory), "dry_run?": .dryRun, "deletions?": .texts,
        "archives?": .texts, "restores?": .texts, "links?": .list(.link), "link_removals?": .list(.linkKey),
        "link_ends?": rows, "pendings?": .list(.pendingAction), "namespace_meta?": rows, "entity_aliases?": rows,
        "pending_decisions?": .list(["id": .text, "approved": .flag, "decider": .text]),
        "namespace_meta_clears?": .texts, "sender_store_id?": .text, "removal_times?": presenceTimes,
        "revival_times?": presenceTimes,
    ]

    private static let pushed: Shape = [
        "applied": .count, "deleted": .count, "archived": .count, "restored": .count, "links_applied": .count,
        "pendings_applied": .count, "pending_decisions_applied": .count, "namespace_meta_applied": .count,
        "namespace_meta_cleared": .count, "noop": .count, "skipped": .count, "dry_run": .flag,
        "receiver_agent_id": .text, "receiver_clock": ["entries": .map(.text)], "store_id?": .text,
    ]

    private static let changed: Shape = [
        "memories": .list(.memory), "count": .count, "limit": .count, "updated_since": .text.orNull,
        "earliest_updated_at": .time.orNull, "latest_updated_at": .time.orNull, "after_id?": .text,
        "revival_times?": presenceTimes, "store_id?": .text,
    ]

    static let all: [RouteDescription] = [
        RouteDescription(
            "GET /api/v1/export", "exportAll", "Export a point-in-time snapshot of all data",
            query: ["records?": .flag.described("If false, records are left out.")], responses: [200: export]),
        RouteDescription(
            "POST /api/v1/import", "importExport", "Import an export of up to \(ImportBatch.memoriesMax) memories",
            query: conflict, body: export, responses: [200: imported]),
        RouteDescription(
            "POST /cluster/v1/import", "importRows", "Import the rows of a v0.6.3 database, skipping invalid ones",
            query: conflict, body: export, responses: [200: imported]),
        RouteDescription(
            "POST /api/v1/sync/push", "pushChanges", "Receive changes from a federated store", body: push,
            responses: [200: pushed]),
        RouteDescription(
            "GET /api/v1/sync/since", "listChanged", "List the memories that changed after a time",
            query: ["since?": .writtenTime, "after_id?": .text, "limit?": .count, "peer?": .text],
            responses: [200: changed]),
    ]
}
