import JSON
import Operations

/// The capabilities document of v0.6.3, which lists this node's features and models.
public enum Capabilities {
    public static let compatibleVersion = "0.6.3"

    /// Builds the document. Features that Mneme does not implement are reported as disabled.
    public static func json(_ operations: MemoryOperations, _ caller: Caller) async -> JSONValue {
        let (rules, hooks, pending) = await operations.governanceCounts(caller)
        let hasModel = operations.vectorModel != nil
        let features: JSONValue = [
            "keyword_search": true, "semantic_search": .bool(hasModel), "hybrid_recall": .bool(hasModel),
            "query_expansion": false, "auto_consolidation": false, "auto_tagging": false,
            "contradiction_analysis": false, "cross_encoder_reranking": .bool(operations.rerankerName != nil),
            "memory_reflection": false, "embedder_loaded": .bool(hasModel),
        ]
        return [
            "schema_version": "2", "tier": hasModel ? "semantic" : "keyword",
            "version": .string(compatibleVersion),
            "features": features,
            "models": [
                "embedding": .string(operations.embedderName ?? "none"),
                "embedding_dim": .integer(Int64(operations.vectorModel?.dimension ?? 0)), "llm": "none",
                "cross_encoder": .string(operations.rerankerName ?? "none"),
            ],
            "permissions": ["mode": "ask", "active_rules": .integer(Int64(rules)), "rule_summary": []],
            "hooks": ["registered_count": .integer(Int64(hooks)), "by_event": [:]],
            "compaction": ["enabled": false, "interval_minutes": .null, "last_run_at": .null, "last_run_stats": .null],
            "approval": [
                "subscribers": 0, "pending_requests": .integer(Int64(pending)), "default_timeout_seconds": 30,
            ],
            "transcripts": ["enabled": false, "total_count": 0, "total_size_mb": 0],
        ]
    }
}
