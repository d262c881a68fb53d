import APICodec
import HTTPServer
import JSON
import Operations

/// The route that stores a correction.
enum CorrectionRoutes {
    static let all: [Route] = [
        Route(
            "POST", "/api/v2/memories/{id}/correct", .write, correct, id: "correctMemory", tag: .memories,
            summary: "Store a memory that supersedes this one", body: Shapes.correction,
            responses: [201: Shapes.corrected, 202: Shape.queuedAction], traits: [.versioned])
    ]

    private static func correct(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        var input = CorrectionInput(content: try fields.requiredText("content"))
        input.title = try fields.optionalText("title")
        input.tier = try fields.optionalTier("tier")
        input.tags = try fields.optionalTexts("tags")
        input.priority = try fields.optionalInteger32("priority")
        input.source = try fields.optionalText("source")
        input.metadata = fields.present("metadata")
        input.signature = try MemorySignature.parse(fields.value("signature"))
        let result = try await call.operations.correct(id: call.parameter, input, call.claimant(fields))
        switch result.value {
        case .done(let done):
            let body = JSONValue.object(done.memory.jsonObject).adding("warning", done.warning.map(JSONValue.string))
                .adding("related", done.copies.isEmpty ? nil : .array(done.copies.map(\.jsonWithVersion)))
            return result.response(201, body).tagged(version: done.memory.version)
        case .waitsForApproval(let pendingID, let id):
            return result.response(202, MemoryRoutes.pendingJSON(.store, pendingID, id))
        }
    }
}

private enum Shapes {
    static let corrected = Shape.memory.adding([
        "related?": Shape.list(.memory).described("Close copies of the corrected memory that are still current."),
        "warning?": .text.described("The text looks like a credential, was respelled, or drops most of the old text."),
    ]).named("Corrected")

    static let correction = Shape.object([
        "content": .text, "title?": .text.described("The default is the beginning of the content."), "tier?": .tier,
        "tags?": .texts, "priority?": .priority, "source?": .choice(Validation.sources), "metadata?": .anyObject,
        "signature?": .signature, "agent_id?": .text,
    ]).named("Correction")
}
