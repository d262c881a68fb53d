import APICodec
import HTTPServer
import JSON
import Operations

/// The routes for forget, consolidate, expiry collection and the archive.
enum LifecycleRoutes {
    static let all = [
        Route("POST", "/api/v1/forget", .write, forget),
        Route("POST", "/api/v1/consolidate", .write, consolidate),
        Route("POST", "/api/v1/gc", .write, collect, optionHeaders: .ignored),
        Route("GET", "/api/v1/archive", .read, listArchive),
        Route("POST", "/api/v1/archive", .write, archive),
        Route("DELETE", "/api/v1/archive", .write, purge),
        Route("POST", "/api/v1/archive/{id}/restore", .write, restore),
        Route("GET", "/api/v1/archive/stats", .read, archiveStats),
    ]

    private static func forget(_ call: RouteCall) async throws -> APIResponse {
        let request = call.request
        // One v0.6.3 SDK sends the conditions in the query string, without a body.
        let isQuery = request.body.isEmpty && request.headers["content-type"] == nil && request.rawQuery != nil
        let known = ["namespace", "pattern", "tier", "tags", "dry_run"]
        let fields = try call.strictFields(query: known, body: known, needsBody: !isQuery, refusesNull: true)
        func text(_ key: String) throws -> String? { try fields.optionalText(key) ?? call.query.text(key) }
        let isList = fields.value("tags")?.arrayValue != nil
        let tags: [String]? = isList ? try fields.texts("tags") : try text("tags").map { [$0] }
        if tags?.isEmpty == true {
            throw APIFailure.badRequest("tags must not be empty: specify a tag, or omit the field")
        }
        let (tier, isDryRun) = try (fields.optionalTier("tier") ?? call.query.tier("tier"), call.isDryRun(fields))
        let result = try await call.operations.forget(
            namespace: text("namespace"), tier: tier, pattern: text("pattern"), tags: tags ?? [], isDryRun: isDryRun,
            call.caller(fields))
        return result.response(counting: "deleted", isDryRun: isDryRun)
    }

    private static func consolidate(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(
            body: ["ids", "title", "summary", "namespace", "tier", "agent_id"], needsBody: true)
        let ids = try fields.requiredTexts("ids")
        let result = try await call.operations.consolidate(
            ids: ids, title: fields.requiredText("title"), summary: fields.requiredText("summary"),
            namespace: fields.optionalText("namespace"), tier: fields.optionalTier("tier"),
            call.caller(fields).claiming(fields.optionalText("agent_id")))
        return result.response(201, ["consolidated": .count(ids.count), "id": .string(result.value)])
    }

    private static func collect(_ call: RouteCall) async throws -> APIResponse {
        let isDryRun = try call.isDryRun(call.strictFields(query: ["dry_run"], body: ["dry_run"], refusesNull: true))
        do throws(OperationError) {
            let result = try await call.operations.collectExpired(isDryRun: isDryRun, call.caller)
            return result.response(counting: "expired_deleted", isDryRun: isDryRun)
        } catch {
            // A conflict means that collection is deferred because the cluster has not confirmed the time. Report it as
            // success, because clients of earlier releases call this route before they read, and would fail on an
            // error.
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
        let fields = try call.strictFields(query: ["dry_run"], body: ["ids", "reason", "dry_run"], needsBody: true)
        let isDryRun = try call.isDryRun(fields)
        let (ids, reason) = try (fields.requiredTexts("ids"), fields.text("reason", default: "archive"))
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
        let known = ["older_than_days", "namespace", "dry_run"]
        let fields = try call.strictFields(query: known, body: known, refusesNull: true)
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
