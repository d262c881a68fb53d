import APICodec
import HTTPServer
import JSON
import Operations

/// The routes for leases. A slash in a lease's name is percent-encoded in the path.
enum LeaseRoutes {
    static let all = [
        Route("GET", "/api/v2/leases", .read, list),
        Route("GET", "/api/v2/leases/{name}", .read, show),
        Route("POST", "/api/v2/leases/{name}", .write, acquire),
        Route("POST", "/api/v2/leases/{name}/renew", .write, renew),
        Route("POST", "/api/v2/leases/{name}/release", .write, release),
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
        let fields = try call.strictFields(body: ["ttl_secs", "wait_secs"], needsBody: true)
        guard let ttlSeconds = try fields.optionalUnsigned("ttl_secs") else { throw fields.missing("ttl_secs") }
        let granted = try await call.operations.acquireLease(
            call.parameter, ttlSeconds: ttlSeconds, waitSeconds: fields.optionalUnsigned("wait_secs") ?? 0, call.caller)
        return granted.response(200, granted.value.json)
    }

    private static func renew(_ call: RouteCall) async throws -> APIResponse {
        let fields = try call.strictFields(body: ["token", "ttl_secs"], needsBody: true)
        let renewed = try await call.operations.renewLease(
            call.parameter, token: token(fields), ttlSeconds: fields.optionalUnsigned("ttl_secs"), call.caller)
        return renewed.response(200, renewed.value.json)
    }

    private static func release(_ call: RouteCall) async throws -> APIResponse {
        let token = try token(call.strictFields(body: ["token"], needsBody: true))
        return try await call.operations.releaseLease(call.parameter, token: token, call.caller)
            .response(200, ["name": .string(call.parameter), "released": true, "token": .number(token)])
    }

    private static func token(_ fields: BodyFields) throws(APIFailure) -> UInt64 {
        guard let token = try fields.optionalUnsigned("token") else { throw fields.missing("token") }
        return UInt64(token)
    }
}
