import APICodec
import HTTPServer
import JSON
import Operations

/// The route that stores a correction.
enum CorrectionRoutes {
    static let all = [Route("POST", "/api/v2/memories/{id}/correct", .write, correct)]

    private static func correct(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(
            body: ["content", "title", "tier", "tags", "priority", "source", "metadata", "signature", "agent_id"],
            needsBody: true)
        var input = CorrectionInput(content: try fields.requiredText("content"))
        input.title = try fields.optionalText("title")
        input.tier = try fields.optionalTier("tier")
        input.tags = try fields.optionalTexts("tags")
        input.priority = try fields.optionalInteger32("priority")
        input.source = try fields.optionalText("source")
        input.metadata = fields.present("metadata")
        input.signature = try MemorySignature.parse(fields.value("signature"))
        let result = try await call.operations.correct(id: call.parameter, input, call.claimant(fields))
        return result.response(201, .object(result.value.jsonObject)).tagged(version: result.value.version)
    }
}
