import APICodec
import JSON
import Operations

/// The MCP tools for statistics and capabilities, and those that need a language model.
enum InfoTools {
    static let stats = Tool("stats", .reads, "Count the memories by tier and namespace.") { call in
        let stats = try await call.operations.stats(call.caller).value
        let tiers = stats.byTier.map { row -> JSONValue in ["count": .count(row.count), "tier": .string(row.tier.name)]
        }
        let namespaces = JSONValue.leading(stats.byNamespace) { $0.json }
        let result: JSONValue = [
            "by_namespace": .array(namespaces), "by_tier": .array(tiers),
            "db_size_bytes": .number(stats.databaseSizeBytes), "expiring_soon": .count(stats.expiringSoon),
            "links_count": .count(stats.linksCount), "total": .count(stats.total),
        ]
        return result.markingCut(to: namespaces.count, of: stats.byNamespace.count, as: "total_namespaces")
    }

    static let capabilities = Tool("capabilities", .reads, "Show which features and models this server has.") { call in
        await Capabilities.json(call.operations, call.caller).adding(
            "tier", call.featureTier.map { .string($0.rawValue) })
    }

    // A node has no language model, so the tools below fail here. `mneme mcp --tier smart` has one and handles them
    // itself.

    static let expandQuery = Tool(
        "expand_query", .reads, "Get related search terms from a language model. Smart tier and above.",
        [.text("query").required]
    ) { _ in throw withoutModel("query expansion") }

    static let autoTag = Tool(
        "auto_tag", .adds, "Have a language model add tags to a memory. Smart tier and above.", [.id]
    ) { _ in throw withoutModel("auto-tagging") }

    static let detectContradiction = Tool(
        "detect_contradiction", .reads, "Ask a language model whether two memories disagree. Smart tier and above.",
        [.text("id_a").required, .text("id_b").required]
    ) { _ in throw withoutModel("contradiction detection") }

    private static func withoutModel(_ feature: String) -> CallFailure {
        CallFailure(
            "\(feature) requires smart or autonomous tier (mneme mcp --tier smart, with Ollama or MNEME_LLM_URL)")
    }
}
