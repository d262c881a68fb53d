import Operations

/// The OpenAPI descriptions of the health, status, metrics, digest and MCP routes.
enum NodeDescriptions {
    private static let health = Shape.object([
        "status": .choice(["ok", "error"]), "service": .text, "version": .text, "embedder_ready": .flag,
        "federation_enabled": .flag,
    ]).named("Health")

    private static let unreadiness = Shape.choice(Unreadiness.allCases.map(\.rawValue))
    private static let passed: Shape = ["status": .text]

    private static let clusterHealth = Shape.object([
        "state": .choice(ClusterHealth.State.allCases.map(\.rawValue)), "summary": .text, "voters": .count,
        "voters_alive": .count.orNull, "failures_tolerated": .count.orNull, "silent": .list(.count), "ready": .flag,
        "zone_warning?": .text.orNull.described("Set if the loss of one zone would leave no majority."),
        "not_ready_reason": .text.orNull,
    ]).named("ClusterHealth")

    private static let capabilities: Shape = [
        "schema_version": .text, "tier": .text, "version": .text, "features": .map(.flag), "models": .anyObject,
        "permissions": .anyObject, "hooks": .anyObject, "compaction": .anyObject, "approval": .anyObject,
        "transcripts": .anyObject,
    ]

    private static let stats: Shape = [
        "total": .count, "by_tier": .list(["tier": .tier, "count": .count]), "by_namespace": .list(.namespaceCount),
        "expiring_soon": .count, "links_count": .count, "db_size_bytes": .count,
    ]

    private static let storage = Shape.object([
        "free_bytes": .count.orNull, "wanted_bytes": .count.orNull, "room_bytes": .count, "low": .flag,
        "problems": .texts,
        "parts": .map(["bytes": .count, "percent": .number, "budget_bytes": .count, "budget_percent": .number]),
    ]).named("StorageStatus")

    private static let vectors = Shape.object([
        "count": .count, "memories": .count, "unlinked": .count, "memory_bytes": .count, "refused": .count,
        "last_refusal": .text.orNull, "passages?": .count,
    ]).named("VectorStatus")

    private static let model = Shape.object([
        "current": .text.orNull, "next": .text.orNull, "answering": .text.orNull, "next_vectors": vectors.orNull,
        "nodes": .list(["id": .count, "files": .texts, "loaded": .texts]), "warnings": .texts, "hint?": .text.orNull,
        "external?": .list(externalModel),
    ]).named("ModelStatus")

    private static let externalModel = Shape.object([
        "model": .text, "name": .text, "endpoint": .text, "dimensions": .count, "query_prefix": .text,
        "document_prefix": .text, "max_input_bytes": .count, "problem": .text.orNull, "refused_count?": .count,
        "refused?": .list(["id?": .text, "space?": .texts, "key?": .text]),
    ]).named("ExternalModel")

    private static let modelChange = Shape.object([
        "model": .text, "state": .choice(["done", "under way"]), "warning": .text.orNull,
    ]).named("ModelChange")

    private static let tls = Shape.object([
        "clients": .text, "nodes": .text, "problems": .texts, "plain_nodes": .list(.count),
        "plain_clients": .list(["address": .text, "seconds_ago": .integer]),
        "certificates": .list(["use": .text, "fingerprint": .text, "expires_at": .text, "days_left": .integer]),
    ]).named("TLSStatus")

    private static let peer = Shape.object([
        "address": .text, "acked_at": .text.orNull, "acked_index": .count, "copying": .flag, "owed_changes": .count,
        "refused_changes": .count, "failures_in_a_row": .count.orNull, "last_problem": .text.orNull,
    ]).named("FederatedStore")

    private static let election = Shape.object([
        "at": .time, "term": .count, "leader_id": .count, "leaderless_ms": .count.orNull,
    ]).named("Election")

    private static let leaderState = Shape.object([
        "applied_index": .count, "digest_prefix": .text, "heard_ms_ago": .count, "same": .flag.orNull,
    ]).named("LeaderState")

    private static let status = Shape.object([
        "node_id": .count, "cluster_id": .text, "role": .text, "membership": .text, "term": .count,
        "leader_id": .count.orNull, "commit_index": .count, "applied_index": .count, "first_index": .count,
        "last_index": .count, "digest": .text, "log_bytes": .count, "uptime_ms": .count,
        "peers": .list(ClusterDescriptions.member), "keys": KeyDescriptions.authStatus, "storage": storage.orNull,
        "vectors": vectors.orNull, "tls": tls.orNull, "elections": .list(election), "leader_state": leaderState.orNull,
        "version?": .text, "cluster_identity?": .text.orNull, "model?": model, "health?": clusterHealth,
        "clock": ["error_ms": .integer, "disputed": .flag, "agreed_seconds_ago": .count.orNull],
        "federation": Shape.object(["quorum_writes": .count, "peers": .list(peer)]).orNull,
        "shard?": FleetDescriptions.shardStatus,
    ]).named("NodeStatus")

    private static let digests: Shape = [
        "recent": Shape.list(.list(.either(.count, .text))).described("Pairs of a log index and a digest."),
        "applied_index?": .count, "tables?": .list(["table": .text, "rows": .count, "digest": .text]),
    ]

    private static let call: Shape = [
        "jsonrpc": .choice(["2.0"]), "method": .text, "id?": .either(.text, .integer), "params?": .anyObject,
    ]
    private static let reply: Shape = [
        "jsonrpc": .choice(["2.0"]), "id?": .anything, "result?": .anyObject, "error?": .anyObject,
    ]

    private static func metrics(_ path: String, _ name: String, _ summary: String) -> RouteDescription {
        RouteDescription("GET \(path)", name, summary, responses: [200: .text]).with(
            \.mediaTypes.response, "text/plain")
    }

    static let all: [RouteDescription] = [
        RouteDescription(
            "GET /api/v1/health", "getHealth", "Check this node's health; needs no key and no leader",
            responses: [200: health, 503: health]),
        RouteDescription(
            "GET /livez", "getLiveness", "Check that this node runs; needs no key", responses: [200: passed]),
        RouteDescription(
            "GET /readyz", "getReadiness", "Check that this node knows a leader and has caught up; needs no key",
            responses: [200: passed, 503: ["status": .text, "reason": unreadiness, "error": .text]]),
        RouteDescription(
            "GET /api/v1/capabilities", "getCapabilities", "Read this node's features and models",
            responses: [200: capabilities]),
        RouteDescription("GET /api/v1/stats", "getStats", "Count memories and links", responses: [200: stats]),
        metrics("/metrics", "getMetrics", "Read all metrics, as Prometheus text"),
        metrics("/api/v1/metrics", "getMetricsV1", "The same as /metrics"),
        metrics("/cluster/v1/metrics", "getNodeMetrics", "Read the metrics except those named ai_memory_*"),
        RouteDescription(
            "GET /cluster/v1/status", "getStatus", "Read this node's status; needs no leader",
            responses: [200: status]),
        RouteDescription(
            "PUT /cluster/v1/model", "useModel", "Change the cluster's embedding model",
            body: [
                "name": .text, "force?": .flag.described("Proceed even if some members lack the model's files."),
                "endpoint?": .text.described("The URL of an OpenAI-compatible API that serves the model."),
                "query_prefix?": .text, "document_prefix?": .text,
                "max_input_bytes?": .count.described("Longer texts are sent in pieces. The default is 1024."),
            ], responses: [200: modelChange, 202: modelChange]
        ).changingSettings(),
        RouteDescription(
            "DELETE /cluster/v1/model", "clearModel", "Let each node's own settings choose its embedding model",
            responses: [200: ["cleared": .flag]]
        ).changingSettings(),
        RouteDescription(
            "GET /cluster/v1/model", "checkModel", "Check the embedding endpoint, and list the texts that it refused",
            responses: [200: model]),
        RouteDescription(
            "GET /cluster/v1/digests", "getDigests", "Read the digests used to compare replicas",
            query: ["tables?": .flag], responses: [200: digests]),
        RouteDescription(
            "GET /cluster/v1/digests/{table}", "getRowDigests", "Read the digest of each row of a table",
            query: ["offset?": .count, "limit?": .count],
            responses: [
                200: ["applied_index": .count, "rows": Shape.list(.texts).described("Pairs of a key and a digest.")]
            ]),
        RouteDescription("GET /api/v2/openapi.json", "getOpenAPI", "Read this document", responses: [200: .anyObject]),
        RouteDescription(
            "POST /mcp", "callMCP",
            "Send one MCP message; a notification gets 202, and `subscriptions/listen` gets an event stream",
            query: [
                "profile?": .choice(["core", "full", "team", "all", "agent"]), "tier?": .text, "namespace?": .text,
            ], body: call,
            responses: [200: reply]),
    ]
}
