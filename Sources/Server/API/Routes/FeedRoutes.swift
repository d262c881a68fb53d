import APICodec
import HTTPServer
import JSON
import Operations

/// The routes with which another program keeps a copy of the store, and searches it.
enum FeedRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/api/v2/feed", .read, page, optionHeaders: .ignored, id: "getFeed", tag: .transfer,
            summary: "Read the next page of a copy of all memories, links and vectors",
            query: [
                "after?": .text.described("The `position` of the previous page. Without it a new copy starts."),
                "limit?": .count.range(1...FeedQuery.limitMax),
                "wait?": .count.range(0...MemoryOperations.feedWaitSecondsMax)
                    .described("Seconds to wait for a write, if there is nothing to deliver."),
                "vectors?": .flag.described("False postpones new vectors."),
                "region?": .text.described("Where the copy is kept. Subtrees bound to other regions are left out."),
            ], responses: [200: Shapes.page]),
        Route(
            "POST", "/api/v2/feed/query", .read, searchTerms, optionHeaders: .ignored, id: "getFeedQuery",
            tag: .transfer, summary: "Turn a text into the words and vector that search a copy", body: ["text": .text],
            responses: [200: ["model": Shapes.model, "vector": Shape.list(.number).orNull, "words": .texts]]),
    ]

    private static func page(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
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
        let fields = try call.strictFields(needsBody: true)
        let terms = try await call.operations.feedSearchTerms(fields.requiredText("text"), call.caller)
        let body: JSONValue = [
            "model": terms.embedded.map { ["name": .string($0.model)] } ?? .null,
            "vector": terms.embedded.map { .array($0.vector.map { .double(Double($0)) }) } ?? .null,
            "words": .strings(terms.words),
        ]
        return APIResponse(200, body, at: nil)
    }
}

private enum Shapes {
    static let model = Shape.object(["name": .text]).orNull
    static let linkKey: Shape = ["source_id": .text, "target_id": .text, "relation": .text]

    static let memory: Shape = [
        "row": .count, "id": .text, "tier": .text, "namespace": .text, "title": .text, "content": .text, "tags": .texts,
        "priority": .integer, "confidence": .number, "source": .text, "scope": .text, "agent_id": .text.orNull,
        "created_at": .time, "updated_at": .time, "metadata": .anyObject, "version": .count, "words": .texts,
        "expires_at": .time.orNull.described("May be too early, because a recall extends it without a change."),
        "digest": .text.described("A hash of all fields but `row`, `expires_at`, `words` and `text_digest`."),
        "text_digest": .text.orNull.described("Delete the memory's vectors unless they have this digest."),
    ]

    static let page: Shape = [
        "cluster": .text.described("The identity, which a restore changes."), "cluster_name": .text,
        "fleet?": Shape.object(["id": .text, "root": .text, "shards": .texts])
            .described("Each shard has its own feed. Choose it with the header `X-Mneme-Shard`."),
        "position": .text.described("The `after` of the next request. Store it with the rows."),
        "index": .count.described("The log index of the state that the page was read from."),
        "complete_index": .count.orNull.described("The copy has all writes up to this index; null while rows are due."),
        "more": .flag.described("Whether the next page is ready."),
        "lag_ms": .count.described("The age of the oldest change that has not been delivered."),
        "restart": .text.orNull.described("Why a walk begins: `start`, `gap`, `cluster`, `grants` or `clock`."),
        "progress": .number.orNull.described("The finished part of a walk, from 0 to 1."),
        "model": model.described("If it changes, delete all vectors."),
        "gone": .texts.described("Delete these memories first, with their vectors and links."),
        "memories": .list(memory),
        "range": Shape.object(["after": .count, "through": .count.orNull]).orNull
            .described("Delete the memories with a `row` in this range that the page does not have."),
        "gone_links": .list(linkKey),
        "links": .list(
            linkKey.adding([
                "created_at": .time, "valid_from": .time.orNull, "valid_until": .time.orNull,
                "observed_by": .text.orNull,
            ])),
        "link_range": Shape.object(["after": .texts.orNull, "through": .texts.orNull]).orNull
            .described("Delete the links in this range of source, target and relation that the page does not have."),
        "vectors": .list([
            "id": .text, "text_digest": .text, "dimensions": .count,
            "passages": .texts.described("Each is a unit vector of little-endian 16-bit floats, in base64."),
        ]),
    ]
}
