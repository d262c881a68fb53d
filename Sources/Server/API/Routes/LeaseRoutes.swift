import APICodec
import HTTPServer
import JSON
import Operations

/// The routes for leases. A slash in a lease's name is percent-encoded in the path.
enum LeaseRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/api/v2/leases", .read, list, id: "listLeases", tag: .leases,
            summary: "List the leases that are held or awaited",
            responses: [200: ["leases": .list(Shapes.status), "count": .count]], traits: [.gathered]),
        Route(
            "GET", "/api/v2/leases/{name}", .read, show, id: "getLease", tag: .leases,
            summary: "Read a lease's holder and line; 404 if it is free", responses: [200: Shapes.status]),
        Route(
            "POST", "/api/v2/leases/{name}", .write, acquire, id: "acquireLease", tag: .leases,
            summary: "Acquire a lease, optionally waiting in line for it",
            body: ["ttl_secs": Shapes.ttl, "wait_secs?": .count.range(0...MemoryOperations.leaseSecondsMax)],
            responses: [200: Shapes.lease, 409: ["error": .text, "holder?": .text, "lease?": .text]]),
        Route(
            "POST", "/api/v2/leases/{name}/renew", .write, renew, id: "renewLease", tag: .leases,
            summary: "Restart a lease's time to live; 409 if it has ended",
            body: ["token": Shapes.token, "ttl_secs?": Shapes.ttl], responses: [200: Shapes.lease]),
        Route(
            "POST", "/api/v2/leases/{name}/release", .write, release, id: "releaseLease", tag: .leases,
            summary: "Release a lease; 409 if it has ended", body: ["token": Shapes.token],
            responses: [200: ["name": .text, "token": Shapes.token, "released": .flag]]),
    ]

    private static func list(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        let found = try await call.operations.leases(call.caller)
        return found.response(200, ["count": .count(found.value.count), "leases": .array(found.value.map(\.json))])
    }

    private static func show(_ call: RouteCall) async throws -> APIResponse {
        _ = try call.strictFields()
        let found = try await call.operations.lease(call.parameter, call.caller)
        return found.response(200, found.value.json)
    }

    private static func acquire(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        guard let ttlSeconds = try fields.optionalUnsigned("ttl_secs") else { throw fields.missing("ttl_secs") }
        let granted = try await call.operations.acquireLease(
            call.parameter, ttlSeconds: ttlSeconds, waitSeconds: fields.optionalUnsigned("wait_secs") ?? 0, call.caller)
        return granted.response(200, granted.value.json)
    }

    private static func renew(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(needsBody: true)
        let renewed = try await call.operations.renewLease(
            call.parameter, token: token(fields), ttlSeconds: fields.optionalUnsigned("ttl_secs"), call.caller)
        return renewed.response(200, renewed.value.json)
    }

    private static func release(_ call: RouteCall) async throws -> APIResponse {
        let token = try token(call.strictFields(needsBody: true))
        return try await call.operations.releaseLease(call.parameter, token: token, call.caller)
            .response(200, ["name": .string(call.parameter), "released": true, "token": .number(token)])
    }

    private static func token(_ fields: BodyFields) throws(APIFailure) -> UInt64 {
        guard let token = try fields.optionalUnsigned("token") else { throw fields.missing("token") }
        return UInt64(token)
    }
}

private enum Shapes {
    static let token = Shape.count.described("Greater than every earlier token, and below 2^53.")
    static let ttl = Shape.count.range(1...MemoryOperations.leaseSecondsMax)

    static let lease = Shape.object(["name": .text, "token": token, "holder": .text, "ttl_secs": .count])
        .named("Lease")

    static let status = Shape.object([
        "name": .text, "token": .count.orNull, "holder": .text.orNull, "ttl_secs": .count.orNull,
        "waiting": .texts.described("The agents in line. While the first takes over, the holder is null."),
    ]).named("LeaseStatus")
}
