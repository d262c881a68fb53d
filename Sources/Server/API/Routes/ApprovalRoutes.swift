import HTTPServer
import JSON
import Operations

/// The routes for agent registration and for actions that await approval.
enum ApprovalRoutes {
    static let all = [
        Route("GET", "/api/v1/agents", .read, agents),
        Route("POST", "/api/v1/agents", .write, registerAgent),
        Route("GET", "/api/v1/pending", .read, pending),
        Route("POST", "/api/v1/pending/{id}/approve", .approve, approve),
        Route("POST", "/api/v1/pending/{id}/reject", .approve, reject),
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
        let (agent, type) = try (fields.requiredText("agent_id"), fields.requiredText("agent_type"))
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
        let isByTime = call.operations.isInFleet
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
