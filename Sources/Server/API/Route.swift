import HTTPServer
import MCP
import Operations

/// One row of the table of routes. Each subject has its rows beside their handlers.
struct Route: Sendable {
    /// It decodes, calls one operation and encodes, and throws `APIFailure` or `OperationError`.
    typealias Handler = @Sendable (RouteCall) async throws -> APIResponse

    /// The headers that set a caller's terms on this route. Elsewhere they are ignored, whatever they hold.
    enum Terms { case consistency, idempotency, ignored }

    var method: String
    /// A segment in braces is the parameter.
    var pattern: String
    var access: Access
    var terms: Terms
    var handler: Handler

    /// - Parameter terms: by default reads have a consistency, and writes and decisions an idempotency key.
    init(_ method: String, _ pattern: String, _ access: Access, _ handler: @escaping Handler, terms: Terms? = nil) {
        self.method = method
        self.pattern = pattern
        self.access = access
        // Every route takes `as_agent` from its query here, so that none can overlook it.
        self.handler = { call in
            guard let position = try call.query.text("as_agent") else { return try await handler(call) }
            let caller = call.caller.looking(from: position)
            return try await handler(
                RouteCall(call.request, parameter: call.parameter, caller, call.operations, call.counters))
        }
        self.terms =
            terms
            ?? (access == .read ? .consistency : access.isDisjoint(with: [.write, .approve]) ? .ignored : .idempotency)
    }

    var label: String { "\(method) \(pattern)" }

    /// What a message needs depends on its tool, so there the operations alone check the rights.
    static func mcp(_ handler: @escaping Handler) -> Route {
        Route("POST", MCPDoor.path, .open, handler, terms: .idempotency)
    }

    /// The 55 routes of v0.6.3.
    static let compatible = Array(
        [
            InfoRoutes.all, MemoryRoutes.all, SearchRoutes.all, LifecycleRoutes.all, GraphRoutes.all,
            NamespaceRoutes.all,
            ApprovalRoutes.all, MessageRoutes.all, TransferRoutes.all, SyncRoutes.all,
        ].joined())

    static let all = Array(
        [
            compatible, MessageRoutes.ofSDKs, TransferRoutes.ofDatabases, NodeRoutes.all, ModelRoutes.all,
            MembershipRoutes.all,
            BackupRoutes.all, RegisterRoutes.all, KeyRoutes.all, AuditRoutes.all, OpenAPIDocument.routes,
        ].joined())
}
