/// Health, capabilities, statistics and metrics, as v0.6.3 shows them.
import HTTP
import JSON
import Operations

enum InfoRoutes {
    static let all = [
        Route("GET", "/api/v1/health", .open, health),
        Route("GET", "/metrics", .open, metrics),
        Route("GET", "/api/v1/metrics", .open, metrics),
        Route("GET", "/api/v1/capabilities", .open, capabilities),
        Route("GET", "/api/v1/stats", .read, stats),
    ]
    private static let compatibleVersion = "0.6.3"

    private static func health(_ call: RouteCall) async throws -> APIResponse {
        let isHealthy = await call.operations.isHealthy(call.caller)
        return APIResponse(
            isHealthy ? 200 : 503,
            [
                "embedder_ready": .bool(call.operations.vectorModel != nil),
                "federation_enabled": .bool(call.operations.peers != nil),
                "service": "ai-memory", "status": isHealthy ? "ok" : "error", "version": .string(compatibleVersion),
            ])
    }

    /// The families are sorted by name: the compatible ones, then this server's own.
    private static func metrics(_ call: RouteCall) async throws -> APIResponse {
        var text = PrometheusText()
        CompatibleMetrics.write(memories: await call.operations.memoryCount(call.caller), to: &text)
        return await NodeRoutes.metrics(after: text, call)
    }

    /// It claims no feature that is not built.
    private static func capabilities(_ call: RouteCall) async throws -> APIResponse {
        let (rules, hooks, pending) = await call.operations.governanceCounts(call.caller)
        let hasModel = call.operations.vectorModel != nil
        let features: JSONValue = [
            "keyword_search": true, "semantic_search": .bool(hasModel), "hybrid_recall": .bool(hasModel),
            "query_expansion": false, "auto_consolidation": false, "auto_tagging": false,
            "contradiction_analysis": false, "cross_encoder_reranking": false, "memory_reflection": false,
            "embedder_loaded": .bool(hasModel),
        ]
        let body: JSONValue = [
            "schema_version": "2", "tier": hasModel ? "semantic" : "keyword",
            "version": .string(compatibleVersion),
            "features": features,
            "models": [
                "embedding": hasModel ? "sentence-transformers/all-MiniLM-L6-v2" : "none",
                "embedding_dim": .integer(Int64(call.operations.vectorModel?.dimension ?? 0)), "llm": "none",
                "cross_encoder": "none",
            ],
            "permissions": ["mode": "ask", "active_rules": .integer(Int64(rules)), "rule_summary": []],
            "hooks": ["registered_count": .integer(Int64(hooks)), "by_event": [:]],
            "compaction": ["enabled": false, "interval_minutes": .null, "last_run_at": .null, "last_run_stats": .null],
            "approval": [
                "subscribers": 0, "pending_requests": .integer(Int64(pending)), "default_timeout_seconds": 30,
            ],
            "transcripts": ["enabled": false, "total_count": 0, "total_size_mb": 0],
        ]
        return .json(200, body.encoded())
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
        return try await call.answer(
            fields, lists: ["by_namespace": ListMember(stats.byNamespace) { $0.json }], at: found.stamp)
    }
}
