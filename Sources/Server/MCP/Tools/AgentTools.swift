import JSON
import Operations

/// The MCP tools for agents, messages and webhooks.
enum AgentTools {
    /// `agent_type` has no `enum` in the schema, because clients would enforce it and any list of models soon becomes
    /// outdated.
    static let register = Tool(
        "agent_register", .ensures, "Register an agent, as some policies and webhooks need.",
        [
            .text("agent_id").required, .text("agent_type", "human, system or ai:NAME.").required,
            .texts("capabilities").or([]),
        ]
    ) { call in
        let agent = try call.requiredName("agent_id")
        let type = try call.requiredName("agent_type")
        let capabilities = call.names("capabilities") ?? []
        let row = try await call.operations.registerAgent(
            id: agent, type: type, capabilities: capabilities, call.caller)
        return [
            "agent_id": .string(agent), "agent_type": .string(type), "capabilities": .strings(capabilities),
            "id": .string(row.value), "registered": true,
        ]
    }

    static let agents = Tool("agent_list", .reads, "List the registered agents.") { call in
        let (agents, total) = try await call.operations.agents(call.caller).value
        let rows = JSONValue.leading(agents) { $0.json }
        return JSONValue.counted("agents", rows).markingCut(to: rows.count, of: total, as: "total")
    }

    static let notify = Tool(
        "notify", .adds, "Send a message to the inbox of another agent.",
        [
            .text("target_agent_id").required, .text("title").required, .text("payload").required, .priority.or(5),
            .tier.or("mid"),
        ]
    ) { call in
        let target = try call.requiredName("target_agent_id")
        let title = try call.requiredName("title")
        let payload = try call.requiredText("payload")
        let tier = call.tier ?? .mid
        let priority = call.integer("priority") ?? 5
        if Int32(exactly: priority) == nil, let problem = Validation.priority(priority) { throw CallFailure(problem) }
        let sent = try await call.operations.notify(
            target, title: title, payload: payload, priority: priority, tier: tier, call.caller
        ).value
        return [
            "delivered_at": .string(sent.deliveredAt), "from": .string(sent.sender), "id": .string(sent.id),
            "namespace": .string(sent.namespace), "tier": .string(tier.name), "to": .string(target),
        ]
    }

    static let inbox = Tool(
        "inbox", .reads, "Read the messages to an agent. A message counts as read once its recipient recalls it.",
        [.text("agent_id", "Defaults to you."), .flag("unread_only"), .limit(50, max: 500), .fullContent]
    ) { call in
        let (owner, namespace, page) = try await call.operations.inbox(
            isUnreadOnly: call.flag("unread_only"), limit: call.integer("limit"), call.claimant
        ).value
        let messages = try await call.list("messages", page) { $0.value($1.messageJSON) }
        return messages.adding("agent_id", .string(owner)).adding("namespace", .string(namespace))
            .adding("unread_only", .bool(call.flag("unread_only")))
    }

    static let subscribe = Tool(
        "subscribe", .adds, "Call a webhook for each new memory. You must be a registered agent.",
        [
            .text("url", "https, or http on loopback.").required, .text("events").or("*"),
            .text("secret", "Signs each delivery."), .text("namespace_filter"), .text("agent_filter"),
        ], isOpenWorld: true
    ) { call in
        var input = SubscriptionInput()
        input.url = try call.requiredName("url")
        input.events = call.name("events") ?? input.events
        input.secret = call.text("secret")
        input.namespaceFilter = call.name("namespace_filter")
        input.agentFilter = call.name("agent_filter")
        // In v0.6.3, the HTTP route registers an unknown caller, but the tool rejects it.
        let agent = call.caller.name ?? "anonymous"
        guard try await call.operations.isRegistered(agent, call.caller) else {
            throw CallFailure("agent \"\(agent)\" is not registered; call memory_agent_register first")
        }
        let made = try await call.operations.subscribe(input, call.caller).value
        return [
            "agent_filter": .nullable(made.agentFilter), "created_by": .string(made.createdBy),
            "events": .string(input.events), "id": .string(made.id),
            "namespace_filter": .nullable(made.namespaceFilter),
            "url": .string(made.url),
        ]
    }

    static let unsubscribe = Tool("unsubscribe", .replaces, "End a webhook.", [.id]) { call in
        let id = try call.requiredName("id")
        let removed = try await call.operations.unsubscribe(id: id, namespace: nil, call.caller).value
        return ["id": .string(id), "removed": .bool(removed != nil)]
    }

    static let subscriptions = Tool("list_subscriptions", .reads, "List the webhooks with their delivery counts.") {
        call in
        let rows = try await call.operations.subscriptions(owner: nil, call.caller).value.map { row -> JSONValue in
            // Only the HTTP route repeats the filters under these names.
            var object = row.json.objectValue ?? JSONObject()
            for key in ["agent_id", "namespace"] { object[key] = nil }
            return .object(object)
        }
        return .counted("subscriptions", rows)
    }
}
