import APICodec
import HTTPServer
import JSON
import Operations

/// The v0.6.3 sync routes, through which peers push their changes and pull this store's changes.
enum SyncRoutes {
    static let all: [Route] = [
        // Ignore `Idempotency-Key`. A peer sends the memory's id in it, which may be non-ASCII and repeats for each
        // change.
        Route(
            "POST", "/api/v1/sync/push", .sync, push, optionHeaders: .ignored, id: "pushChanges", tag: .transfer,
            summary: "Receive changes from a federated store", body: Shapes.push, responses: [200: Shapes.pushed]),
        Route(
            "GET", "/api/v1/sync/since", .sync, since, optionHeaders: .consistency, id: "listChanged", tag: .transfer,
            summary: "List the memories that changed after a time",
            query: ["since?": .writtenTime, "after_id?": .text, "limit?": .count, "peer?": .text],
            responses: [200: Shapes.changed]),
    ]

    private static func push(_ call: RouteCall) async throws -> APIResponse {
        let push = try decode(BodyFields(JSONBody.json(call.request, exempt: CombiningMarks.rowMembers)))
        let result = try await call.operations.receive(push, call.caller)
        let report = result.value.report.json(receiver: result.value.receiver, isDryRun: push.isDryRun)
        guard push.storeID != nil else { return result.response(200, report) }
        return result.response(
            200,
            report.adding("store_id", storeID(call)).adding("orders_standards", true))
    }

    /// Returns this store's id. It is sent only to other Mneme stores, so that responses to v0.6.3 keep their exact
    /// fields.
    private static func storeID(_ call: RouteCall) -> JSONValue? {
        call.operations.peers?.storeID().map { .string($0) }
    }

    private static func since(_ call: RouteCall) async throws -> APIResponse {
        let sinceText = try call.query.text("since")
        let limit = try call.query.unsigned("limit")
        _ = try call.query.text("peer")
        let since = sinceText.flatMap { WrittenTime($0, spaceMayBePlus: true)?.text }
        if since == nil, sinceText?.isEmpty == false {
            throw APIFailure.badRequest("invalid `since` parameter — expected RFC 3339 timestamp")
        }
        let afterID = try call.query.text("after_id")
        let found = try await call.operations.changedMemories(since: since, afterID: afterID, limit: limit, call.caller)
        let memories = found.value.memories
        let fields: JSONValue = [
            "count": .count(memories.count), "earliest_updated_at": .nullable(memories.first?.updatedAt),
            "latest_updated_at": .nullable(memories.last?.updatedAt), "limit": .count(found.value.limit),
            "updated_since": .nullable(sinceText),
        ]
        let revivals = found.value.revivals
        let versions = found.value.versions
        return try await call.response(
            fields.adding("after_id", afterID.map { .string(memories.last?.id ?? $0) })
                .adding("revival_times", revivals.isEmpty ? nil : revivals.json)
                .adding("version_times", versions.isEmpty ? nil : versions.json)
                .adding("store_id", afterID == nil ? nil : storeID(call)),
            lists: ["memories": ListMember(.loaded(memories)) { $0.memory($1.forPeers) }], at: found.stamp)
    }

    /// Decodes a push. A field of the wrong type rejects the whole body, whereas an item with an invalid value is
    /// skipped later.
    private static func decode(_ fields: BodyFields) throws -> PeerPush {
        func items(_ name: String, isRequired: Bool = false) throws -> [BodyFields] {
            try fields.elements(name, isRequired: isRequired).enumerated().map {
                try BodyFields($1, location: "\(name)[\($0)]")
            }
        }
        var push = PeerPush(sender: try fields.requiredText("sender_agent_id"))
        push.isDryRun = try fields.optionalBool("dry_run") ?? false
        push.memories = try items("memories", isRequired: true).map { try MemoryFields.memory($0) }
        push.deletions = try fields.texts("deletions")
        push.archives = try fields.texts("archives")
        push.restores = try fields.texts("restores")
        push.clears = try fields.texts("namespace_meta_clears")
        push.links = try items("links").map { link in
            _ = try link.requiredText("created_at")
            return try link.linkKey()
        }
        for pending in try items("pendings") { try PendingFields.check(pending) }
        push.pendings = try fields.elements("pendings", isRequired: false).map(PendingFields.pending)
        push.decisions = try items("pending_decisions").map { decision in
            guard let isApproval = try decision.optionalBool("approved") else { throw decision.missing("approved") }
            return try (decision.requiredText("id"), isApproval, decision.requiredText("decider"))
        }
        push.standards = try items("namespace_meta").map { standard in
            _ = try standard.optionalText("updated_at")
            return try standard.standard(updatedAt: "")
        }
        push.unlinks = try items("link_removals").map { try $0.linkKey() }
        push.invalidations = try items("link_ends").map {
            try InvalidateCommand(key: $0.linkKey(), validUntil: $0.requiredStoredTime("valid_until"))
        }
        push.aliases = try items("entity_aliases").map { try $0.alias() }
        push.storeID = try fields.optionalText("sender_store_id")
        push.removalTimes = try fields.presenceTimes("removal_times")
        push.revivalTimes = try fields.presenceTimes("revival_times")
        push.earlierVersions = try fields.earlierVersions()
        return push
    }
}

extension PushReport {
    func json(receiver: String, isDryRun: Bool) -> JSONValue {
        let entries = JSONObject(clock.map { ($0.sender, .string($0.seen)) })
        return [
            "applied": .count(applied), "deleted": .count(deleted), "archived": .count(archived),
            "restored": .count(restored), "links_applied": .count(links), "pendings_applied": .count(pendings),
            "pending_decisions_applied": .count(decisions), "namespace_meta_applied": .count(standards),
            "namespace_meta_cleared": .count(clears), "noop": .count(noop), "skipped": .count(skipped),
            "dry_run": .bool(isDryRun), "receiver_agent_id": .string(receiver),
            "receiver_clock": ["entries": .object(entries)],
        ]
    }
}

private enum Shapes {
    static let presenceTimes = Shape.map(.time)
    static let versionTimes = Shape.map(.list(.time))

    static let push: Shape = [
        "sender_agent_id": .text, "memories": .list(.memory), "dry_run?": .dryRun, "deletions?": .texts,
        "archives?": .texts, "restores?": .texts, "links?": .list(.link), "link_removals?": .list(.linkKey),
        "link_ends?": Shape.anyObjects, "pendings?": .list(.pendingAction), "namespace_meta?": Shape.anyObjects,
        "entity_aliases?": Shape.anyObjects,
        "pending_decisions?": .list(["id": .text, "approved": .flag, "decider": .text]),
        "namespace_meta_clears?": .texts, "sender_store_id?": .text, "removal_times?": presenceTimes,
        "revival_times?": presenceTimes, "version_times?": versionTimes,
    ]

    static let pushed: Shape = [
        "applied": .count, "deleted": .count, "archived": .count, "restored": .count, "links_applied": .count,
        "pendings_applied": .count, "pending_decisions_applied": .count, "namespace_meta_applied": .count,
        "namespace_meta_cleared": .count, "noop": .count, "skipped": .count, "dry_run": .flag,
        "receiver_agent_id": .text, "receiver_clock": ["entries": .map(.text)], "store_id?": .text,
        "orders_standards?": .flag,
    ]

    static let changed: Shape = [
        "memories": .list(.memory), "count": .count, "limit": .count, "updated_since": .text.orNull,
        "earliest_updated_at": .time.orNull, "latest_updated_at": .time.orNull, "after_id?": .text,
        "revival_times?": presenceTimes, "version_times?": versionTimes, "store_id?": .text,
    ]
}
