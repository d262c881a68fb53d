import APICodec
import HTTPServer
import JSON
import Operations

/// The routes for forget, consolidate, expiry collection and the archive.
enum LifecycleRoutes {
    static let all: [Route] = [
        Route(
            "POST", "/api/v1/forget", .write, forget, id: "forgetMemories", tag: .lifecycle,
            summary: "Remove all memories that meet every given condition",
            body: ["namespace?": .text, "pattern?": .text, "tier?": .tier, "tags?": .texts, "dry_run?": .dryRun],
            responses: [200: Shapes.removal(counting: "deleted").adding(.warning)]),
        Route(
            "POST", "/api/v1/consolidate", .write, consolidate, id: "consolidateMemories", tag: .lifecycle,
            summary: "Replace several memories with a summary",
            body: [
                "ids": .texts, "title": .text, "summary": .text, "namespace?": .text, "tier?": .tier,
                "agent_id?": .text,
            ], responses: [201: .warning.adding(["id": .text, "consolidated": .count])]),
        Route(
            "POST", "/api/v1/gc", .write, collect, optionHeaders: .ignored, id: "collectExpired", tag: .lifecycle,
            summary: "Remove expired memories", query: ["dry_run?": .dryRun],
            responses: [
                200: ["expired_deleted": .count, "dry_run?": .flag, "would_delete?": .count, "deferred?": .text]
            ]),
        Route(
            "GET", "/api/v1/archive", .read, listArchive, id: "listArchive", tag: .lifecycle,
            summary: "List or search archived memories",
            query: [
                "namespace?": .text, "subtree?": Shape.subtreeFlag, "limit?": .count, "offset?": .count,
                "cursor?": .cursor,
                "q?": .text.described("Words that must all occur in the title, content or tags, in any case."),
            ], responses: [200: ["archived": .list(Shapes.archived), "count": .count, "next?": .next]]),
        Route(
            "POST", "/api/v1/archive", .write, archive, id: "archiveMemories", tag: .lifecycle,
            summary: "Move memories to the archive", body: ["ids": .texts, "reason?": .text, "dry_run?": .dryRun],
            responses: [200: Shapes.archiving.adding(.warning)]),
        Route(
            "DELETE", "/api/v1/archive", .write, purge, id: "purgeArchive", tag: .lifecycle,
            summary: "Permanently delete archived memories; all of them if no filter is given",
            query: ["older_than_days?": .count, "namespace?": .text, "dry_run?": .dryRun],
            responses: [200: Shapes.removal(counting: "purged")]),
        Route(
            "POST", "/api/v1/archive/{id}/restore", .write, restore, id: "restoreMemory", tag: .lifecycle,
            summary: "Restore a memory from the archive",
            responses: [200: .warning.adding(["id": .text, "restored": .flag])]),
        Route(
            "GET", "/api/v1/archive/stats", .read, archiveStats, id: "getArchiveStats", tag: .lifecycle,
            summary: "Count archived memories",
            responses: [200: ["archived_total": .count, "by_namespace": .list(.namespaceCount)]]),
    ]

    private static func forget(_ call: RouteCall) async throws -> APIResponse {
        let request = call.request
        // One v0.6.3 SDK sends the conditions in the query string, without a body.
        let isQuery = request.body.isEmpty && request.headers["content-type"] == nil && request.rawQuery != nil
        let fields = try call.strictFields(alsoInQuery: call.fields.body, needsBody: !isQuery, refusesNull: true)
        func text(_ key: String) throws -> String? { try fields.optionalText(key) ?? call.query.text(key) }
        let isList = fields.value("tags")?.arrayValue != nil
        let tags: [String]? = isList ? try fields.texts("tags") : try text("tags").map { [$0] }
        if tags?.isEmpty == true {
            throw APIFailure.badRequest("tags must not be empty: specify a tag, or omit the field")
        }
        let tier = try fields.optionalTier("tier") ?? call.query.tier("tier")
        let isDryRun = try call.isDryRun(fields)
        let result = try await call.operations.forget(
            namespace: text("namespace"), tier: tier, pattern: text("pattern"), tags: tags ?? [], isDryRun: isDryRun,
            call.caller(fields))
        return result.response(counting: "deleted", isDryRun: isDryRun)
    }

    private static func consolidate(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        let ids = try fields.requiredTexts("ids")
        let result = try await call.operations.consolidate(
            ids: ids, title: fields.requiredText("title"), summary: fields.requiredText("summary"),
            namespace: fields.optionalText("namespace"), tier: fields.optionalTier("tier"),
            call.caller(fields).claiming(fields.optionalText("agent_id")))
        return result.response(201, ["consolidated": .count(ids.count), "id": .string(result.value)])
    }

    private static func collect(_ call: RouteCall) async throws -> APIResponse {
        let isDryRun = try call.isDryRun(call.strictFields(alsoInBody: call.fields.query, refusesNull: true))
        do throws(OperationError) {
            let result = try await call.operations.collectExpired(isDryRun: isDryRun, call.caller)
            return result.response(counting: "expired_deleted", isDryRun: isDryRun)
        } catch {
            // A conflict means that collection is deferred because the cluster has not confirmed the time. Report it as
            // success, because some clients call this route before they read, and would fail on an error.
            guard case .conflict(let reason) = error.reason, error.cause == nil else { throw error }
            return .json(
                200, JSONValue.object(JSONObject([("deferred", .string(reason)), ("expired_deleted", 0)])).encoded())
        }
    }

    private static func listArchive(_ call: RouteCall) async throws -> APIResponse {
        let query = call.query
        let cursor = try PageCursor.read(call.query)
        var archive = try ArchiveQuery(
            namespace: query.text("namespace"), limit: query.unsigned("limit") ?? MemoryOperations.archivePageDefault,
            offset: query.unsigned("offset") ?? 0, after: cursor??.archivePosition())
        archive.reachesSubtree = try query.bool("subtree") ?? false
        let page = try await call.operations.archived(archive, containing: query.text("q") ?? "", call.caller)
        return try await call.response(
            page.value.fields(hasCursor: cursor != nil, PageCursor.init),
            lists: ["archived": ListMember(page.value.rows) { $0.value($1.json) }], at: page.stamp)
    }

    private static func archive(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(alsoInQuery: ["dry_run"], needsBody: true)
        let isDryRun = try call.isDryRun(fields)
        let ids = try fields.requiredTexts("ids")
        let reason = try fields.text("reason", default: "archive")
        let result = try await call.operations.archive(
            ids: ids, reason: reason, isDryRun: isDryRun, call.caller(fields))
        let archived = isDryRun ? [] : result.value.archived
        var body: JSONValue = [
            "archived": .strings(archived), "count": .count(archived.count), "missing": .strings(result.value.missing),
            "reason": .string(reason),
        ]
        if isDryRun { body = body.adding("dry_run", true).adding("would_archive", .strings(result.value.archived)) }
        return result.response(200, body)
    }

    private static func purge(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(alsoInBody: call.fields.query, refusesNull: true)
        let days = try fields.optionalInteger32("older_than_days") ?? call.query.integer("older_than_days")
        let namespace = try fields.optionalText("namespace") ?? call.query.text("namespace")
        let isDryRun = try call.isDryRun(fields)
        let result = try await call.operations.purgeArchive(
            olderThanDays: days, namespace: namespace, isDryRun: isDryRun, call.caller(fields))
        return result.response(counting: "purged", isDryRun: isDryRun)
    }

    private static func restore(_ call: RouteCall) async throws -> APIResponse {
        let result = try await call.operations.restore(id: call.parameter, call.caller)
        return result.response(200, ["id": .string(result.value), "restored": true])
    }

    private static func archiveStats(_ call: RouteCall) async throws -> APIResponse {
        let counts = try await call.operations.archiveCounts(call.caller)
        return try await call.response(
            ["archived_total": .count(counts.value.reduce(0) { $0 + $1.count })],
            lists: ["by_namespace": ListMember(counts.value) { $0.json }], at: counts.stamp)
    }
}

private enum Shapes {
    static let archived = Shape.memory.adding([
        "tags": .text.described("A JSON array, as text."), "archived_at": .time, "archive_reason": .text,
        "last_accessed_at": .time.orNull, "expires_at": .time.orNull,
    ]).named("ArchivedMemory")

    static let archiving: Shape = [
        "archived": .texts, "count": .count, "missing": .texts, "reason": .text, "dry_run?": .flag,
        "would_archive?": .texts,
    ]

    static func removal(counting name: String) -> Shape {
        [
            name: .count, "dry_run?": .flag, "would_delete?": .count,
            "memories?": Shape.list(["id": .text, "namespace": .text, "title": .text])
                .described("The first 1,000 memories that a dry run would remove."),
        ]
    }
}
