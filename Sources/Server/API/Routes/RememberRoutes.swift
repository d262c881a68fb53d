import APICodec
import HTTPServer
import JSON
import Operations

/// The route that stores a bare text.
enum RememberRoutes {
    static let all: [Route] = [
        Route(
            "POST", "/api/v2/remember", .write, remember, id: "remember", tag: .memories,
            summary: "Store a text, unless a memory already has it",
            body: Shapes.text,
            responses: [200: Shapes.remembered, 201: Shapes.remembered, 202: Shape.queuedAction])
    ]

    private static func remember(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        let namespace = try fields.optionalText("namespace") ?? "global"
        let text = try fields.requiredText("content")
        let caller = try call.claimant(fields)
        let result = try await call.operations.remember(
            text, in: namespace, source: fields.optionalText("source") ?? "api",
            pins: fields.optionalBool("pin") ?? false, metadata: fields.present("metadata") ?? [:],
            tags: fields.texts("tags"), ttlSeconds: fields.optionalInteger64("ttl_secs"),
            findsRelated: fields.optionalBool("related") ?? true, caller)
        switch result.value {
        case .done(let memory):
            let related = memory.related
            let body: JSONValue = [
                "created": .bool(memory.isNew), "id": .string(memory.id), "namespace": .string(namespace),
                "related": .array(
                    related.map { JSONValue.object($0.jsonObject).adding("version", .count(Int(clamping: $0.version))) }
                ),
            ]
            let hint = "if this replaces a related memory, send the same content to POST /api/v2/memories/{id}/correct"
            return result.response(
                memory.isNew ? 201 : 200,
                body.adding("hint", related.isEmpty ? nil : .string(hint))
                    .adding("warning", memory.warning.map(JSONValue.string)))
        case .waitsForApproval(let pendingID, let id):
            let renewal: ActionKind = fields.present("ttl_secs") == nil ? .promote : .update
            return result.response(202, MemoryRoutes.pendingJSON(id == nil ? .store : renewal, pendingID, id))
        }
    }
}

private enum Shapes {
    static let text: Shape = [
        "content": .text, "namespace?": .text, "source?": .choice(Validation.sources), "agent_id?": .text,
        "metadata?": .anyObject.described("The same text with other metadata or tags is another memory."),
        "tags?": .texts,
        "ttl_secs?": .integer.range(1...Int(Validation.ttlSecondsMax))
            .described("The lifetime from now on, also of a known text. Without it, the memory does not expire."),
        "pin?": .flag.described("Give it to agents at the start of every conversation."),
        "related?": .flag.described("False skips the search for related memories, so the response is faster."),
    ]

    static let remembered = Shape.object([
        "created": .flag, "id": .text, "namespace": .text,
        "related": Shape.list(.memory).described("Up to three similar current memories, which the text may replace."),
        "hint?": .text.described("How to replace a related memory."),
        "warning?": .text.described("The text looks like a credential, or is stored in another spelling."),
    ]).named("Remembered")
}
