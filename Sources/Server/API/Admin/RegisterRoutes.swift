import APICodec
import HTTPServer
import JSON
import Operations

/// The routes for registers: small binary values with compare-and-set based on ETags.
enum RegisterRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/cluster/v1/registers/{key}", .read, show, id: "getRegister", tag: .cluster,
            summary: "Read a register", responses: [200: .bytes], responseType: "application/octet-stream",
            traits: [.versioned]),
        Route(
            "PUT", "/cluster/v1/registers/{key}", .write, put, id: "setRegister", tag: .cluster,
            summary: "Set a register's value (up to 65536 bytes)", headers: Shapes.condition, body: .bytes,
            bodyType: "application/octet-stream",
            responses: [200: ["key": .text, "version": .count], 409: ["error": .text, "version?": .count]],
            traits: [.versioned]),
    ]

    private static func show(_ call: RouteCall) async throws -> APIResponse {
        let found = try await call.operations.register(call.parameter, call.caller)
        var response = APIResponse(status: 200, body: found.value.value)
        response.headers.fields.reserveCapacity(5)
        response.add("content-type", "application/octet-stream")
        response.addStampHeaders(found.stamp)
        return response.tagged(version: found.value.version)
    }

    private static func put(_ call: RouteCall) async throws -> APIResponse {
        if call.request.bodyExceedsLimit { try MemoryOperations.checkRegister(key: call.parameter, valueBytes: .max) }
        let result = try await call.operations.setRegister(
            call.parameter, to: call.request.body, expectedVersion: registerCondition(call.request.headers), call.caller
        )
        let (isSet, version) = result.value
        guard isSet else {
            let text = "version differs: the register " + (version == 0 ? "is absent" : "has version \(version)")
            let response = result.response(409, ["error": .string(text), "version": .number(version)])
            return version == 0 ? response : response.tagged(version: version)
        }
        var writer = JSONWriter()
        writer.beginObject()
        writer.key("key")
        writer.string(call.parameter)
        writer.key("version")
        writer.integer(version)
        writer.endObject()
        return APIResponse(200, json: writer.bytes, at: result.stamp).tagged(version: version)
    }

    /// Returns the expected version: n for `If-Match: "n"`, 0 (absent) for `If-None-Match: *`, or nil without a
    /// condition.
    private static func registerCondition(_ headers: APIHeaders) throws(APIFailure) -> UInt64? {
        switch try headers.existenceCondition() {
        case nil: return nil
        case .absent: return 0
        case .version(let version): return version
        case .exists: throw .badRequest("If-Match: * is not supported for registers; specify a version")
        }
    }
}

private enum Shapes {
    static let condition = Shape.ifMatch.adding([
        "If-None-Match?": Shape.text.described("`*` sets the register only if it does not exist.")
    ])
}
