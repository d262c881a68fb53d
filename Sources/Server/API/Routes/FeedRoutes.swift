import APICodec
import HTTPServer
import JSON
import Operations

/// The routes with which another program keeps a copy of the store, and searches it.
enum FeedRoutes {
    static let all = [
        Route("GET", "/api/v2/feed", .read, page, optionHeaders: .ignored),
        Route("POST", "/api/v2/feed/query", .read, searchTerms, optionHeaders: .ignored),
    ]

    private static func page(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields(query: ["after", "limit", "wait", "vectors", "region"])
        var query = FeedQuery()
        if let text = try call.query.text("after"), !text.isEmpty {
            guard let position = FeedPosition(text) else {
                throw APIFailure.badRequest(
                    """
                    '\(Validation.shortened(text))' is not a position of the feed: send the position of the previous \
                    page, or omit after to start a new copy
                    """)
            }
            query.after = position
        }
        query.limit = try call.query.unsigned("limit") ?? query.limit
        query.advancesVectors = try call.query.bool("vectors") ?? true
        query.region = try call.query.text("region")
        let page = try await call.operations.feedPage(
            query, waitSeconds: call.query.unsigned("wait") ?? 0, call.caller)
        let weightBytes = page.value.bytes + 256 * (page.value.links.count + page.value.gone.count + 2)
        return try await call.response(weightBytes: weightBytes, at: page.stamp) { $0.feedPage(page.value) }
    }

    private static func searchTerms(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(body: ["text"], needsBody: true)
        let terms = try await call.operations.feedSearchTerms(fields.requiredText("text"), call.caller)
        let body: JSONValue = [
            "model": terms.embedded.map { ["name": .string($0.model)] } ?? .null,
            "vector": terms.embedded.map { .array($0.vector.map { .double(Double($0)) }) } ?? .null,
            "words": .strings(terms.words),
        ]
        return APIResponse(200, body, at: nil)
    }
}
