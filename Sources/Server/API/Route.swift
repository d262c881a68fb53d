import HTTPServer
import Operations

/// One entry in the HTTP route table: a method, a path, the required permission, a handler and a description.
///
/// To add a route:
/// 1. Implement its logic as a method of `MemoryOperations`, which MCP tools can then share.
/// 2. Add a `Route` beside its handler in a `*Routes` enum, in `API/Routes`, `API/Admin` or `API/Fleet`. A new enum
///    goes into `Route.all`. The arrays in `Route.compatible` are reserved for the routes of v0.6.3.
/// 3. List its role and its fleet class in `docs/reference/permissions.md`, and call it in
///    `Tests/Integration/ExternalTools/openapi.py`.
/// 4. If one shard of a fleet must serve it, begin its operation with a check from `FleetView/Ownership.swift`.
/// 5. Offer it in the Swift and Python clients, or leave it out. `ClientCoverageTests` lists either choice.
/// 6. Run `make openapi` to regenerate `docs/openapi.json`.
///
/// `MemoryAPI` authenticates the caller and checks `access` before it calls the handler.
struct Route: Sendable {
    /// Decodes the request, calls one operation and encodes the result. Throws `APIFailure` or `OperationError`.
    typealias Handler = @Sendable (RouteCall) async throws -> APIResponse

    /// Which optional headers a route reads: `X-Consistency` and `X-Max-Staleness-Ms`, `Idempotency-Key`, or none. The
    /// others are ignored even if invalid.
    enum OptionHeaders { case consistency, idempotency, ignored }

    var method: String
    /// The path. One segment may be a parameter in braces, as in `/memories/{id}`.
    var pattern: String
    var access: Access
    var optionHeaders: OptionHeaders
    private let handler: Handler
    /// Builds the description on demand, so that a node builds no schemas at its start.
    let describe: @Sendable () -> RouteDescription
    let fields: RouteFields
    private(set) var acceptsLargeBodies = false
    private var servesSubtreeAdministrators = false

    /// Declares a route. `RouteDescription` explains the parameters from `id` on.
    /// - Parameter optionHeaders: Defaults to `.consistency` for reads, `.idempotency` for writes and approvals, and
    ///   `.ignored` otherwise.
    init(
        _ method: String, _ pattern: String, _ access: Access, _ handler: @escaping Handler,
        optionHeaders: OptionHeaders? = nil, id: String, tag: RouteDescription.Tag, summary: String,
        query: @autoclosure @escaping @Sendable () -> Shape = [:],
        headers: @autoclosure @escaping @Sendable () -> Shape = [:],
        body: @autoclosure @escaping @Sendable () -> Shape? = nil, bodyType: String = "application/json",
        responses: @autoclosure @escaping @Sendable () -> [Int: Shape], responseType: String = "application/json",
        traits: [RouteDescription.Trait] = []
    ) {
        describe = {
            RouteDescription(
                id: id, tag: tag, summary: summary, query: query(), headers: headers(), body: body(),
                bodyType: bodyType, responses: responses(), responseType: responseType, traits: traits
            ).expandingTraits()
        }
        fields = RouteFields(query: query, body: body)
        self.method = method
        self.pattern = pattern
        self.access = access
        self.handler = handler
        self.optionHeaders =
            optionHeaders
            ?? (access == .read ? .consistency : access.isDisjoint(with: [.write, .approve]) ? .ignored : .idempotency)
    }

    /// Calls the handler. It applies `as_agent`, `partial` and warnings for all routes, so that no handler can forget them.
    func respond(to call: RouteCall) async throws -> APIResponse {
        let call = try call.query.text("as_agent").map { call.made(by: call.caller.viewing(from: $0)) } ?? call
        guard access == .read, call.operations.fleetView.isInFleet else {
            return try await call.reportingWarnings(handler)
        }
        return try await call.reportingWarnings { try await $0.reportingMissingShards(handler) }
    }

    /// Returns the route with a body limit of `APIRequest.largeBodyBytesMax`.
    func acceptingLargeBodies() -> Route {
        var route = self
        route.acceptsLargeBodies = true
        return route
    }

    /// Returns the route for which `admin` in any namespace is enough. Its operation must check the namespace.
    func servingSubtreeAdministrators() -> Route {
        var route = self
        route.servesSubtreeAdministrators = true
        return route
    }

    func authorize(_ caller: Caller) throws(OperationError) {
        if !(servesSubtreeAdministrators && caller.administersOnlySubtrees) { try caller.authorize(access) }
    }

    var label: String { "\(method) \(pattern)" }

    /// Whether serving a request twice is harmless.
    var isRead: Bool { method == "GET" || access == .read }

    /// Whether all changes of the route are log commands, which apply can check against `If-Lease`.
    var honorsLease: Bool { optionHeaders == .idempotency || (method != "GET" && [.write, .sync].contains(access)) }

    /// The 55 routes of v0.6.3.
    static let compatible = Array(
        [
            InfoRoutes.all, MemoryRoutes.all, SearchRoutes.all, LifecycleRoutes.all, GraphRoutes.all,
            NamespaceRoutes.all, ApprovalRoutes.all, MessageRoutes.all, TransferRoutes.all, SyncRoutes.all,
        ].joined())

    /// All routes except those for MCP and for calls between shards, which `MemoryAPI` adds.
    static let all = Array(
        [
            compatible, MessageRoutes.sdkOnly, TransferRoutes.databaseImport, NodeRoutes.all, ProbeRoutes.all,
            ModelRoutes.all, MembershipRoutes.all, BackupRoutes.all, RegisterRoutes.all, LeaseRoutes.all, KeyRoutes.all,
            AuditRoutes.all, SubtreeRoutes.all, HistoryRoutes.all, WatchRoutes.all, FleetRoutes.all, ShardRoutes.all,
            FeedRoutes.all, RecordRoutes.all, ErasureRoutes.all, CorrectionRoutes.all, RememberRoutes.all,
            ContextRoutes.all, MoveRoutes.all, TransferRoutes.subtreeExport, OpenAPIDocument.routes,
        ].joined())
}
