import APICodec
import HTTPServer
import JSON
import Operations

/// The routes for search, recall (GET and POST) and the duplicate check.
enum SearchRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/api/v1/search", .read, search, id: "searchMemories", tag: .recall,
            summary: "Find the memories that contain all given words",
            query: Shapes.search,
            responses: [200: Shape.memoryPage.adding(["results": .list(.memory), "query": .text])], traits: [.gathered]),
        Route(
            "GET", "/api/v1/recall", .read, recallByQuery, id: "recall", tag: .recall,
            summary: "Rank memories by relevance to a query", query: Shapes.question, responses: [200: Shapes.recalled],
            traits: [.gathered]),
        Route(
            "POST", "/api/v1/recall", .read, recallByBody, id: "recallByBody", tag: .recall,
            summary: "Recall with a request body, for long queries or several tags",
            body: Shapes.question.adding([
                "tags?": .texts.described("A memory must have all of these tags."),
                "filter?": .anyObject.described("A condition on `metadata`."),
            ]).named("Question"), responses: [200: Shapes.recalled], traits: [.gathered]),
        Route(
            "POST", "/api/v1/check_duplicate", .read, checkDuplicate, id: "checkDuplicate", tag: .recall,
            summary: "Find the most similar memory; requires an embedding model",
            body: ["title": .text, "content": .text, "namespace?": .text, "threshold?": .number],
            responses: [200: Shapes.duplicate], traits: [.gathered]),
    ]

    private static func search(_ call: RouteCall) async throws -> APIResponse {
        let query = call.query
        var search = try SearchQuery(
            text: query.requiredText("q"), namespace: query.text("namespace"), tier: query.tier("tier"),
            limit: query.unsigned("limit") ?? MemoryRoutes.pageDefault, minPriority: query.integer("min_priority"),
            since: query.time("since"), until: query.time("until", isEnd: true), tag: query.text("tags"),
            agentID: query.text("agent_id"), asAgent: query.text("as_agent"))
        search.reachesSubtree = try query.bool("subtree") ?? false
        search.filter = try query.filter()
        let page = try await call.operations.search(search, call.caller)
        let fields: JSONValue = ["count": .count(page.value.count), "query": .string(search.text)]
        let rows = ListMember(page.value.rows)
        // The rows are repeated under `memories`, because one v0.6.3 SDK reads them there.
        return try await call.response(
            fields.adding("hint", (call.missingShardsHint ?? page.value.hint).map(JSONValue.string))
                .adding("superseded_by", MemoryRoutes.supersessions(in: page.value, call))
                .adding("warning", call.ignoredFields(besides: Shapes.search))
                .adding("subtree", search.reachesSubtree ? true : nil)
                .adding("filtered", search.filter == nil ? nil : true),
            lists: ["memories": rows, "results": rows], at: page.stamp)
    }

    private static func recallByQuery(_ call: RouteCall) async throws -> APIResponse {
        // In the GET form, a missing context is treated as an empty one.
        try await recall(call.query.text("context") ?? "", call.query, call)
    }

    private static func recallByBody(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.body()
        return try await recall(fields.requiredText("context"), fields, call)
    }

    private static func recall(
        _ text: String, _ fields: any RecallFields, _ call: RouteCall
    ) async throws -> APIResponse {
        let recallQuery = try RecallQuery(context: text, fields, isInFleet: call.operations.fleetView.isInFleet)
        let explains = try fields.bool("explain") ?? false
        let wantsVersions = try fields.bool("versions") ?? false
        let found = try await call.operations.recall(
            recallQuery, touches: fields.bool("touch") ?? true, reranks: fields.bool("rerank"), call.caller)
        let hits = found.value.hits
        let warning = call.ignoredFields(besides: Shapes.question, in: (fields as? BodyFields).map { [$0] })
        var fields: JSONValue = [
            "count": .count(hits.count), "mode": found.value.mode,
            "tokens_used": .count(found.value.tokensUsed),
        ]
        let hint = call.missingShardsHint ?? call.operations.hint(for: recallQuery, found.value)
        fields = fields.adding("hint", hint.map(JSONValue.string)).adding("warning", warning)
        fields = fields.adding("shards_skipped", found.value.skippedShardCount.map { .count($0) })
        if recallQuery.filter != nil { fields = fields.adding("filtered", true) }
        if recallQuery.wantsLaterFacts == true { fields = fields.adding("later_facts", true) }
        if explains { fields = fields.adding("reranked", found.value.rerankedCount.map { .count($0) }) }
        let rows = ListMember.loaded(weightBytes: hits.reduce(0) { $0 + $1.memory.estimatedBytes }) { writer in
            for hit in hits {
                writer.hit(
                    hit, explain: explains ? found.value.explanation(of: hit) : nil,
                    snippet: recallQuery.wantsPassages ? hit.snippet : nil, withVersion: wantsVersions)
            }
        }
        return try await call.response(
            fields.adding("budget_tokens", recallQuery.budgetTokens.map { .count($0) }), lists: ["memories": rows],
            at: found.stamp)
    }

    private static func checkDuplicate(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.body()
        let result = try await call.operations.checkDuplicate(
            title: fields.requiredText("title"), content: fields.requiredText("content"),
            namespace: fields.optionalText("namespace"), threshold: fields.optionalDouble("threshold"),
            call.caller(fields))
        let check = result.value
        let nearest = check.nearest.map { found -> JSONValue in
            let similarity = (Float(found.cosine) * 1_000).rounded() / 1_000
            return [
                "id": .string(found.memory.id), "namespace": .string(found.memory.namespace),
                "similarity": .double(Double(similarity)), "title": .string(found.memory.title),
            ]
        }
        return result.response(
            200,
            [
                "candidates_scanned": .count(check.nearest?.compared ?? 0), "is_duplicate": .bool(check.isDuplicate),
                "nearest": nearest ?? .null,
                "suggested_merge": .nullable(check.isDuplicate ? check.nearest?.memory.id : nil),
                "threshold": .double(Double(check.threshold)),
            ])
    }
}

private enum Shapes {
    static let search = Shape.object(["q": .text, "successors?": Shape.successorsFlag]).adding(Shape.memoryFilter)

    static let question: Shape = [
        "context": .text.described("The query, in free text."), "namespace?": .text,
        "subtree?": Shape.subtreeFlag, "filter?": Shape.filterText,
        "limit?": .count.described("10 by default, at most 50."),
        "tags?": .text.described("One tag."), "tier?": .tier, "since?": .writtenTime, "until?": .writtenTime,
        "budget_tokens?": .count.described("The most tokens that the titles and contents may have together."),
        "ranking?": Shape.choice(RecallQuery.Ranking.allCases.map(\.rawValue)).named("Ranking"),
        "explain?": .flag.described("Include the components of each memory's score."),
        "versions?": Shape.versionsFlag,
        "touch?": .flag.described("If false, the recall does not count as an access."),
        "min_score?": .number.range(0...1)
            .described("Omit memories with a lower `relevance`. \(RecallQuery.usualMinScore) suits the default model."),
        "rerank?": .flag.described("Whether to rerank the best candidates. The default depends on the node."),
        "snippet?": .flag.described("Include the best-matching passage of each memory."),
        "later_facts?": .flag.described(
            "By default, a later fact that probably replaces the best hit goes first. True also adds later facts that "
                + "resemble any hit, and false keeps the order of the scores."),
        "superseded?": .flag.described(
            "If false, a corrected memory is left out, and only its correction is returned."),
        "all_shards?": .flag.described("In a fleet, ask every shard in reach instead of those that its index chooses."),
        "after?": .text.described("In a fleet, writes that the recall must see, as `SHARD:INDEX` with commas."),
        "utc_offset_minutes?": .integer.range(MemoryOperations.utcOffsetsMinutes)
            .described("How far the caller's clock is ahead of UTC, for words such as yesterday."),
    ]

    static let recalled = Shape.object([
        "memories": .list(.scoredMemory), "count": .count,
        "mode": .text.described("`hybrid` or `keyword`, followed by `+rerank` if reranked."),
        "tokens_used": .count, "budget_tokens?": .count, "reranked?": .count, "filtered?": Shape.filteredFlag,
        "later_facts?": .flag.described("True if they were asked for."),
        "shards_skipped?": .count.described("The shards in which a fleet's shared index knows of no good match."),
        "hint?": .text.described("Why hits may be missing: the token budget, the namespace, a shard, or no model."),
    ]).adding(.warning).named("Recalled")

    static let duplicate: Shape = [
        "is_duplicate": .flag, "threshold": .number, "candidates_scanned": .count, "suggested_merge": .text.orNull,
        "nearest": Shape.object(["id": .text, "namespace": .text, "title": .text, "similarity": .number]).orNull,
    ]
}
