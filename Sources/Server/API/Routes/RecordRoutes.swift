import APICodec
import HTTPServer
import JSON
import Operations

/// The routes for records. Reads use POST too, because names may contain any text and be long.
enum RecordRoutes {
    static let all: [Route] = [
        Route(
            "POST", "/api/v2/write", .write, write, id: "writeRecords", tag: .records,
            summary: "Put, delete, append and pop records, all or none", body: ["steps": .list(Shapes.step)],
            responses: [
                200: ["results": .list(Shapes.result)],
                409: [
                    "error": .text, "code?": .choice(["conflict"]), "step?": .count, "current_version?": .count.orNull,
                    "lease?": .text,
                ],
            ]
        ).acceptingLargeBodies(),
        Route(
            "POST", "/api/v2/read", .read, read, id: "readRecords", tag: .records,
            summary: "Read records by key, range, filter, query or vector, all on one state",
            body: ["reads": .list(Shapes.read)], responses: [200: ["results": .list(Shapes.page)]], traits: [.gathered]
        ).acceptingLargeBodies(),
        Route(
            "POST", "/api/v2/spaces", .read, spaces, id: "listSpaces", tag: .records,
            summary: "List the spaces that have records",
            body: [
                "prefix?": Shapes.pattern, "suffix?": Shapes.pattern,
                "depth?": .count.described("Cut spaces to this many labels."),
                "limit?": .count, "offset?": .count, "cursor?": .text, "counts?": .flag,
            ],
            responses: [200: ["spaces": .list(["space": Shapes.space, "count?": .count]), "cursor": Shapes.cursor]],
            traits: [.gathered]),
    ]

    private static func write(_ call: RouteCall) async throws -> APIResponse {
        guard try call.request.headers.existenceCondition() == nil else {
            throw APIFailure.badRequest("records take no If-Match or If-None-Match; use if_version or if_absent")
        }
        let steps = try fields(call, verbatim: "value", exempt: ["value"]).steps()
        let written = try await call.operations.writeRecords(steps, call.caller)
        return response(at: written.stamp) { writer in
            writer.key("results")
            writer.beginArray()
            for (result, step) in zip(written.value, steps) { writer.result(result, of: step) }
            writer.endArray()
        }
    }

    private static func read(_ call: RouteCall) async throws -> APIResponse {
        let queries = try fields(call, verbatim: "filter", exempt: storedNames(call)).queries()
        let found = try await call.operations.readRecords(queries, call.caller)
        return response(at: found.stamp) { writer in
            writer.key("results")
            writer.beginArray()
            for page in found.value {
                writer.beginObject()
                writer.members(of: page, named: "records") { $0.record($1) }
                writer.endObject()
            }
            writer.endArray()
        }
    }

    private static func spaces(_ call: RouteCall) async throws -> APIResponse {
        let query = try fields(call, exempt: storedNames(call)).spaceQuery()
        let found = try await call.operations.recordSpaces(query, call.caller)
        return response(at: found.stamp) { writer in
            writer.members(of: found.value, named: "spaces") { writer, item in
                let space: JSONValue = ["space": .strings(item.space.labels)]
                writer.value(space.adding("count", item.count.map(JSONValue.count)))
            }
        }
    }

    /// The members with which a read or an erasure names records. Earlier releases have stored names with any number of
    /// combining marks. They are compared as bytes, except that a fleet normalises labels to find their shard.
    static func storedNames(_ call: RouteCall) -> [String] {
        let keys = ["key", "key_prefix", "key_from", "key_before"]
        return call.operations.fleetView.isInFleet ? keys : keys + ["space", "prefix", "suffix"]
    }

    static func fields(_ call: RouteCall, verbatim: String? = nil, exempt: [String]) throws(APIFailure) -> RecordFields
    {
        if let key = call.query.keys.first(where: { !RouteCall.alwaysAllowed.contains($0) && !call.isPartialOption($0) }
        ) {
            throw .badRequest("unknown field '\(Validation.shortened(key))' in the query; all fields go in the body")
        }
        return try RecordFields(call.request, verbatim: verbatim, exempt: exempt)
    }

    private static func response(at stamp: StateStamp?, _ members: (inout JSONWriter) -> Void) -> APIResponse {
        var writer = JSONWriter()
        writer.beginObject()
        members(&writer)
        writer.endObject()
        return APIResponse(200, json: writer.bytes, at: stamp)
    }
}

private enum Shapes {
    static let space = Shape.texts.described("One or more labels. A label is any text that is not empty.")
    static let prefix = Shape.texts.described("Instead of space: this space and all below it.")
    static let pattern = Shape.list(.text.orNull).described("Labels, of which null matches any one.")
    static let version = Shape.count.described("Rises with every put in the store, and stays below 2^53.")
    static let value = Shape.anything.described("Any JSON. It is returned as it was sent.")
    static let bytes = Shape.text.described("Instead of value: any bytes, in base64.")
    static let vector = Shape.anything.described(
        "Up to 4096 numbers: a list, or base64 of little-endian 32-bit floats.")
    static let cursor = Shape.text.orNull.described("If not null, repeat the request with it and no offset.")

    static let record = Shape.object([
        "space": space, "key": .text, "value?": value, "bytes?": bytes, "text?": .text.orNull,
        "size?": .count.described("With values false: the size of the value in bytes."), "version": version,
        "created_at": .time, "updated_at": .time, "expires_at": .time.orNull, "ttl_secs": .number.orNull,
        "score?": .number.described("With a query: how well the text matches, from 0 to 1. With a vector: the cosine."),
        "vectors?": .list(.list(.number)).described("With with_vectors, if the record has any."),
    ]).named("Record")

    static let step = Shape.object([
        "op": .choice(["put", "delete", "delete_prefix", "append", "pop", "check"]), "space?": space, "key?": .text,
        "prefix?": prefix, "key_prefix?": .text, "value?": value, "bytes?": bytes,
        "text?": .text.described("The text by which a query finds the record."), "ttl_secs?": .number,
        "vector?": vector, "vectors?": .list(vector).described("Instead of vector. The nearest one gives the score."),
        "if_version?": version, "if_absent?": .flag,
        "oldest?": .flag.described("For pop: take the record with the least key, as a queue does."),
        "or_skip?": .flag.described("Skip this step if its condition fails, instead of refusing the write."),
    ]).named("RecordStep")

    static let result = Shape.object([
        "key?": .text, "version?": version, "deleted?": .count, "record?": record.orNull, "skipped?": .flag,
    ]).named("RecordStepResult")

    static let read = Shape.object([
        "space?": space, "key?": .text, "prefix?": prefix, "key_prefix?": .text,
        "key_from?": .text.described("Inclusive."), "key_before?": .text.described("Exclusive."),
        "order?": .choice(["key", "version"]), "descending?": .flag,
        "filter?": .anyObject.described("Conditions on the value."), "limit?": .count, "offset?": .count,
        "cursor?": .text, "renew?": .flag.described("Restart the time to live of the returned records."),
        "values?": .flag.described("False omits value, bytes and text."),
        "query?": .text.described("Returns the records that have a text, best match first."),
        "vector?": vector, "with_vectors?": .flag.described("Return the records' own vectors."),
    ]).named("RecordRead")

    static let page = Shape.object([
        "records": .list(record), "cursor": cursor,
        "mode?": .choice(["hybrid", "keyword"]).described("With a query: keyword if only words were compared."),
        "pending_vectors?": .count.described("In hybrid mode: the number of records scored by words only."),
    ])
}
