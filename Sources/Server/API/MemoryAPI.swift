import APICodec
/// The door of the HTTP surface: it finds the route, makes the `Caller`, and turns every failure into an answer.
import HTTPServer
import MCP
import Operations
import WebConsole

public struct MemoryAPI: Sendable {
    private let operations: MemoryOperations
    private let rights: Access
    private let router: Router
    private let counters: RequestCounters
    private let browsers: BrowserRule
    private let traces: TraceLog?

    /// - Parameters:
    ///   - rights: what a caller at this door may do at most.
    ///   - traces: nil ignores `traceparent`.
    public init(
        _ operations: MemoryOperations, rights: Access = .all, browsers: BrowserRule = BrowserRule(),
        traces: TraceLog? = nil
    ) {
        self.browsers = browsers
        self.operations = operations
        self.rights = rights
        self.traces = traces
        let door = MCPDoor(operations)
        let mcp = Route.mcp { await door.respond(to: $0.request, $0.caller) }
        router = Router(Route.all + [mcp])
        counters = RequestCounters(labels: (Route.all + [mcp]).map(\.label))
    }

    public func respond(to request: APIRequest) async -> APIResponse {
        let trace = TracedRequest(request.headers)
        var response = await answer(request, noting: trace?.entries)
        if let trace { traces?.write(trace, router.match(method: request.method, path: request.path), response.status) }
        response.add("vary", "origin, access-control-request-method, access-control-request-headers")
        if request.method == "HEAD", response.stream == nil {
            response.add("content-length", String(response.body.count))
            response.body = []
        }
        return response
    }

    private func answer(_ request: APIRequest, noting entries: EntryNotes?) async -> APIResponse {
        // Any OPTIONS is answered before routing, as the outermost layer of v0.6.3 does.
        if request.method == "OPTIONS" { return APIResponse(status: 200) }
        let match = router.match(method: request.method, path: request.path)
        var caller = stranger(request)
        caller.entries = entries
        let proofs = Proofs(request)
        // A browser lends a page its address and its certificate, but no secret.
        let pageRefusal = browsers.refusal(of: request).map { APIFailure.error(403, $0).response }
        if let pageRefusal, proofs.secrets.isEmpty { return unrouted(pageRefusal) }
        if pageRefusal == nil, let page = ConsolePage.respond(to: request) { return page }
        if pageRefusal == nil, operations.isOpen(to: proofs) || request.path == "/api/v1/health" {
            return await answer(request, match, caller)
        }
        // As in v0.6.3, the key is looked at first, so that an unknown path is 401 too.
        var access = Access.open
        if case .route(let route, _, _) = match {
            access = route.access
            if route.terms == .consistency, request.headers["x-consistency"] == "stale" {
                caller.consistency = .stale(ageMillisecondsMax: nil)
            }
        }
        do { caller = try await operations.admit(caller, by: proofs, for: access) } catch {
            return unrouted(APIResponse(error))
        }
        if let pageRefusal, !caller.hasShownSecret { return unrouted(pageRefusal) }
        caller.ticket?.spend(bytes: request.body.count)
        let response = await answer(request, match, caller)
        caller.ticket?.spend(bytes: response.body.count)
        if response.stream == nil { caller.ticket?.finish() }
        return response
    }

    private func answer(_ request: APIRequest, _ match: Router.Match, _ admitted: Caller) async -> APIResponse {
        switch match {
        case .unknownPath:
            counters.countUnrouted()
            return APIResponse(status: 404)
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
                response = try await route.handler(
                    RouteCall(
                        request, parameter: parameter, try caller(admitted, of: request, route), operations, counters))
            } catch {
                response = APIResponse(error)
            }
            counters.count(route: index, status: response.status, duration: ContinuousClock.now - start)
            return response
        }
    }

    private func unrouted(_ response: APIResponse) -> APIResponse {
        counters.countUnrouted()
        return response
    }

    /// The caller before anything is proven.
    private func stranger(_ request: APIRequest) -> Caller {
        // As in v0.6.3, a name that is not printable ASCII counts as absent.
        let name = request.headers["x-agent-id"].flatMap { name in
            name.utf8.allSatisfy { ASCII.isVisible($0) || $0 == 0x20 || $0 == 0x09 } ? name : nil
        }
        var caller = Caller(rights: rights, name: name, client: request.client)
        caller.address = request.source.address
        return caller
    }

    private func caller(_ admitted: Caller, of request: APIRequest, _ route: Route) throws -> Caller {
        var caller = admitted
        try caller.require(route.access)
        switch route.terms {
        case .consistency: caller.consistency = try ConsistencyHeader.read(request)
        case .idempotency: caller.idempotency = try IdempotencyHeader.read(request)
        case .ignored: break
        }
        return caller
    }
}

extension ClientPresence: WaitingClient {}

/// What a handler gets: one request, its caller, and the operations.
final class RouteCall: Sendable {
    let request: APIRequest
    /// The decoded parameter of the path; empty when the route has none.
    let parameter: String
    let query: QueryParameters
    let caller: Caller
    let operations: MemoryOperations
    let counters: RequestCounters

    init(
        _ request: APIRequest, parameter: String, _ caller: Caller, _ operations: MemoryOperations,
        _ counters: RequestCounters
    ) {
        self.request = request
        self.parameter = parameter
        self.caller = caller
        self.operations = operations
        self.counters = counters
        query = QueryParameters(request.rawQuery)
    }

    func body() throws(APIFailure) -> BodyFields { try BodyFields(JSONBody.json(request)) }
}
