/// Forgetting, consolidating, collecting, and the archive.
import HTTP
import JSON
import Operations

enum LifecycleRoutes {
    static let all = [
        Route("POST", "/api/v1/forget", .write, forget),
        Route("POST", "/api/v1/consolidate", .write, consolidate),
        Route("POST", "/api/v1/gc", .write, collect, terms: .ignored),
        Route("GET", "/api/v1/archive", .read, listArchive),
        Route("POST", "/api/v1/archive", .write, archive),
        Route("DELETE", "/api/v1/archive", .write, purge),
        Route("POST", "/api/v1/archive/{id}/restore", .write, restore),
        Route("GET", "/api/v1/archive/stats", .read, archiveStats),
    ]

    private static func forget(_ call: RouteCall) async throws -> APIResponse {
        let request = call.request
        let asked: (namespace: String?, tier: Tier?, pattern: String?)
        // One SDK sends the conditions as a query without a body.
        if request.body.isEmpty, !request.bodyExceedsLimit, request.headers["content-type"] == nil,
            request.rawQuery != nil
        {
            asked = try (call.query.text("namespace"), call.query.tier("tier"), call.query.text("pattern"))
        } else {
            let fields = try call.body()
            asked = try (fields.optionalText("namespace"), fields.optionalTier("tier"), fields.optionalText("pattern"))
        }
        let result = try await call.operations.forget(
            namespace: asked.namespace, tier: asked.tier, pattern: asked.pattern, call.caller)
        return result.answer(200, ["deleted": .count(result.value)])
    }

    private static func consolidate(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.body()
        let ids = try fields.requiredTexts("ids")
        let result = try await call.operations.consolidate(
            ids: ids, title: fields.requiredText("title"), summary: fields.requiredText("summary"),
            namespace: fields.optionalText("namespace"), tier: fields.optionalTier("tier"),
            call.caller.claiming(fields.optionalText("agent_id")))
        return result.answer(201, ["consolidated": .count(ids.count), "id": .string(result.value)])
    }

    private static func collect(_ call: RouteCall) async throws -> APIResponse {
        let result = try await call.operations.collectExpired(call.caller)
        return result.answer(200, ["expired_deleted": .count(result.value)])
    }

    private static func listArchive(_ call: RouteCall) async throws -> APIResponse {
        let (query, cursor) = (call.query, try PageCursor.read(call.query))
        let page = try await call.operations.archived(
            namespace: query.text("namespace"), limit: query.unsigned("limit"), offset: query.unsigned("offset") ?? 0,
            after: cursor??.archivePosition(), call.caller)
        return try await call.answer(
            page.value.fields(hasCursor: cursor != nil, PageCursor.init),
            lists: ["archived": ListMember(page.value.rows) { $0.value($1.json) }], at: page.stamp)
    }

    private static func archive(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.body()
        let (ids, reason) = try (fields.requiredTexts("ids"), fields.text("reason", default: "archive"))
        let result = try await call.operations.archive(ids: ids, reason: reason, call.caller)
        let (archived, missing) = result.value
        return result.answer(
            200,
            [
                "archived": .strings(archived), "count": .count(archived.count), "missing": .strings(missing),
                "reason": .string(reason),
            ])
    }

    private static func purge(_ call: RouteCall) async throws -> APIResponse {
        let result = try await call.operations.purgeArchive(
            olderThanDays: call.query.integer("older_than_days"), call.caller)
        return result.answer(200, ["purged": .count(result.value)])
    }

    private static func restore(_ call: RouteCall) async throws -> APIResponse {
        let result = try await call.operations.restore(id: call.parameter, call.caller)
        return result.answer(200, ["id": .string(result.value), "restored": true])
    }

    private static func archiveStats(_ call: RouteCall) async throws -> APIResponse {
        let counts = try await call.operations.archiveCounts(call.caller)
        return try await call.answer(
            ["archived_total": .count(counts.value.reduce(0) { $0 + $1.count })],
            lists: ["by_namespace": ListMember(counts.value) { $0.json }], at: counts.stamp)
    }
}
