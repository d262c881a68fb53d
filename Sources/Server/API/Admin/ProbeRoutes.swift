import HTTPServer
import JSON
import Operations

/// The liveness and readiness probes for load balancers and supervisors.
///
/// They reveal nothing about the store or the members, so they need no key and accept any `Host` header.
enum ProbeRoutes {
    static let all: [Route] = [
        Route(
            "GET", "/livez", .open, live, id: "getLiveness", tag: .node,
            summary: "Check that this node runs; needs no key", responses: [200: Shapes.passed]),
        Route(
            "GET", "/readyz", .open, ready, id: "getReadiness", tag: .node,
            summary: "Check that this node knows a leader and has caught up; needs no key",
            query: ["allow_busy?": .flag.described("Also accept a working node that is up to 20 s behind.")],
            responses: [200: Shapes.passed, 503: ["status": .text, "reason": Shapes.unreadiness, "error": .text]]),
    ]
    static let paths = all.map(\.pattern)

    private static func live(_ call: RouteCall) async throws -> APIResponse { APIResponse(200, ["status": "ok"]) }

    private static func ready(_ call: RouteCall) async throws -> APIResponse {
        let allowsBusy = try call.query.bool("allow_busy") == true
        guard let cause = await call.admin.unreadiness(), cause != .busy || !allowsBusy else {
            return APIResponse(200, ["status": "ok"])
        }
        return APIResponse(
            503, ["error": .string(cause.explanation), "reason": .string(cause.reason), "status": "unavailable"])
    }
}

private enum Shapes {
    static let unreadiness = Shape.choice(Unreadiness.allCases.filter { $0 != .busy }.map(\.reason))
    static let passed: Shape = ["status": .text]
}
