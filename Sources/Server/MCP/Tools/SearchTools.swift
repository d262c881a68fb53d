import APICodec
import JSON
import Operations

/// The MCP tools that recall, search and list memories.
enum SearchTools {
    private static let pageDefault = 20
    private static let pageMax = 200
    private static let filters: [Property] = [
        .tagFilter, .since, .until, .integer("min_priority").advanced, .subtree, .filter.advanced,
    ]

    static let recall = Tool(
        "recall", .reads,
        "Find the memories most relevant to a question or task. Use this first. "
            + "Only format json includes the content.",
        [
            .text("context", "In plain words.").required, .namespace, .limit(10, max: 50),
            .tagFilter, .tier.advanced, .since, .until, .viewingNamespace, .claimant, .fullContent,
            .integer("budget_tokens", "Stop before the hits exceed this.").with("minimum", 1).advanced,
            .texts("context_tokens", "Recent conversation words, to bias the ranking.").advanced, .format,
            .flag("explain", "Return JSON with each score's components.").advanced,
            .optionalFlag("rerank", "Rerank the best hits with a model: slower, more exact.").advanced,
            .minScore.advanced,
            .optionalFlag("later_facts", "Add later facts that resemble a hit.").advanced,
            .flag("snippet", "Quote the best passage of each hit.").advanced, .subtree, .filter.advanced,
        ]
    ) { call in
        var query = try RecallQuery(
            context: call.requiredText("context"), call, isInFleet: call.operations.fleetView.isInFleet)
        query.namespace = call.name("namespace")
        query.limit = call.limit(10, max: 50)
        query.asAgent = call.caller.asAgent
        query.isForTable = call.table != nil
        query.utcOffsetMinutes = call.utcOffsetMinutes
        if call.featureTier == .keyword { query.ranking = .keyword }
        let found = try await call.operations.recall(
            query, touches: true, recentContext: call.names("context_tokens")?.joined(separator: " "),
            reranks: call.bool("rerank"), prefersReranking: call.prefersReranking, call.claimant
        ).value
        let standards = try await call.operations.standards(afterRecallIn: query.namespace, call.caller)
        let hits = found.hits.filter { hit in !standards.contains { $0.id == hit.memory.id } }
        let rows = hits.map {
            scored($0.memory, $0.score).adding("explain", call.flag("explain") ? found.explanation(of: $0) : nil)
                .adding("relevance", $0.parts.relevance.map(JSONValue.double))
                .adding("snippet", call.flag("snippet") ? .string($0.snippet) : nil)
                .adding("content_truncated", $0.isContentTruncated ? true : nil)
                .adding("followed_by", $0.followedBy.map(JSONValue.string))
                .adding("superseded_by", $0.supersededBy.map(JSONValue.string))
                .adding("supersedes", $0.supersedes.map(JSONValue.string))
        }
        return ranked(rows, mode: found.mode, standards)
            .adding("reranked", call.flag("explain") ? found.rerankedCount.map { .count($0) } : nil)
            .adding("shards_skipped", found.skippedShardCount.map { .count($0) })
            .adding("tokens_used", .count(found.tokensUsed))
            .adding("hint", call.operations.hint(for: query, found).map(JSONValue.string))
            .adding("budget_tokens", query.budgetTokens.map { .count($0) })
    }

    static let search = Tool(
        "search", .reads, "Find memories that contain all given words, such as a name or error code.",
        [
            .text("query").required, .namespace, .tier.advanced, .limit(pageDefault, max: pageMax), .author,
            .viewingNamespace, .format, .fullContent,
        ] + filters
    ) { call in
        let limit = call.limit(pageDefault, max: pageMax)
        var query = try SearchQuery(
            text: call.requiredText("query"), namespace: call.name("namespace"), tier: call.tier, limit: limit + 1,
            minPriority: call.integer("min_priority"), since: call.time("since"),
            until: call.time("until", isEnd: true), tag: call.singleTag(), agentID: call.name("agent_id"),
            asAgent: call.caller.asAgent)
        query.reachesSubtree = call.flag("subtree")
        query.filter = try call.filter()
        return try await memories("results", call.operations.search(query, call.caller).value, limit: limit, call)
    }

    static let list = Tool(
        "list", .reads, "Browse memories, highest priority first.",
        [
            .namespace, .tier.advanced, .limit(pageDefault, max: pageMax), .integer("offset"), .author, .format,
            .fullContent,
        ] + filters
    ) { call in
        let limit = call.limit(pageDefault, max: pageMax)
        var query = try ListQuery(
            namespace: call.name("namespace"), tier: call.tier, limit: limit + 1, offset: call.integer("offset") ?? 0,
            minPriority: call.integer("min_priority"), since: call.time("since"),
            until: call.time("until", isEnd: true), tag: call.singleTag(), agentID: call.name("agent_id"))
        query.reachesSubtree = call.flag("subtree")
        query.filter = try call.filter()
        return try await memories("memories", call.operations.list(query, call.caller).value, limit: limit, call)
    }

    static let startSession = Tool(
        "session_start", .reads,
        "Get the namespace rules and the most important memories. Call it at session start.",
        [.namespace, .limit(10, max: 50), .format, .fullContent]
    ) { call in
        let start = try await call.operations.startSession(
            namespace: call.name("namespace"), limit: call.integer("limit"), call.caller
        ).value
        return ranked(start.memories.map { scored($0, 0) }, mode: "session_start", start.standards)
    }

    static let checkDuplicate = Tool(
        "check_duplicate", .reads, "Before storing, find the most similar memory. Needs the embedding model.",
        [
            .text("title").required, .text("content").required, .namespace,
            .number("threshold").or(0.85).within(0.5, 1.0),
        ]
    ) { call in
        let title = try call.requiredText("title")
        let content = try call.requiredText("content")
        let check: DuplicateCheck
        do throws(OperationError) {
            check = try await call.operations.checkDuplicate(
                title: title, content: content, namespace: call.name("namespace"), threshold: call.number("threshold"),
                call.caller
            ).value
        } catch {
            guard error.cause == .embedderNotLoaded else { throw CallFailure(error) }
            throw CallFailure("memory_check_duplicate requires the embedder, and none is loaded")
        }
        func rounded(_ value: Double) -> JSONValue { .double((value * 1_000).rounded() / 1_000) }
        let nearest = check.nearest.map { found -> JSONValue in
            [
                "id": .string(found.memory.id), "namespace": .string(found.memory.namespace),
                "similarity": rounded(Double(found.cosine)), "title": .string(found.memory.title),
            ]
        }
        let merge = check.isDuplicate ? check.nearest?.memory.id : nil
        return [
            "candidates_scanned": .count(check.nearest?.compared ?? 0), "is_duplicate": .bool(check.isDuplicate),
            "nearest": nearest ?? .null, "suggested_merge": .nullable(merge),
            "threshold": rounded(Double(check.threshold)),
        ]
    }

    /// Encodes a page of memories. The table formats do not show content, so for them the content is dropped and does
    /// not count toward the list's size limit.
    private static func memories(
        _ key: String, _ page: Page<Memory>, limit: Int, _ call: ToolCall
    ) async throws -> JSONValue {
        let isTable = call.table != nil
        return try await call.list(key, page, limit: limit) { writer, row in
            var memory = row
            if isTable {
                memory.title = ShownMemory(row).title
                memory.content = ""
            }
            writer.memory(memory)
        }.adding("hint", page.hint.map(JSONValue.string))
    }

    private static func scored(_ memory: Memory, _ score: Double) -> JSONValue {
        JSONValue.object(memory.jsonObject).adding("score", .double(score))
    }

    private static func ranked(_ rows: [JSONValue], mode: JSONValue, _ standards: [Memory]) -> JSONValue {
        let result = JSONValue.counted("memories", rows).adding("mode", mode)
        let shown = standards.map { JSONValue.object($0.jsonObject) }
        return shown.count > 1 ? result.adding("standards", .array(shown)) : result.adding("standard", shown.first)
    }
}
