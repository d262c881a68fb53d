import Operations

/// The OpenAPI descriptions of the namespace, approval and message routes.
enum AgentDescriptions {
    private static let level = Shape.choice(GovernancePolicy.Level.allCases.map(\.rawValue)).named("PolicyLevel")

    static let policy = Shape.object([
        "write": level, "promote?": level, "delete?": level,
        "attested?": .flag.described("Accept only signed memories."),
        "approver?": .either(.choice(["human"]), ["agent": .text], ["consensus": .count]),
    ]).named("Policy")

    private static let subtreePolicies = Shape.list(["namespace": .text, "governance": policy])
        .described("The policies of the subtrees around the namespace, such as `team/**`, which also hold in it.")

    private static let standard = Shape.object([
        "namespace": .text, "standard_id": .text.orNull, "title?": .text, "content?": .text, "priority?": .integer,
        "governance?": policy, "warning?": .text, "subtree_policies?": subtreePolicies,
    ]).named("Standard")

    private static let inherited = Shape.object([
        "namespace": .text, "chain": .texts, "count": .count, "standards": .list(standard),
        "subtree_policies?": subtreePolicies,
    ]).named("InheritedStandards")

    private static let newStandard = Shape.object([
        "id?": .text.described("The memory to use as the standard. If omitted, a placeholder is created."),
        "parent?": .text,
        "governance?": policy,
    ]).named("NewStandard")

    private static let standardSet = Shape.object([
        "namespace": .text, "set": .flag, "standard_id": .text, "parent?": .text, "governance?": policy,
    ]).named("StandardReceipt")

    private static let cleared: Shape = ["namespace": .text, "cleared": .flag]

    private static let tree = Shape.object([
        "name": .text, "namespace": .text, "count": .count, "subtree_count": .count,
        "children": .list(.reference("NamespaceNode")),
    ]).named("NamespaceNode")

    static let namespaces: [RouteDescription] = [
        RouteDescription(
            "GET /api/v1/namespaces", "listNamespaces", "List namespaces; with `namespace`, read its standard",
            query: ["namespace?": .text, "inherit?": .flag],
            responses: [200: .either(["namespaces": .list(.namespaceCount)], standard, inherited)]),
        RouteDescription(
            "POST /api/v1/namespaces", "setStandardByBody", "Set the standard of the namespace in the body",
            body: newStandard.adding(["namespace": .text]), responses: [201: standardSet]),
        RouteDescription(
            "DELETE /api/v1/namespaces", "clearStandardByQuery", "Clear the standard of the namespace in the query",
            query: ["namespace": .text], responses: [200: cleared]),
        RouteDescription(
            "POST /api/v1/namespaces/{ns}/standard", "setStandard", "Set the standard and the policy of a namespace",
            body: newStandard, responses: [201: standardSet]),
        RouteDescription(
            "GET /api/v1/namespaces/{ns}/standard", "getStandard", "Read the standard of a namespace",
            query: ["inherit?": .flag.described("Include the standards of its ancestors.")],
            responses: [200: .either(standard, inherited)]),
        RouteDescription(
            "DELETE /api/v1/namespaces/{ns}/standard", "clearStandard", "Clear the standard of a namespace",
            responses: [200: cleared]),
        RouteDescription(
            "GET /api/v1/taxonomy", "getTaxonomy", "Read the namespaces as a tree",
            query: ["prefix?": .text, "depth?": .count, "limit?": .count],
            responses: [200: ["tree": tree, "total_count": .count, "truncated": .flag]]),
    ]

    private static let agent: Shape = [
        "agent_id": .text, "agent_type": .text.described("`human`, `system` or `ai:NAME`."), "capabilities?": .texts,
    ]
    private static let known = agent.adding(["registered_at": .time, "last_seen_at": .time]).named("Agent")
    private static let approved: Shape = [
        "id": .text, "approved": .flag, "executed": .flag, "decided_by": .text, "memory_id": .text.orNull,
    ]
    private static let voted: Shape = [
        "id": .text, "approved": .flag, "status": .pendingStatus, "votes": .count, "quorum": .count, "reason": .text,
    ]

    static let approvals: [RouteDescription] = [
        RouteDescription(
            "GET /api/v1/agents", "listAgents", "List the registered agents",
            query: ["limit?": .count, "offset?": .count],
            responses: [200: ["agents": .list(known), "count": .count, "total?": .count, "truncated?": .flag]]),
        RouteDescription(
            "POST /api/v1/agents", "registerAgent", "Register an agent", body: agent,
            responses: [201: agent.adding(["id": .text, "registered": .flag])]),
        RouteDescription(
            "GET /api/v1/pending", "listPending", "List pending and decided approval requests",
            query: ["status?": .pendingStatus, "limit?": .count, "cursor?": .cursor],
            responses: [200: ["pending": .list(.pendingAction), "count": .count, "next?": .next]]),
        RouteDescription(
            "POST /api/v1/pending/{id}/approve", "approve", "Approve an action, or vote for it",
            responses: [200: approved, 202: voted]),
        RouteDescription(
            "POST /api/v1/pending/{id}/reject", "reject", "Reject an action",
            responses: [200: ["id": .text, "rejected": .flag, "decided_by": .text]]),
    ]

    private static let newMessage: Shape = [
        "target_agent_id": .text, "title": .text, "payload": .text, "priority?": .priority, "tier?": .tier,
    ]
    private static let sent: Shape = [
        "id": .text, "from": .text, "to": .text, "namespace": .text, "tier": .tier, "delivered_at": .time,
    ]
    private static let message = Shape.object([
        "id": .text, "from": .text.orNull, "title": .text, "payload": .text, "priority": .integer, "tier": .tier,
        "read": .flag, "access_count": .integer, "created_at": .time,
    ]).named("Message")
    private static let inbox: Shape = [
        "agent_id": .text, "namespace": .text, "unread_only": .flag, "count": .count, "messages": .list(message),
    ]

    private static let newSubscription: Shape = [
        "url?": .text.described("Required unless `namespace` is given."), "namespace?": .text,
        "events?": .text.described("Comma-separated event names. The default is `*`."),
        "secret?": .text.described("Used to sign each delivery."),
        "namespace_filter?": .text, "agent_filter?": .text,
    ]
    private static let subscribed: Shape = [
        "id": .text, "url": .text, "events": .text, "agent_id": .text, "created_by": .text, "namespace?": .text.orNull,
        "namespace_filter": .text.orNull, "agent_filter": .text.orNull,
    ]
    private static let subscription = subscribed.adding([
        "created_at": .time, "dispatch_count": .count, "failure_count": .count,
    ]).named("Subscription")
    private static let removed: Shape = ["id": .text, "removed": .flag]

    private static let session: Shape = [
        "session_id": .text, "mode": .text, "count": .count, "memories": .list(.scoredMemory), "agent_id?": .text,
        "standard?": .memory, "standards?": .list(.memory),
    ]

    static let messages: [RouteDescription] = [
        RouteDescription(
            "POST /api/v1/notify", "notify", "Send a message to an agent", body: newMessage, responses: [201: sent]),
        RouteDescription(
            "GET /api/v1/inbox", "getInbox", "List an agent's messages",
            query: ["agent_id?": .text, "unread_only?": .flag, "limit?": .count], responses: [200: inbox]),
        RouteDescription(
            "POST /api/v1/subscriptions", "subscribe", "Subscribe a webhook", body: newSubscription,
            responses: [201: subscribed]),
        RouteDescription(
            "GET /api/v1/subscriptions", "listSubscriptions", "List subscriptions", query: ["agent_id?": .text],
            responses: [200: ["subscriptions": .list(subscription), "count": .count]]),
        RouteDescription(
            "DELETE /api/v1/subscriptions", "unsubscribeByQuery", "Delete a subscription by id or namespace",
            query: ["id?": .text, "namespace?": .text, "agent_id?": .text], responses: [200: removed]),
        RouteDescription(
            "DELETE /api/v1/subscriptions/{id}", "unsubscribe", "Delete a subscription", responses: [200: removed]),
        RouteDescription(
            "POST /api/v1/session/start", "startSession", "Get the memories and standards for a new session",
            body: ["namespace?": .text, "limit?": .count, "agent_id?": .text], responses: [200: session]),
    ]
}
