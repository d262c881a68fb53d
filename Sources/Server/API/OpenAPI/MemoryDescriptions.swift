import Operations

/// The OpenAPI descriptions of the routes that store, find and remove memories.
enum MemoryDescriptions {
    private static let conflict: Shape = ["error": .text, "current?": .memory, "lease?": .text]

    private static let change = Shape.object([
        "title?": .text, "content?": .text, "tier?": .tier, "namespace?": .text, "tags?": .texts,
        "priority?": .priority, "confidence?": .confidence, "expires_at?": .writtenTime, "metadata?": .anyObject,
        "signature?": .signature,
    ]).named("MemoryChange")

    private static let creation = change.adding([
        "title": .text.described("Unique in its namespace, at most \(Validation.titleCharactersMax) characters."),
        "content": .text.described("At most \(Validation.contentBytesMax) bytes."),
        "namespace?": .text.described("The default is `global`."), "source?": .choice(Validation.sources),
        "ttl_secs?": .integer.range(1...Int(Validation.ttlSecondsMax)), "agent_id?": .text,
        "scope?": .choice(Validation.scopes),
    ]).named("NewMemory")

    private static let remembered = Shape.object(["created": .flag, "id": .text, "namespace": .text]).named(
        "Remembered")

    private static let correction = Shape.object([
        "content": .text, "title?": .text.described("The default is the beginning of the content."), "tier?": .tier,
        "tags?": .texts, "priority?": .priority, "source?": .choice(Validation.sources), "metadata?": .anyObject,
        "signature?": .signature, "agent_id?": .text,
    ]).named("Correction")

    private static let receipt = Shape.object([
        "id": .text, "tier": .tier, "namespace": .text, "title": .text, "agent_id": .text, "attested?": .text,
        "potential_contradictions?": .texts.described("The ids of memories with similar titles."),
        "quorum_acks?": .count,
    ]).named("StoreReceipt")

    static let queued = Shape.object([
        "status": .text, "pending_id": .text, "action": .text, "reason": .text, "memory_id?": .text,
        "namespace?": .text,
    ]).named("QueuedAction")

    private static let filter: Shape = [
        "namespace?": .text, "tier?": .tier, "limit?": .count.described("The default is \(MemoryRoutes.pageDefault)."),
        "min_priority?": .integer, "since?": .writtenTime, "until?": .writtenTime, "tags?": .text.described("One tag."),
        "agent_id?": .text.described("The author."), "subtree?": subtree, "filter?": filterText,
    ]

    private static let filterText = Shape.text.described(#"A condition on `metadata` as JSON, such as {"user":"ann"}."#)
    private static let filtered = Shape.flag.described("Confirms `filter`, which an older node ignores.")
    private static let subtree = Shape.flag.described("Include the descendants of `namespace`.")
    private static let page: Shape = [
        "memories": .list(.memory), "count": .count, "filtered?": filtered,
        "subtree?": .flag.described("Confirms the parameter, which an older node ignores."),
        "hint?": .text.described("If nothing was found, how many memories are below `namespace`."),
    ]

    private static let listing: Shape = [
        "offset?": .count, "cursor?": .cursor,
        "order?": .choice(ListOrder.allCases.map(\.rawValue))
            .described("The default is `priority`. `expiry` leaves out memories that never expire."),
        "author?": .text.described("Like `agent_id`, but also matches the name with any `:pid-` suffix."),
        "total?": .flag.described("Count the memories of all pages."),
    ]
    private static let listed: Shape = [
        "next?": .next, "total?": .count.described("At most \(PageLimits.totalMax)."),
        "total_is_exact?": .flag.described("False if there are more than `total`."),
    ]

    static let memories: [RouteDescription] = [
        RouteDescription(
            "GET /api/v1/memories", "listMemories", "List memories by priority, last change or expiry",
            query: filter.adding(listing), responses: [200: page.adding(listed)]),
        RouteDescription(
            "POST /api/v1/memories", "storeMemory", "Store a memory, or merge it into the memory with the same title",
            body: creation, responses: [201: receipt, 202: queued, 409: conflict]
        ).with(\.headers, Shape.ifMatch.adding(["If-None-Match?": .text.described("`*`: only if the title is free.")]))
            .with(\.isVersioned, true),
        RouteDescription(
            "POST /api/v1/memories/bulk", "storeMemories", "Store up to 1000 memories", body: .list(creation),
            responses: [200: ["created": .count, "errors": .texts]]),
        RouteDescription(
            "GET /api/v1/memories/{id}", "getMemory", "Read a memory and its links, by its id or a unique prefix",
            responses: [200: Shape.memory.adding(["memory": .memory, "links": .list(.link)]).named("MemoryWithLinks")]
        ).with(\.isVersioned, true),
        RouteDescription(
            "PUT /api/v1/memories/{id}", "updateMemory", "Change the given fields of a memory", body: change,
            responses: [200: .memory, 202: queued, 409: conflict]
        ).with(\.headers, .ifMatch).with(\.isVersioned, true),
        RouteDescription(
            "POST /api/v2/remember", "remember", "Store a text without an expiry, unless a memory already has it",
            body: ["content": .text, "namespace?": .text, "source?": .choice(Validation.sources), "agent_id?": .text],
            responses: [200: remembered, 201: remembered, 202: queued]),
        RouteDescription(
            "POST /api/v2/memories/{id}/correct", "correctMemory", "Store a memory that supersedes this one",
            body: correction, responses: [201: .memory]
        ).with(\.isVersioned, true),
        RouteDescription(
            "DELETE /api/v1/memories/{id}", "deleteMemory", "Delete a memory",
            responses: [200: ["deleted": .flag], 202: queued, 409: conflict]
        ).with(\.headers, .ifMatch),
        RouteDescription(
            "POST /api/v1/memories/{id}/promote", "promoteMemory", "Move a memory to the long tier",
            responses: [200: ["id": .text, "promoted": .flag, "tier": .tier], 202: queued]),
    ]

    private static let question: Shape = [
        "context": .text.described("The query, in free text."), "namespace?": .text,
        "subtree?": subtree, "filter?": filterText,
        "limit?": .count.described("10 by default, at most 50."),
        "tags?": .text.described("One tag."), "tier?": .tier, "since?": .writtenTime, "until?": .writtenTime,
        "budget_tokens?": .count.described("The most tokens that the titles and contents may have together."),
        "ranking?": Shape.choice(RecallQuery.Ranking.allCases.map(\.rawValue)).named("Ranking"),
        "explain?": .flag.described("Include the components of each memory's score."),
        "touch?": .flag.described("If false, the recall does not count as an access."),
        "min_score?": .number.range(0...1)
            .described("Omit memories with a lower `relevance`. \(RecallQuery.usualMinScore) suits the default model."),
        "rerank?": .flag.described("Whether to rerank the best candidates. The default depends on the node."),
        "snippet?": .flag.described("Include the best-matching passage of each memory."),
        "all_shards?": .flag.described("In a fleet, ask every shard in reach instead of those that its index chooses."),
        "after?": .text.described("In a fleet, writes that the recall must see, as `SHARD:INDEX` with commas."),
        "utc_offset_minutes?": .integer.range(MemoryOperations.utcOffsetsMinutes)
            .described("How far the caller's clock is ahead of UTC, for words such as yesterday."),
    ]

    private static let recalled = Shape.object([
        "memories": .list(.scoredMemory), "count": .count,
        "mode": .text.described("`hybrid` or `keyword`, followed by `+rerank` if reranked."),
        "tokens_used": .count, "budget_tokens?": .count, "reranked?": .count, "filtered?": filtered,
        "shards_skipped?": .count.described("The shards in which a fleet's shared index knows of no good match."),
        "hint?": .text.described("Why hits may be missing: the token budget, the namespace, a shard, or no model."),
    ]).named("Recalled")

    private static let duplicate: Shape = [
        "is_duplicate": .flag, "threshold": .number, "candidates_scanned": .count, "suggested_merge": .text.orNull,
        "nearest": Shape.object(["id": .text, "namespace": .text, "title": .text, "similarity": .number]).orNull,
    ]

    static let search: [RouteDescription] = [
        RouteDescription(
            "GET /api/v1/search", "searchMemories", "Find the memories that contain all given words",
            query: Shape.object(["q": .text]).adding(filter),
            responses: [200: page.adding(["results": .list(.memory), "query": .text])]),
        RouteDescription(
            "GET /api/v1/recall", "recall", "Rank memories by relevance to a query", query: question,
            responses: [200: recalled]),
        RouteDescription(
            "POST /api/v1/recall", "recallByBody", "Recall with a request body, for long queries or several tags",
            body: question.adding([
                "tags?": .texts.described("A memory must have all of these tags."),
                "filter?": .anyObject.described("A condition on `metadata`."),
            ]).named("Question"),
            responses: [200: recalled]),
        RouteDescription(
            "POST /api/v1/check_duplicate", "checkDuplicate",
            "Find the most similar memory; requires an embedding model",
            body: ["title": .text, "content": .text, "namespace?": .text, "threshold?": .number],
            responses: [200: duplicate]),
    ]

    private static let archived = Shape.memory.adding([
        "tags": .text.described("A JSON array, as text."), "archived_at": .time, "archive_reason": .text,
        "last_accessed_at": .time.orNull, "expires_at": .time.orNull,
    ]).named("ArchivedMemory")

    private static let archiving: Shape = [
        "archived": .texts, "count": .count, "missing": .texts, "reason": .text, "dry_run?": .flag,
        "would_archive?": .texts,
    ]

    private static func removal(counting name: String) -> Shape {
        [name: .count, "dry_run?": .flag, "would_delete?": .count]
    }

    static let lifecycle: [RouteDescription] = [
        RouteDescription(
            "POST /api/v1/forget", "forgetMemories", "Remove all memories that meet every given condition",
            body: ["namespace?": .text, "pattern?": .text, "tier?": .tier, "tags?": .texts, "dry_run?": .dryRun],
            responses: [200: removal(counting: "deleted")]),
        RouteDescription(
            "POST /api/v1/consolidate", "consolidateMemories", "Replace several memories with a summary",
            body: [
                "ids": .texts, "title": .text, "summary": .text, "namespace?": .text, "tier?": .tier,
                "agent_id?": .text,
            ], responses: [201: ["id": .text, "consolidated": .count]]),
        RouteDescription(
            "POST /api/v1/gc", "collectExpired", "Remove expired memories", query: ["dry_run?": .dryRun],
            responses: [
                200: ["expired_deleted": .count, "dry_run?": .flag, "would_delete?": .count, "deferred?": .text]
            ]),
        RouteDescription(
            "GET /api/v1/archive", "listArchive", "List or search archived memories",
            query: [
                "namespace?": .text, "subtree?": subtree, "limit?": .count, "offset?": .count, "cursor?": .cursor,
                "q?": .text.described("Words that must all occur in the title, content or tags, in any case."),
            ],
            responses: [200: ["archived": .list(archived), "count": .count, "next?": .next]]),
        RouteDescription(
            "POST /api/v1/archive", "archiveMemories", "Move memories to the archive",
            body: ["ids": .texts, "reason?": .text, "dry_run?": .dryRun], responses: [200: archiving]),
        RouteDescription(
            "DELETE /api/v1/archive", "purgeArchive",
            "Permanently delete archived memories; all of them if no filter is given",
            query: ["older_than_days?": .count, "namespace?": .text, "dry_run?": .dryRun],
            responses: [200: removal(counting: "purged")]),
        RouteDescription(
            "POST /api/v1/archive/{id}/restore", "restoreMemory", "Restore a memory from the archive",
            responses: [200: ["id": .text, "restored": .flag]]),
        RouteDescription(
            "GET /api/v1/archive/stats", "getArchiveStats", "Count archived memories",
            responses: [200: ["archived_total": .count, "by_namespace": .list(.namespaceCount)]]),
    ]
}
