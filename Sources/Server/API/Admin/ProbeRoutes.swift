import HTTPServer
import JSON
import Operations

/// The liveness and readiness probes for load balancers and supervisors.
///
/// They reveal nothing about the store or the members, so they need no key and accept any `Host` header.
enum ProbeRoutes {
    static let all = [Route("GET", "/livez", .open, live), Route("GET", "/readyz", .open, ready)]
    static let paths = all.map(\.pattern)

    private static func live(_ call: RouteCall) async throws -> APIResponse { APIResponse(200, ["status": "ok"]) }

    private static func ready(_ call: RouteCall) async throws -> APIResponse {
        guard let reason = await call.operations.unreadiness() else { return APIResponse(200, ["status": "ok"]) }
        return APIResponse(
            503, ["error": .string(reason.explanation), "reason": .string(reason.rawValue), "status": "unavailable"])
    }
}
