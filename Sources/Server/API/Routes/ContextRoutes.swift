import APICodec
import HTTPServer
import JSON
import Operations

/// The route that gives an application the memories for a prompt, as text.
enum ContextRoutes {
    static let all: [Route] = [
        Route(
            "POST", "/api/v2/context", .read, context, id: "getContext", tag: .recall,
            summary: "Get a namespace's pinned and matching facts as text for a prompt",
            body: [
                "namespace": .text,
                "query?": .text.described("The user's message. Without it, only pins are returned."),
                "filter?": .anyObject.described("A condition on `metadata`."),
                "budget_tokens?": .integer.range(PromptContext.budgetsTokens)
                    .described("\(PromptContext.budgetTokensDefault) by default. A token counts as three bytes."),
                "utc_offset_minutes?": .integer.range(MemoryOperations.utcOffsetsMinutes)
                    .described("How far the user's clock is ahead of UTC."),
            ],
            responses: [
                200: [
                    "text": .text.described("Empty if nothing is pinned and nothing matches."),
                    "ids": .texts.described("The memories in the text, in order."),
                    "warning?": .text.described("Pinned facts were left out."),
                ]
            ], traits: [.gathered])
    ]

    private static func context(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        _ = try fields.requiredText("namespace")
        let query = try RecallQuery(context: fields.optionalText("query") ?? "", fields, isInFleet: false)
        let found = try await PromptContext.of(query, on: call.operations, as: call.caller)
        let body: JSONValue = ["ids": .strings(found.value.ids), "text": .string(found.value.text)]
        return found.response(200, body.adding("warning", found.value.warning.map(JSONValue.string)))
    }
}
