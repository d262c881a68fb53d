import APICodec
import Client
import ClusterTools
import JSON
import StoreAccess

/// The commands that find and count memories.
enum QueryCommands {
    private static let filters: [Parameter] = [
        .namespace, .option("tags", help: "Only memories with this tag"),
        .option("since", help: "Only memories created at or after this time or date"),
        .option("until", help: "Only memories created at or before this time or date"),
    ]
    private static let author = Parameter.option(
        "agent-id", help: "Only memories written by this agent [env: AI_MEMORY_AGENT_ID]")
    private static let asAgent = Parameter.option(
        "as-agent", help: "Only memories visible to an agent in this namespace")

    static let recall = Subcommand(
        "recall", "Find the memories most relevant to a context",
        [.argument("context", help: "A question or topic; any of its words may match").dashed] + filters + [
            .limit(10), asAgent,
            .option("tier", "T", help: "keyword matches words only; semantic also matches by meaning"),
            .option("budget-tokens", nil, .unsigned, help: "Maximum total size of the results, in tokens"),
            .option("context-tokens", help: "Comma-separated recent words that bias semantic recall"),
        ]
    ) { call in
        let found = try await recalled(call)
        guard !call.wantsJSON else { return call.print(found.text) }
        MemoryOutput.recalled(
            found.rows("memories").compactMap(MemoryRecord.init), context: call.text("context"),
            mode: found.string("mode"), barShowsScore: false)
    }

    private static func recalled(_ call: Invocation) async throws -> JSONValue {
        let store = try await call.collectedStore()
        let budget = call.integer("budget-tokens").map { JSONValue.count($0) }
        let nothing: JSONValue = ["count": 0, "memories": [], "mode": "keyword", "tokens_used": 0]
        // A node rejects these queries, while v0.6.3 returns an empty result.
        if budget == 0 || call.text("context").allSatisfy(\.isWhitespace) {
            return nothing.adding("budget_tokens", budget)
        }
        let request = JSONValue.present([
            "context": .optional(call["context"]), "namespace": .optional(call["namespace"]),
            "limit": .count(min(call.count("limit"), StoreClient.pageRowsMax)), "tags": .optional(call["tags"]),
            "since": .optional(call["since"]), "until": .optional(call["until"]),
            "as_agent": .optional(call["as-agent"]),
            "budget_tokens": budget,
        ])
        let isByWords = (call["tier"] ?? call.settings.value("tier")?.stringValue)?.lowercased() == "keyword"
        guard !isByWords, let recent = call.list("context-tokens") else {
            return try await store.send(
                "POST", "/api/v1/recall", request.adding("ranking", isByWords ? "keyword" : nil))
        }
        return try await store.tool(
            "recall",
            request.adding("context_tokens", .strings(recent)).adding("format", "json").adding("full_content", true)
        )
        .keeping("budget_tokens", "count", "memories", "missing_shards", "mode", "tokens_used")
    }

    static let search = Subcommand(
        "search", "Find memories that contain all given words",
        [.argument("query", help: "Words that must all occur").dashed] + filters + [
            .tier, .limit(20), author, asAgent,
        ]
    ) { call in
        let store = try await call.store()
        let words = call.text("query")
        let rows = try await call.limited { wanted in
            let query =
                try conditions(call) + [
                    ("q", words), ("as_agent", call["as-agent"]), ("limit", "\(min(wanted, StoreClient.pageRowsMax))"),
                ]
            return words.allSatisfy(\.isWhitespace) ? [] : try await store.get("/api/v1/search", query).rows("results")
        }
        if rows.count == StoreClient.pageRowsMax {
            Console.error(
                "warning: search returns only the best \(rows.count) results; narrow it with -n, --since or --until")
        }
        guard !call.wantsJSON else { return call.print(JSONValue.counted("results", rows).text) }
        MemoryOutput.found(rows.compactMap(MemoryRecord.init), query: words)
    }

    static let list = Subcommand(
        "list", "List memories, highest priority first", filters + [.tier, .limit(20), .offset, author]
    ) { call in
        let rows = try await call.limited {
            try await call.collectedStore().rows(
                "/api/v1/memories", "memories", conditions(call), limit: $0, offset: call.count("offset"))
        }
        guard !call.wantsJSON else { return call.print(JSONValue.counted("memories", rows).text) }
        MemoryOutput.listed(rows.compactMap(MemoryRecord.init))
    }

    private static func conditions(_ call: Invocation) throws -> [(String, String?)] {
        ["namespace", "tags", "since", "until"].map { ($0, call[$0]) } + [
            ("tier", try call.knownTier()), ("agent_id", call.namedAgent),
        ]
    }

    static let stats = Subcommand("stats", "Count memories by tier and namespace", [.partial]) { call in
        let stats = try await call.store().get("/api/v1/stats", [call.partial])
        guard !call.wantsJSON else {
            let lists = [("by_tier", "tier"), ("by_namespace", "namespace")].map { list, name in
                "\"\(list)\":[" + stats.rows(list).map { $0.text(inOrder: [name]) }.joined(separator: ",") + "]"
            }
            let numbers = ["total", "expiring_soon", "links_count", "db_size_bytes"].map {
                "\"\($0)\":\(stats.integer($0))"
            }
            var members: [String] = [numbers[0]] + lists + numbers.dropFirst()
            if let missing = stats["missing_shards"] { members.append("\"missing_shards\":\(missing.text)") }
            return call.print("{" + members.joined(separator: ",") + "}")
        }
        let lines = [
            "total memories: \(stats.integer("total"))", "expiring within 1h: \(stats.integer("expiring_soon"))",
            "links: \(stats.integer("links_count"))", "database size: \(stats.integer("db_size_bytes")) bytes", "",
            "by tier:" + counts(stats.rows("by_tier"), by: "tier"), "",
            "by namespace:" + counts(stats.rows("by_namespace"), by: "namespace"),
        ]
        call.print(block: lines.joined(separator: "\n"))
    }

    /// Formats one indented line per row, each preceded by a line break.
    static func counts(_ rows: [JSONValue], by name: String) -> String {
        rows.map { "\n  \($0.string(name).escapedLine): \($0.integer("count"))" }.joined()
    }

    static let namespaces = Subcommand("namespaces", "List namespaces, largest first", [.partial]) { call in
        let found = try await call.store().get("/api/v1/namespaces", [call.partial])
        let rows = found.rows("namespaces")
        if rows.isEmpty, !call.wantsJSON { return Console.error("no namespaces") }
        call.report(
            found,
            block: call.table(rows, ["NAMESPACE": "namespace", "MEMORIES": "count"])
                ?? rows.map { "  \($0.string("namespace").escapedLine): \($0.integer("count")) memories" }.joined(
                    separator: "\n"))
    }
}
