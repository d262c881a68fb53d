import APICodec
import HTTPServer
import JSON
import Operations

/// The routes that store a bare text, and forget a fact.
enum RememberRoutes {
    static let all: [Route] = [
        Route(
            "POST", "/api/v2/remember", .write, remember, id: "remember", tag: .memories,
            summary: "Store a text, unless a memory already has it",
            body: Shapes.text,
            responses: [200: Shapes.remembered, 201: Shapes.remembered, 202: Shape.queuedAction]),
        Route(
            "POST", "/api/v2/memories/{id}/forget", .write, forget, id: "forgetMemory", tag: .memories,
            summary: "Archive a memory with the texts that it has replaced", body: ["agent_id?": .text],
            responses: [200: .warning.adding(["id": .text]), 202: Shape.queuedAction]),
    ]

    private static func forget(_ call: RouteCall) async throws -> APIResponse {
        let caller = try call.claimant(call.strictFields())
        let result = try await call.operations.forget(call.operations.liveTarget(call.parameter, caller), caller)
        switch result.value {
        case .done(let id): return result.response(200, ["id": .string(id)])
        case .waitsForApproval(let pendingID, let id):
            return result.response(202, MemoryRoutes.pendingJSON(.delete, pendingID, id))
        }
    }

    private static func remember(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        let namespace = try fields.optionalText("namespace") ?? "global"
        let text = try fields.requiredText("content")
        let caller = try call.claimant(fields)
        var fact = RememberInput(text, in: namespace, source: try fields.optionalText("source") ?? "api")
        fact.pins = try fields.optionalBool("pin") ?? false
        fact.metadata = fields.present("metadata") ?? [:]
        fact.tags = try fields.texts("tags")
        fact.ttlSeconds = try fields.optionalInteger64("ttl_secs")
        fact.findsRelated = try fields.optionalBool("related") ?? true
        fact.skipsCorrected = try fields.optionalBool("unless_corrected") ?? false
        if let date = try fields.optionalText("created_at") {
            guard let time = WrittenTime(date) else {
                throw APIFailure.badRequest("created_at must be a date, or a time in RFC 3339")
            }
            fact.statedAt = time.text
        }
        let result = try await call.operations.remember(fact, caller)
        switch result.value {
        case .done(let memory):
            let related = memory.related
            let body: JSONValue = [
                "created": .bool(memory.isNew), "id": .string(memory.id), "namespace": .string(namespace),
                "related": .array(related.map(\.jsonWithVersion)),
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

extension Memory {
    /// A memory in `related`, with which a client can make a conditional write.
    var jsonWithVersion: JSONValue { JSONValue.object(jsonObject).adding("version", .count(Int(clamping: version))) }
}

private enum Shapes {
    static let text: Shape = [
        "content": .text, "namespace?": .text, "source?": .choice(Validation.sources), "agent_id?": .text,
        "metadata?": .anyObject.described("The same text with other metadata or tags is another memory."),
        "tags?": .texts,
        "ttl_secs?": .integer.range(1...Int(Validation.ttlSecondsMax))
            .described("The lifetime from now on, also of a known text. Without it, the memory does not expire."),
        "created_at?": Shape.writtenTime.described(
            "The date of a past fact. Only the same date gives the same memory."),
        "unless_corrected?": .flag.described("Return the memory that has the text, even if it has been corrected."),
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
