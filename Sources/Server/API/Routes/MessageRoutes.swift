import APICodec
import HTTPServer
import JSON
import Operations

/// The routes for messages, subscriptions and session start. They accept the field names of both the v0.6.3 server and
/// its SDKs.
enum MessageRoutes {
    static let all: [Route] = [
        Route(
            "POST", "/api/v1/notify", .notify, notify, optionHeaders: .idempotency, id: "notify", tag: .messages,
            summary: "Send a message to an agent", body: Shapes.newMessage, responses: [201: Shapes.sent]),
        Route(
            "GET", "/api/v1/inbox", .read, inbox, id: "getInbox", tag: .messages, summary: "List an agent's messages",
            query: ["agent_id?": .text, "unread_only?": .flag, "limit?": .count], responses: [200: Shapes.inbox]),
        Route(
            "POST", "/api/v1/subscriptions", .write, subscribe, id: "subscribe", tag: .messages,
            summary: "Subscribe a webhook", body: Shapes.newSubscription, responses: [201: Shapes.subscribed]),
        Route(
            "DELETE", "/api/v1/subscriptions", .write, unsubscribe, id: "unsubscribeByQuery", tag: .messages,
            summary: "Delete a subscription by id or namespace",
            query: Shapes.subscriptionChoice, responses: [200: Shapes.removed]),
        Route(
            "GET", "/api/v1/subscriptions", .read, subscriptions, id: "listSubscriptions", tag: .messages,
            summary: "List subscriptions", query: ["agent_id?": .text],
            responses: [200: ["subscriptions": .list(Shapes.subscription), "count": .count]], traits: [.gathered]),
        Route(
            "POST", "/api/v1/session/start", .read, startSession, id: "startSession", tag: .messages,
            summary: "Get the memories and standards for a new session",
            body: ["namespace?": .text, "limit?": .count, "agent_id?": .text], responses: [200: Shapes.session],
            traits: [.gathered]),
    ]
    /// A route that the v0.6.3 SDKs call, although the v0.6.3 server does not have it.
    static let sdkOnly: [Route] = [
        Route(
            "DELETE", "/api/v1/subscriptions/{id}", .write, unsubscribe, id: "unsubscribe", tag: .messages,
            summary: "Delete a subscription", responses: [200: Shapes.removed])
    ]

    private static func notify(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.body()
        let target = try fields.requiredText("target_agent_id", or: "to")
        let title = try fields.requiredText("title", or: "subject")
        let payload =
            try fields.optionalText("payload") ?? fields.optionalText("content") ?? fields.optionalText("body")
        let priority = try fields.optionalInteger64("priority") ?? 5
        let tierName = try fields.text("tier", default: Tier.mid.name)
        let caller = try claimant(fields, call)
        // v0.6.3 validates the target first.
        if let problem = Validation.agentID(target) { throw APIFailure.badRequest(problem) }
        guard let payload else { throw APIFailure.badRequest("payload or content is required") }
        guard let tier = Tier(name: tierName) else {
            throw APIFailure.badRequest("invalid tier: \(Validation.shortened(tierName))")
        }
        let result = try await call.operations.notify(
            target, title: title, payload: payload, priority: Int(priority), tier: tier, caller)
        let sent = result.value
        return result.response(
            201,
            [
                "delivered_at": .string(sent.deliveredAt), "from": .string(sent.sender), "id": .string(sent.id),
                "namespace": .string(sent.namespace), "tier": .string(tier.name), "to": .string(target),
            ])
    }

    private static func inbox(_ call: RouteCall) async throws -> APIResponse {
        let caller = try call.caller.claiming(call.query.text("agent_id"))
        let isUnreadOnly = try call.query.bool("unread_only") ?? false
        let found = try await call.operations.inbox(
            isUnreadOnly: isUnreadOnly, limit: call.query.unsigned("limit"), caller)
        let (owner, namespace, page) = found.value
        return try await call.response(
            [
                "agent_id": .string(owner), "count": .count(page.count), "namespace": .string(namespace),
                "unread_only": .bool(isUnreadOnly),
            ],
            lists: ["messages": ListMember(page.rows) { $0.value($1.messageJSON) }], at: found.stamp)
    }

    private static func startSession(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.body()
        let namespace = try fields.optionalText("namespace")
        let limit = try fields.optionalUnsigned("limit")
        let agent = try fields.optionalText("agent_id")
        let result = try await call.operations.startSession(
            namespace: namespace, limit: limit, call.caller(fields).claiming(agent))
        let start = result.value
        var body: JSONValue = [
            "count": .count(start.memories.count), "mode": "session_start", "session_id": .string(start.id),
        ]
        var lists = ["memories": ListMember(.loaded(start.memories)) { $0.hit(RecallHit(memory: $1, score: 0)) }]
        if start.standards.count == 1 { body = body.adding("standard", .object(start.standards[0].jsonObject)) }
        if start.standards.count > 1 { lists["standards"] = ListMember(.loaded(start.standards)) }
        return try await call.response(
            body.adding("agent_id", agent.map { .string($0) }), lists: lists, at: result.stamp)
    }

    private static func subscribe(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.body()
        var input = SubscriptionInput()
        input.url = try fields.optionalText("url") ?? fields.optionalText("callback_url")
        input.namespace = try fields.optionalText("namespace")
        input.secret = try fields.optionalText("secret")
        input.namespaceFilter = try fields.optionalText("namespace_filter")
        input.agentFilter = try fields.optionalText("agent_filter")
        // The SDKs send `events` as an array. The response uses the same type as the request.
        let isArray = fields.value("events")?.arrayValue != nil
        let names = isArray ? try fields.texts("events") : [try fields.text("events", default: input.events)]
        if !names.isEmpty { input.events = names.joined(separator: ",") }
        let result = try await call.operations.subscribe(input, claimant(fields, call))
        let made = result.value
        let eventNames = Validation.eventNames(input.events)
        let events: JSONValue =
            isArray ? .strings(eventNames) : .string(eventNames.joined(separator: ","))
        let body: JSONValue = [
            "agent_filter": .nullable(made.agentFilter), "agent_id": .string(made.agentFilter ?? made.createdBy),
            "created_by": .string(made.createdBy), "events": events, "id": .string(made.id),
            "namespace_filter": .nullable(made.namespaceFilter), "url": .string(made.url),
        ]
        return result.response(201, body.adding("namespace", made.namespaceFilter.map { .string($0) }))
    }

    private static func unsubscribe(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields(alsoInQuery: Shapes.subscriptionChoice.names)
        let id = call.parameter.isEmpty ? try call.query.text("id") : call.parameter
        let result = try await call.operations.unsubscribe(
            id: id, namespace: call.query.text("namespace"), call.caller.claiming(call.query.text("agent_id")))
        return result.response(200, ["id": .string(result.value ?? id ?? ""), "removed": .bool(result.value != nil)])
    }

    private static func subscriptions(_ call: RouteCall) async throws -> APIResponse {
        let found = try await call.operations.subscriptions(owner: call.query.text("agent_id"), call.caller)
        return try await call.response(
            ["count": .count(found.value.count)], lists: ["subscriptions": ListMember(found.value) { $0.json }],
            at: found.stamp)
    }

    /// Returns the caller with the `agent_id` claim from the body, or else from the query.
    private static func claimant(_ fields: BodyFields, _ call: RouteCall) throws -> Caller {
        let claimed = try fields.text("agent_id", default: "")
        return call.caller.claiming(claimed.isEmpty ? try call.query.text("agent_id") : claimed)
    }
}

private enum Shapes {
    static let subscriptionChoice: Shape = ["id?": .text, "namespace?": .text, "agent_id?": .text]

    static let newMessage: Shape = [
        "target_agent_id": .text, "title": .text, "payload": .text, "priority?": .priority, "tier?": .tier,
    ]
    static let sent: Shape = [
        "id": .text, "from": .text, "to": .text, "namespace": .text, "tier": .tier, "delivered_at": .time,
    ]
    static let message = Shape.object([
        "id": .text, "from": .text.orNull, "title": .text, "payload": .text, "priority": .integer, "tier": .tier,
        "read": .flag, "access_count": .integer, "created_at": .time,
    ]).named("Message")
    static let inbox: Shape = [
        "agent_id": .text, "namespace": .text, "unread_only": .flag, "count": .count, "messages": .list(message),
    ]

    static let newSubscription: Shape = [
        "url?": .text.described("Required unless `namespace` is given."), "namespace?": .text,
        "events?": .text.described("Comma-separated event names. The default is `*`."),
        "secret?": .text.described("Used to sign each delivery."),
        "namespace_filter?": .text, "agent_filter?": .text,
    ]
    static let subscribed: Shape = [
        "id": .text, "url": .text, "events": .text, "agent_id": .text, "created_by": .text, "namespace?": .text.orNull,
        "namespace_filter": .text.orNull, "agent_filter": .text.orNull,
    ]
    static let subscription = subscribed.adding([
        "created_at": .time, "dispatch_count": .count, "failure_count": .count,
    ]).named("Subscription")
    static let removed: Shape = ["id": .text, "removed": .flag]

    static let session: Shape = [
        "session_id": .text, "mode": .text, "count": .count, "memories": .list(.scoredMemory), "agent_id?": .text,
        "standard?": .memory, "standards?": .list(.memory),
    ]
}
