import APICodec
import HTTPServer
import JSON
import Operations

/// The routes for records. Reads use POST too, because names may contain any text and be long.
enum RecordRoutes {
    static let all = [
        Route("POST", "/api/v2/write", .write, write).acceptingLargeBodies(),
        Route("POST", "/api/v2/read", .read, read).acceptingLargeBodies(),
        Route("POST", "/api/v2/spaces", .read, spaces),
    ]

    private static func write(_ call: RouteCall) async throws -> APIResponse {
        guard try call.request.headers.existenceCondition() == nil else {
            throw APIFailure.badRequest("records take no If-Match or If-None-Match; use if_version or if_absent")
        }
        let steps = try fields(call, verbatim: "value").steps()
        let written = try await call.operations.writeRecords(steps, call.caller)
        return response(at: written.stamp) { writer in
            writer.key("results")
            writer.beginArray()
            for (result, step) in zip(written.value, steps) { writer.result(result, of: step) }
            writer.endArray()
        }
    }

    private static func read(_ call: RouteCall) async throws -> APIResponse {
        let found = try await call.operations.readRecords(fields(call, verbatim: "filter").queries(), call.caller)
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
        let found = try await call.operations.recordSpaces(fields(call).spaceQuery(), call.caller)
        return response(at: found.stamp) { writer in
            writer.members(of: found.value, named: "spaces") { writer, item in
                let space: JSONValue = ["space": .strings(item.space.labels)]
                writer.value(space.adding("count", item.count.map(JSONValue.count)))
            }
        }
    }

    static func fields(_ call: RouteCall, verbatim: String? = nil) throws(APIFailure) -> RecordFields {
        if let key = call.query.keys.first(where: { !RouteCall.alwaysAllowed.contains($0) && !call.isPartialOption($0) }
        ) {
            throw .badRequest("unknown field '\(Validation.shortened(key))' in the query; all fields go in the body")
        }
        return try RecordFields(call.request, verbatim: verbatim)
    }

    private static func response(at stamp: StateStamp?, _ members: (inout JSONWriter) -> Void) -> APIResponse {
        var writer = JSONWriter()
        writer.beginObject()
        members(&writer)
        writer.endObject()
        return APIResponse(200, json: writer.bytes, at: stamp)
    }
}
