import APICodec
import HTTPServer
import JSON
import Operations

/// The route that stores a bare text.
enum RememberRoutes {
    static let all: [Route] = [
        Route(
            "POST", "/api/v2/remember", .write, remember, id: "remember", tag: .memories,
            summary: "Store a text without an expiry, unless a memory already has it",
            body: ["content": .text, "namespace?": .text, "source?": .choice(Validation.sources), "agent_id?": .text],
            responses: [200: Shapes.remembered, 201: Shapes.remembered, 202: Shape.queuedAction])
    ]

    private static func remember(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(body: ["content", "namespace", "source", "agent_id"], needsBody: true)
        let namespace = try fields.optionalText("namespace") ?? "global"
        let result = try await call.operations.remember(
            fields.requiredText("content"), in: namespace, source: fields.optionalText("source") ?? "api",
            call.claimant(fields))
        switch result.value {
        case .done(let memory):
            return result.response(
                memory.isNew ? 201 : 200,
                ["created": .bool(memory.isNew), "id": .string(memory.id), "namespace": .string(namespace)])
        case .waitsForApproval(let pendingID, let id):
            return result.response(202, MemoryRoutes.pendingJSON(id == nil ? .store : .promote, pendingID, id))
        }
    }
}

private enum Shapes {
    static let remembered = Shape.object(["created": .flag, "id": .text, "namespace": .text]).named(
        "Remembered")
}
