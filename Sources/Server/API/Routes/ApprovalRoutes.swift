import HTTPServer
import JSON
import Operations

/// The routes for agent registration and for actions that await approval.
enum ApprovalRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/api/v1/agents", .read, agents, id: "listAgents", tag: .approvals,
            summary: "List the registered agents", query: ["limit?": .count, "offset?": .count],
            responses: [200: ["agents": .list(Shapes.known), "count": .count, "total?": .count, "truncated?": .flag]]),
        Route(
            "POST", "/api/v1/agents", .write, registerAgent, id: "registerAgent", tag: .approvals,
            summary: "Register an agent", body: Shapes.agent,
            responses: [201: Shapes.agent.adding(["id": .text, "registered": .flag])]),
        Route(
            "GET", "/api/v1/pending", .read, pending, id: "listPending", tag: .approvals,
            summary: "List pending and decided approval requests",
            query: ["status?": .pendingStatus, "limit?": .count, "cursor?": .cursor],
            responses: [200: ["pending": .list(.pendingAction), "count": .count, "next?": .next]], traits: [.gathered]),
        Route(
            "POST", "/api/v1/pending/{id}/approve", .approve, approve, id: "approve", tag: .approvals,
            summary: "Approve an action, or vote for it",
            responses: [200: Shapes.approved.adding(.warning), 202: Shapes.voted]),
        Route(
            "POST", "/api/v1/pending/{id}/reject", .approve, reject, id: "reject", tag: .approvals,
            summary: "Reject an action", responses: [200: ["id": .text, "rejected": .flag, "decided_by": .text]]),
    ]

    private static func agents(_ call: RouteCall) async throws -> APIResponse {
        let offset = try call.query.unsigned("offset") ?? 0
        let found = try await call.operations.agents(limit: call.query.unsigned("limit"), offset: offset, call.caller)
        let (agents, total) = found.value
        var fields: JSONValue = ["count": .count(agents.count)]
        if total - agents.count > offset { fields = fields.adding("total", .count(total)).adding("truncated", true) }
        return try await call.response(fields, lists: ["agents": ListMember(agents) { $0.json }], at: found.stamp)
    }

    private static func registerAgent(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.body()
        let agent = try fields.requiredText("agent_id")
        let type = try fields.requiredText("agent_type")
        let capabilities = try fields.texts("capabilities")
        let result = try await call.operations.registerAgent(
            id: agent, type: type, capabilities: capabilities, call.caller)
        return result.response(
            201,
            [
                "agent_id": .string(agent), "agent_type": .string(type), "capabilities": .strings(capabilities),
                "id": .string(result.value), "registered": true,
            ])
    }

    private static func pending(_ call: RouteCall) async throws -> APIResponse {
        let cursor = try PageCursor.read(call.query)
        let isByTime = call.operations.fleetView.isInFleet
        let page = try await call.operations.pending(
            status: call.query.text("status"), limit: call.query.unsigned("limit"),
            before: isByTime ? nil : cursor??.pendingPosition(), after: isByTime ? cursor??.archivePosition() : nil,
            call.caller)
        return try await call.response(
            page.value.fields(hasCursor: cursor != nil) { isByTime ? PageCursor($0.position) : PageCursor(after: $0) },
            lists: ["pending": ListMember(page.value.rows) { $0.pendingAction($1, withReplaced: true) }], at: page.stamp
        )
    }

    private static func approve(_ call: RouteCall) async throws -> APIResponse {
        let result = try await call.operations.approve(id: call.parameter, call.caller)
        switch result.value {
        case .executed(let memoryID, let decider):
            return result.response(
                200,
                [
                    "approved": true, "decided_by": .string(decider), "executed": true, "id": .string(call.parameter),
                    "memory_id": .nullable(memoryID),
                ])
        case .voted(let votes, let quorum):
            return result.response(
                202,
                [
                    "approved": false, "id": .string(call.parameter), "quorum": .count(quorum),
                    "reason": "consensus threshold not yet reached", "status": "pending", "votes": .count(votes),
                ])
        }
    }

    private static func reject(_ call: RouteCall) async throws -> APIResponse {
        let result = try await call.operations.reject(id: call.parameter, call.caller)
        return result.response(
            200, ["decided_by": .string(result.value), "id": .string(call.parameter), "rejected": true])
    }
}

private enum Shapes {
    static let agent: Shape = [
        "agent_id": .text, "agent_type": .text.described("`human`, `system` or `ai:NAME`."), "capabilities?": .texts,
    ]
    static let known = agent.adding(["registered_at": .time, "last_seen_at": .time]).named("Agent")
    static let approved: Shape = [
        "id": .text, "approved": .flag, "executed": .flag, "decided_by": .text, "memory_id": .text.orNull,
    ]
    static let voted: Shape = [
        "id": .text, "approved": .flag, "status": .pendingStatus, "votes": .count, "quorum": .count, "reason": .text,
    ]
}
