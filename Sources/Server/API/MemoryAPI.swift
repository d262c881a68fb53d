import APICodec
import HTTPServer
import MCP
import Operations
import WebConsole

/// The entry point of the HTTP interface. It routes a request, authenticates and authorizes the caller, runs the
/// handler, and converts errors into responses.
public struct MemoryAPI: Sendable {
    public let operations: MemoryOperations
    private let admin: ClusterAdmin
    private let authenticator: Authenticator
    private let permissions: Access
    private let router: Router
    private let counters: RequestCounters
    private let browsers: BrowserPolicy
    private let traces: TraceLog?

    /// - Parameters:
    ///   - backups: Nil if this node does not serve backups.
    ///   - permissions: The maximum permissions of any caller of this API instance.
    ///   - browsers: Decides which requests from web pages are rejected.
    ///   - traces: The log for traced requests. If nil, `traceparent` is ignored.
    ///   - listener: The options of the HTTP listener, whose connections the metrics report.
    public init(
        _ operations: MemoryOperations, backups: (any BackupSource)? = nil, permissions: Access = .all,
        browsers: BrowserPolicy = BrowserPolicy(), traces: TraceLog? = nil,
        listener: HTTPServerOptions = HTTPServerOptions()
    ) {
        self.browsers = browsers
        self.operations = operations
        admin = ClusterAdmin(operations, backups: backups)
        authenticator = operations.authenticator
        self.permissions = permissions
        self.traces = traces
        let mcpHandler = MCPHandler(operations)
        let mcp = Route.mcp { await mcpHandler.respond(to: $0.request, $0.caller) }
        let routes = Route.all + mcp + [ShardCallRoute.route]
        router = Router(routes)
        counters = RequestCounters(labels: routes.map(\.label), listener: listener)
    }

    /// Authenticates the request, dispatches it to its route, and records a trace if one was requested.
    public func respond(to request: APIRequest) async -> APIResponse {
        var response: APIResponse
        if let problem = request.marksProblem {
            response = unrouted(APIFailure.badRequest(problem).response)
        } else {
            response = await respondWithTrace(to: request)
        }
        if let shard = operations.fleetView.shardName, response.headers[ShardEnvelope.shardHeader] == nil {
            response.add(ShardEnvelope.shardHeader, shard)
        }
        response.add("vary", "origin, access-control-request-method, access-control-request-headers")
        if request.method == "HEAD", response.stream == nil {
            response.add("content-length", String(response.body.count))
            response.body = []
        }
        return response
    }

    private func respondWithTrace(to received: APIRequest) async -> APIResponse {
        var request = received
        // Some MCP clients append a slash to the configured URL.
        if request.path.hasSuffix("/"), MCPHandler.paths.contains(String(request.path.dropLast())) {
            request.path.removeLast()
        }
        let trace =
            TracedRequest(request.headers)
            ?? (MCPHandler.paths.contains(request.path)
                ? TracedRequest(MCPHeaders.traceContext(in: request.body)) : nil)
        var response = await authenticateAndDispatch(request, tracedIndexes: trace?.tracedIndexes)
        if let trace { traces?.write(trace, router.match(method: request.method, path: request.path), response.status) }
        if response.status == 401 {
            ProtectedResource(for: request, authenticator.activeProviders)?.extendChallenge(of: &response)
        }
        return response
    }

    /// Responds on the probe port, which serves only `/livez` and `/readyz`, because it has no TLS.
    public func respondToProbe(_ request: APIRequest) async -> APIResponse {
        guard request.marksProblem != nil || ProbeRoutes.paths.contains(request.path) else {
            return APIFailure.error(404, "this is the probe port, which serves only /livez and /readyz").response
        }
        return await respond(to: request)
    }

    /// Returns whether to receive a large body for this request head. Only a caller that can be authenticated may make
    /// the node hold one.
    public func allowsLargeBody(_ head: APIRequest) -> Bool {
        guard head.marksProblem == nil else { return false }
        guard case .route(let route, _, _) = router.match(method: head.method, path: head.path) else { return false }
        if route.acceptsLargeBodies, operations.fleetView.envelope(of: head) != nil { return true }
        let credentials = PresentedCredentials(head)
        return route.acceptsLargeBodies && authenticator.recognizes(credentials)
            && (browsers.refusal(of: head) == nil || !credentials.secrets.isEmpty)
    }

    private func authenticateAndDispatch(
        _ request: APIRequest, tracedIndexes entries: TracedIndexes?
    ) async -> APIResponse {
        // As in v0.6.3, every OPTIONS request is handled before routing.
        if request.method == "OPTIONS" { return APIResponse(status: 200) }
        let match = router.match(method: request.method, path: request.path)
        if request.headers[ShardEnvelope.header] != nil { return await dispatchFromShard(request, match, entries) }
        var caller = unauthenticatedCaller(request)
        caller.tracedIndexes = entries
        let credentials = PresentedCredentials(request)
        if ProbeRoutes.paths.contains(request.path) { return await dispatch(request, match, caller) }
        if case .unknownPath = match, request.path.hasPrefix(ProtectedResource.pathPrefix),
            let resource = ProtectedResource(for: request, authenticator.activeProviders)
        {
            return resource.respond(to: request)
        }
        // A cross-site page can use the browser's address and client certificate, but has no API key. So a request that
        // the browser policy rejects is allowed only if it has a valid key.
        let pageRefusal = browsers.refusal(of: request).map { APIFailure.error(403, $0).response }
        if let pageRefusal, credentials.secrets.isEmpty { return unrouted(pageRefusal) }
        if pageRefusal == nil, let page = ConsolePage.respond(to: request) { return page }
        if pageRefusal == nil, authenticator.canSkipAuthentication(for: credentials) || request.path == "/api/v1/health"
        {
            return await dispatch(request, match, caller)
        }
        // As in v0.6.3, authentication comes first, so an unknown path also returns 401 without a valid key.
        var access = Access.open
        if case .route(let route, _, _) = match {
            access = route.access
            if route.optionHeaders == .consistency, request.headers["x-consistency"] == "stale" {
                caller.consistency = .stale(ageMillisecondsMax: nil)
            }
        }
        do { caller = try await authenticator.authenticate(caller, with: credentials, for: access) } catch {
            return unrouted(APIResponse(error))
        }
        if let pageRefusal, !caller.hasPresentedSecret { return unrouted(pageRefusal) }
        caller.ticket?.spend(bytes: request.body.count)
        let response = await dispatch(request, match, caller)
        caller.ticket?.spend(bytes: response.body.count)
        if response.stream == nil { caller.ticket?.finish() }
        return response
    }

    /// Serves a request for which another node has already checked the client's credentials and rate limits.
    private func dispatchFromShard(
        _ request: APIRequest, _ match: Router.Match, _ entries: TracedIndexes?
    ) async -> APIResponse {
        guard let envelope = operations.fleetView.envelope(of: request) else {
            return unrouted(ShardEnvelope.wrongNode)
        }
        if let header = operations.fleetView.refusal(ofSenderIn: envelope) {
            return unrouted(APIResponse(status: ShardResponse.misdirected, headers: APIHeaders([header])))
        }
        if request.bodyExceedsLimit {
            return unrouted(APIFailure.bodyTooLarge(bytesMax: request.bodyBytesMax).response)
        }
        var caller: Caller
        do {
            caller = try await authenticator.caller(in: envelope, body: request.body, client: request.client)
            try operations.fleetView.requireNamedSender(in: envelope, path: request.path)
        } catch {
            return unrouted(APIResponse(error))
        }
        caller.permissions.formIntersection(permissions)
        caller.tracedIndexes = entries
        return await dispatch(request, match, caller)
    }

    private func dispatch(_ request: APIRequest, _ match: Router.Match, _ authenticated: Caller) async -> APIResponse {
        switch match {
        case .unknownPath:
            counters.countUnrouted()
            // A 404 here would say that the lease is free.
            guard request.path.hasPrefix("/api/v2/leases/") else { return APIResponse(status: 404) }
            return APIFailure.badRequest(
                "the path must be /api/v2/leases/NAME, optionally with /renew or /release; write a slash in NAME as %2F"
            ).response
        case .methodNotAllowed(let allow):
            counters.countUnrouted()
            return APIResponse(status: 405, headers: APIHeaders([("allow", allow)]))
        case .invalidParameter(let pattern):
            counters.countUnrouted()
            return APIFailure.invalidURL("path parameter of \(pattern) is not valid UTF-8").response
        case .route(let route, let index, let parameter):
            let start = ContinuousClock.now
            let response: APIResponse
            do {
                let request = try Self.applyingBodyLimit(of: route, to: request)
                let caller = try authorize(authenticated, for: request, route)
                func handle(_ caller: Caller) async throws -> APIResponse {
                    let call = RouteCall(request, parameter: parameter, route.fields, caller, admin, counters)
                    return try await route.respond(to: call)
                }
                // MCP routes each message of a batch by itself.
                response =
                    MCPHandler.paths.contains(route.pattern)
                    ? try await handle(caller)
                    : try await operations.serve(request, caller, isRead: route.isRead, here: handle)
            } catch {
                response = APIResponse(error)
            }
            counters.count(route: index, status: response.status, duration: ContinuousClock.now - start)
            return response
        }
    }

    private static func applyingBodyLimit(of route: Route, to received: APIRequest) throws(APIFailure) -> APIRequest {
        guard route.acceptsLargeBodies, received.bodyBytesMax < APIRequest.largeBodyBytesMax else { return received }
        guard !received.bodyExceedsLimit else {
            throw APIFailure(
                ServiceError.unavailable(
                    reason: "this node learned of the key only after it had discarded the large body: send it again"))
        }
        var request = received
        request.bodyBytesMax = APIRequest.largeBodyBytesMax
        return request
    }

    private func unrouted(_ response: APIResponse) -> APIResponse {
        counters.countUnrouted()
        return response
    }

    /// Builds the caller from the request's unverified name and address.
    private func unauthenticatedCaller(_ request: APIRequest) -> Caller {
        // As in v0.6.3, a name that is not printable ASCII counts as absent.
        let name = request.headers["x-agent-id"].flatMap { name in
            name.utf8.allSatisfy { ASCII.isVisible($0) || $0 == 0x20 || $0 == 0x09 } ? name : nil
        }
        var caller = Caller(permissions: permissions, name: name, client: request.client)
        caller.address = request.source.address
        return caller
    }

    /// Checks the caller's permissions for the route, then applies the route's option headers to the caller.
    private func authorize(_ authenticated: Caller, for request: APIRequest, _ route: Route) throws -> Caller {
        var caller = authenticated
        try route.authorize(caller)
        // The options of a call between shards are in its envelope.
        if caller.isForwarded, route.pattern.hasPrefix(ShardCalls.pathPrefix) { return caller }
        if operations.fleetView.isInFleet, let shard = try request.headers.single("X-Mneme-Shard"), !shard.isEmpty {
            // The body was discarded, so it cannot be forwarded.
            if request.bodyExceedsLimit { throw APIFailure.bodyTooLarge(bytesMax: request.bodyBytesMax) }
            caller.routing.confinedShard = shard
        }
        switch route.optionHeaders {
        case .consistency: caller.consistency = try ConsistencyHeader.read(request)
        case .idempotency: caller.idempotency = try IdempotencyHeader.read(request)
        case .ignored: break
        }
        caller.waitMillisecondsMax = try WaitHeader.read(request) ?? .max
        caller.leases = try LeaseHeader.read(request, for: route)
        if try RulesHeader.asksForV2(request) || (!route.isRead && route.pattern.hasPrefix("/api/v2/")) {
            caller.followsV2 = true
        }
        return caller
    }
}

extension ClientPresence: WaitingClient {}

/// The argument of a route handler: the request, its authorized caller, and the operations.
final class RouteCall: Sendable {
    let request: APIRequest
    /// The decoded path parameter, or an empty string if the route has none.
    let parameter: String
    let fields: RouteFields
    let query: QueryParameters
    let caller: Caller
    let admin: ClusterAdmin
    let counters: RequestCounters

    var operations: MemoryOperations { admin.operations }
    var coordinator: FleetCoordinator { FleetCoordinator(operations) }

    init(
        _ request: APIRequest, parameter: String, _ fields: RouteFields, _ caller: Caller, _ admin: ClusterAdmin,
        _ counters: RequestCounters
    ) {
        self.request = request
        self.parameter = parameter
        self.fields = fields
        self.caller = caller
        self.admin = admin
        self.counters = counters
        query = QueryParameters(request.rawQuery)
    }

    func made(by caller: Caller) -> RouteCall {
        RouteCall(request, parameter: parameter, fields, caller, admin, counters)
    }

    func body() throws(APIFailure) -> BodyFields { try BodyFields(JSONBody.json(request)) }
}
