import APICodec
/// Commands that find and count memories.
import Client
import ClusterTools
import JSON

enum FindingCommands {
    private static let filters: [Parameter] = [
        .namespace, .option("tags", help: "Only with this one tag"),
        .option("since", help: "Only if created at or after this time or day"),
        .option("until", help: "Only if created at or before this time or day"),
    ]
    private static let author = Parameter.option("agent-id", help: "Only of this agent [env: AI_MEMORY_AGENT_ID]")
    private static let viewpoint = Parameter.option("as-agent", help: "Only what an agent of this namespace may see")

    static let recall = Subcommand(
        "recall", "Recall the memories that fit a context best",
        [.argument("context", help: "What it is about; any word may occur").dashed] + filters + [
            .limit(10), viewpoint,
            .option("tier", "T", help: "keyword recalls by words alone; semantic also by meaning"),
            .option("budget-tokens", nil, .unsigned, help: "Stop before the memories exceed so many tokens"),
            .option("context-tokens", help: "Comma list of recent words, which steer the meaning"),
        ]
    ) { call in
        let found = try await recalled(call)
        let hits = found.rows("memories").compactMap(MemoryRecord.init)
        if hits.isEmpty, !call.wantsJSON { return Console.error("no memories found for: \(call.text("context"))") }
        call.answer(
            found,
            styled: hits.map { call.memoryText.recallLines($0) + "\n\n" }.joined()
                + "\(hits.count) memory(ies) recalled [\(found.string("mode").escapedLine)]")
    }

    private static func recalled(_ call: Call) async throws -> JSONValue {
        let store = try await call.collectedStore()
        let budget = call.integer("budget-tokens").map { JSONValue.count($0) }
        let nothing: JSONValue = ["count": 0, "memories": [], "mode": "keyword", "tokens_used": 0]
        // A node refuses these questions, which v0.6.3 answers with nothing.
        if budget == 0 || call.text("context").allSatisfy(\.isWhitespace) {
            return nothing.adding("budget_tokens", budget)
        }
        let question = JSONValue.present([
            "context": .optional(call["context"]), "namespace": .optional(call["namespace"]),
            "limit": .count(min(call.count("limit"), StoreLink.pageRowsMax)), "tags": .optional(call["tags"]),
            "since": .optional(call["since"]), "until": .optional(call["until"]),
            "as_agent": .optional(call["as-agent"]),
            "budget_tokens": budget,
        ])
        let isByWords = (call["tier"] ?? call.settings.value("tier")?.stringValue)?.lowercased() == "keyword"
        guard !isByWords, let recent = call.list("context-tokens") else {
            return try await store.send(
                "POST", "/api/v1/recall", question.adding("ranking", isByWords ? "keyword" : nil))
        }
        return try await store.tool(
            "recall", question.adding("context_tokens", .strings(recent)).adding("format", "json")
        )
        .keeping("budget_tokens", "count", "memories", "mode", "tokens_used")
    }

    static let search = Subcommand(
        "search", "Find the memories that contain all words",
        [.argument("query", help: "Words that must all occur").dashed] + filters + [
            .tier, .limit(20), author, viewpoint,
        ]
    ) { call in
        let (store, words, limit) = (try await call.store(), call.text("query"), call.count("limit"))
        let query =
            conditions(call) + [
                ("q", words), ("as_agent", call["as-agent"]), ("limit", "\(min(limit, StoreLink.pageRowsMax))"),
            ]
        let rows = words.allSatisfy(\.isWhitespace) ? [] : try await store.get("/api/v1/search", query).rows("results")
        if rows.count == StoreLink.pageRowsMax, limit > rows.count {
            Console.error("warning: a search gives the best \(rows.count); narrow it with -n, --since or --until")
        }
        show(rows, "results", counting: "result(s)", none: "no results for: \(words)", call)
    }

    static let list = Subcommand(
        "list", "List memories, highest priority first", filters + [.tier, .limit(20), .offset, author]
    ) { call in
        let rows = try await call.collectedStore().rows(
            "/api/v1/memories", "memories", conditions(call), limit: call.count("limit"), offset: call.count("offset"))
        show(rows, "memories", counting: "memory(ies)", none: "no memories stored", call)
    }

    private static func conditions(_ call: Call) -> [(String, String?)] {
        ["namespace", "tags", "since", "until"].map { ($0, call[$0]) } + [
            ("tier", call.knownTier), ("agent_id", call.namedAgent),
        ]
    }

    private static func show(_ rows: [JSONValue], _ key: String, counting unit: String, none: String, _ call: Call) {
        if rows.isEmpty, !call.wantsJSON { return Console.error(none) }
        let text = call.memoryText
        call.answer(
            .counted(key, rows),
            lines: rows.compactMap(MemoryRecord.init).map(text.line) + ["", "\(rows.count) \(unit)"])
    }

    static let stats = Subcommand("stats", "Count the memories by tier and namespace") { call in
        let stats = try await call.store().get("/api/v1/stats")
        guard !call.wantsJSON else {
            let lists = [("by_tier", "tier"), ("by_namespace", "namespace")].map { list, name in
                "\"\(list)\":[" + stats.rows(list).map { $0.text(inOrder: [name]) }.joined(separator: ",") + "]"
            }
            let numbers = ["total", "expiring_soon", "links_count", "db_size_bytes"].map {
                "\"\($0)\":\(stats.integer($0))"
            }
            return call.print("{" + ([numbers[0]] + lists + numbers.dropFirst()).joined(separator: ",") + "}")
        }
        let lines = [
            "total memories: \(stats.integer("total"))", "expiring within 1h: \(stats.integer("expiring_soon"))",
            "links: \(stats.integer("links_count"))", "database size: \(stats.integer("db_size_bytes")) bytes", "",
            "by tier:" + counts(stats.rows("by_tier"), by: "tier"), "",
            "by namespace:" + counts(stats.rows("by_namespace"), by: "namespace"),
        ]
        call.print(block: lines.joined(separator: "\n"))
    }

    /// An indented line for each row, each behind a line break.
    static func counts(_ rows: [JSONValue], by name: String) -> String {
        rows.map { "\n  \($0.string(name).escapedLine): \($0.integer("count"))" }.joined()
    }

    static let namespaces = Subcommand("namespaces", "List the namespaces, the fullest first") { call in
        let found = try await call.store().get("/api/v1/namespaces")
        let rows = found.rows("namespaces")
        if rows.isEmpty, !call.wantsJSON { return Console.error("no namespaces") }
        call.answer(
            found,
            block: call.table(rows, ["NAMESPACE": "namespace", "MEMORIES": "count"])
                ?? rows.map { "  \($0.string("namespace").escapedLine): \($0.integer("count")) memories" }.joined(
                    separator: "\n"))
    }
}
