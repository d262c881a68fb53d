import Operations

/// The shapes that several files of routes use. Each file keeps its other shapes in a private `Shapes`.
extension Shape {
    static let tier = Shape.choice(["short", "mid", "long"]).named("Tier")
    static let relation = Shape.choice(Validation.relations).named("Relation")
    static let priority = Shape.integer.range(1...10)
    static let confidence = Shape.number.range(0...1)
    static let viewingNamespace = Shape.text.described(
        "The viewing namespace. The request sees only memories visible from it.")
    static let writtenTime = Shape.text.described(
        "RFC 3339, a date, or seconds since 1970. A time without an offset is UTC.")
    static let cursor = Shape.text.described(
        "Empty for the first page, then the previous page's `next`. Cannot be combined with `offset`.")
    static let next = Shape.text.orNull.described("Present if `cursor` was sent; null on the last page.")
    static let dryRun = Shape.flag.described("Report what would change without changing anything.")
    static let ifMatch: Shape = [
        "If-Match?": .text.described("An ETag. The request is refused if the version differs.")
    ]

    static let failureMembers: Shape = [
        "lease?": .text.described("With 409: the lease that is not held, as `NAME/TOKEN`."),
        "error": .text, "outcome?": .choice(["unknown"]), "committed?": .flag, "detail?": .text, "got?": .count,
        "needed?": .count, "reason?": .text,
    ]

    static let signature = object([
        "key": .text.described("The name of a signer."), "value": .text.described("Ed25519, in hex."),
    ])
    .named("Signature")

    static let memory = object([
        "id": .text, "tier": .tier, "namespace": .text, "title": .text, "content": .text, "tags": .texts,
        "priority": .integer, "confidence": .number, "source": .text, "access_count": .integer, "created_at": .time,
        "updated_at": .time, "last_accessed_at?": .time, "expires_at?": .time, "metadata": .anyObject,
        "attested?": .text.described("The signer whose signature was verified."),
        "version?": .count.described("The value for `If-Match`. Only with `versions`, and in related memories."),
        "warning?": .text.described("After an update, names ignored fields and other memories that it has affected."),
    ]).named("Memory")

    static let versionsFlag = flag.described("Include the `version` of each memory.")

    private static let scoreParts = object([
        "cosine": .number.orNull, "meaning": .number, "nearness": .number, "neighbours": .number, "standing": .number,
        "text_rank": .number.orNull, "words": .number, "reranker?": .number, "logit?": .number.orNull,
        "place_before?": .count, "time?": .number, "superseded?": .number,
    ]).named("ScoreParts")

    static let scoredMemory = memory.adding([
        "score": .number, "explain?": scoreParts, "snippet?": .text,
        "relevance?": .number.described("How closely it is related to the query, from 0 to 1. Only with `min_score`."),
        "content_truncated?": .flag.described("The content is only the snippet, to fit the token budget."),
        "followed_by?": .text.described("A later fact that may have replaced this one."),
        "superseded_by?": .text.described("The current memory, if this one is superseded."),
        "supersedes?": .text.described("The superseded match whose place and score this memory has taken."),
    ]).named("ScoredMemory")

    static let linkKey = object(["source_id": .text, "target_id": .text, "relation": .relation]).named("LinkKey")
    static let link = linkKey.adding([
        "created_at": .time, "attested?": .text, "signature?": .signature, "valid_until?": .time,
    ]).named("Link")
    static let namespaceCount = object(["namespace": .text, "count": .count]).named("NamespaceCount")

    static let pendingAction = object([
        "id": .text, "action_type": .choice(["store", "delete", "promote", "update"]), "memory_id": .text.orNull,
        "namespace": .text, "payload": .anyObject, "requested_by": .text, "requested_at": .time,
        "status": .pendingStatus, "decided_by?": .text, "decided_at?": .time,
        "approvals": .list(["agent_id": .text, "approved_at": .time]), "replaces?": memory.orNull,
    ]).named("PendingAction")
    static let pendingStatus = Shape.choice(["pending", "approved", "rejected"]).named("PendingStatus")

    static let policyLevel = Shape.choice(GovernancePolicy.Level.allCases.map(\.rawValue)).named("PolicyLevel")

    static let policy = object([
        "write": policyLevel, "promote?": policyLevel, "delete?": policyLevel,
        "attested?": .flag.described("Accept only signed memories."),
        "approver?": .either(.choice(["human"]), ["agent": .text], ["consensus": .count]),
    ]).named("Policy")

    static let memberPriority = Shape.integer.range(0...255)

    static let member = object([
        "id": .count, "address": .text, "role": .choice(MemberRole.allCases.map(\.rawValue)),
        "priority": memberPriority,
        "incarnation": .text.orNull, "replaces?": .count,
        "match_index": .count.orNull.described("Reported only by the leader."),
        "lag_entries": .count.orNull, "last_contact_ms": .count.orNull,
        "alive?": .flag.orNull.described("Whether the member responds to the leader. Every node reports it."),
        "region?": .text.orNull, "zone?": .text.orNull,
        "url?": .text.orNull.described("The base URL at which other shards reach the member."),
    ]).named("Member")

    static let keyMode = Shape.choice(["open", "optional", "required"]).named("KeyMode")

    static let queuedAction = object([
        "status": .text, "pending_id": .text, "action": .text, "reason": .text, "memory_id?": .text,
        "namespace?": .text,
    ]).adding(warning).named("QueuedAction")

    static let memoryFilter: Shape = [
        "namespace?": .text, "tier?": .tier, "limit?": .count.described("The default is \(MemoryRoutes.pageDefault)."),
        "min_priority?": .integer, "since?": .writtenTime, "until?": .writtenTime, "tags?": .text.described("One tag."),
        "agent_id?": .text.described("The author."), "subtree?": subtreeFlag, "filter?": filterText,
    ]

    static let filterText = Shape.text.described(#"A condition on `metadata` as JSON, such as {"user":"ann"}."#)
    static let filteredFlag = Shape.flag.described("Confirms that `filter` was applied.")
    static let subtreeFlag = Shape.flag.described("Include the descendants of `namespace`.")
    static let successorsFlag = flag.described("Add `superseded_by`.")
    static let memoryPage = object([
        "memories": .list(.memory), "count": .count, "filtered?": filteredFlag,
        "subtree?": .flag.described("Confirms that the parameter was applied."),
        "hint?": .text.described("If nothing was found, how many memories are below `namespace`."),
        "superseded_by?": .anyObject.described("The id of the current memory, by the id of each superseded one."),
    ]).adding(warning)

    static let vectorStatus = object([
        "count": .count, "memories": .count, "unlinked": .count, "memory_bytes": .count, "refused": .count,
        "last_refusal": .text.orNull, "passages?": .count,
    ]).named("VectorStatus")

    static let modelStatus = object([
        "current": .text.orNull, "next": .text.orNull, "answering": .text.orNull, "next_vectors": vectorStatus.orNull,
        "nodes": .list(["id": .count, "files": .texts, "loaded": .texts]), "warnings": .texts, "hint?": .text.orNull,
        "external?": .list(externalModel),
    ]).named("ModelStatus")

    static let externalModel = object([
        "model": .text, "name": .text, "endpoint": .text, "dimensions": .count, "query_prefix": .text,
        "document_prefix": .text, "max_input_bytes": .count, "problem": .text.orNull, "refused_count?": .count,
        "refused?": .list(["id?": .text, "space?": .texts, "key?": .text]),
    ]).named("ExternalModel")

    static let anyObjects = Shape.list(.anyObject)

    /// Gives a dictionary literal the type `Shape`, so that methods can be chained on it.
    static func object(_ shape: Shape) -> Shape { shape }
}
