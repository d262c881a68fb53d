import APICodec
import HTTPServer
import JSON
import Operations

/// The v0.6.3 routes for health, capabilities, statistics and metrics.
enum InfoRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/api/v1/health", .open, health, id: "getHealth", tag: .node,
            summary: "Check this node's health; needs no key and no leader",
            responses: [200: Shapes.health, 503: Shapes.health]),
        Route(
            "GET", "/metrics", .monitor, metrics, id: "getMetrics", tag: .node,
            summary: "Read all metrics, as Prometheus text", responses: [200: .text], responseType: "text/plain"),
        Route(
            "GET", "/api/v1/metrics", .monitor, metrics, id: "getMetricsV1", tag: .node,
            summary: "The same as /metrics", responses: [200: .text], responseType: "text/plain"),
        Route(
            "GET", "/api/v1/capabilities", .open, capabilities, id: "getCapabilities", tag: .node,
            summary: "Read this node's features and models", responses: [200: Shapes.capabilities]),
        Route(
            "GET", "/api/v1/stats", .read, stats, id: "getStats", tag: .node, summary: "Count memories and links",
            responses: [200: Shapes.stats], traits: [.gathered]),
    ]

    private static func health(_ call: RouteCall) async throws -> APIResponse {
        let isHealthy = await call.admin.isHealthy(call.caller)
        return APIResponse(
            isHealthy ? 200 : 503,
            [
                "embedder_ready": .bool(call.operations.vectorModel != nil),
                "federation_enabled": .bool(call.operations.peers != nil),
                "service": "ai-memory", "status": isHealthy ? "ok" : "error",
                "version": .string(Capabilities.compatibleVersion),
            ])
    }

    /// Returns all metrics, sorted by name: the v0.6.3 families first, then Mneme's own.
    private static func metrics(_ call: RouteCall) async throws -> APIResponse {
        var text = PrometheusText()
        CompatibleMetrics.write(
            counts: await call.admin.metricCounts(call.caller), await call.admin.status(call.caller),
            to: &text)
        if let seconds = await call.admin.lastBackupSeconds(call.caller) {
            let name = "mneme_backup_timestamp_seconds"
            text.family(name, .gauge, "When the newest verified backup was made, or 0 if there is none.")
            text.sample(name, seconds)
        }
        return await NodeRoutes.metrics(after: text, call)
    }

    private static func capabilities(_ call: RouteCall) async throws -> APIResponse {
        .json(200, await Capabilities.json(call.operations, call.caller).encoded())
    }

    private static func stats(_ call: RouteCall) async throws -> APIResponse {
        let found = try await call.operations.stats(call.caller)
        let stats = found.value
        let fields: JSONValue = [
            "by_tier": .array(stats.byTier.map { ["count": .count($0.count), "tier": .string($0.tier.name)] }),
            "db_size_bytes": .integer(Int64(clamping: stats.databaseSizeBytes)),
            "expiring_soon": .count(stats.expiringSoon),
            "links_count": .count(stats.linksCount), "total": .count(stats.total),
        ]
        return try await call.response(
            fields, lists: ["by_namespace": ListMember(stats.byNamespace) { $0.json }], at: found.stamp)
    }
}

private enum Shapes {
    static let health = Shape.object([
        "status": .choice(["ok", "error"]), "service": .text, "version": .text, "embedder_ready": .flag,
        "federation_enabled": .flag,
    ]).named("Health")

    static let capabilities: Shape = [
        "schema_version": .text, "tier": .text, "version": .text, "features": .map(.flag), "models": .anyObject,
        "permissions": .anyObject, "hooks": .anyObject, "compaction": .anyObject, "approval": .anyObject,
        "transcripts": .anyObject,
    ]

    static let stats: Shape = [
        "total": .count, "by_tier": .list(["tier": .tier, "count": .count]), "by_namespace": .list(.namespaceCount),
        "expiring_soon": .count, "links_count": .count, "db_size_bytes": .count,
    ]
}
