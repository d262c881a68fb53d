import APICodec
import HTTPServer
import JSON
import Operations

/// `POST /mcp`: one message in, one reply or one stream of notices out. No request depends on an earlier one, so each may
/// go to another node.
public final class MCPDoor: Sendable {
    public static let path = "/mcp"
    public static let messageBytesMax = APIRequest.bodyBytesMax
    /// Proxies close a stream that is silent for a minute.
    private static let heartbeat = Duration.seconds(15)

    private let operations: MemoryOperations
    private let listeners = ListenerSlots()

    public init(_ operations: MemoryOperations) { self.operations = operations }

    public func respond(to request: APIRequest, _ caller: Caller) async -> APIResponse {
        // A result is built and printed as a whole, for which the other connections of the event loop must not wait.
        var response = await withTaskExecutorPreference(globalConcurrentExecutor) { await answer(request, caller) }
        if response.headers[MCPHeaders.outcome] == nil {
            response.headers[MCPHeaders.outcome] = MCPHeaders.Outcome.answered.rawValue
        }
        return response
    }

    private func answer(_ http: APIRequest, _ caller: Caller) async -> APIResponse {
        if let (status, reason) = Self.refusal(of: http) {
            return .json(status, RPCError(.invalidRequest, reason).reply(to: nil))
        }
        let (request, offer): (RPCMessage, Offer)
        do { request = try RPCMessage(parsing: http.body) } catch { return .json(400, error.reply(to: nil)) }
        guard request.id != nil else { return APIResponse(status: 202) }
        do {
            try MCPHeaders.check(http.headers, against: request)
            offer = try Self.offer(QueryParameters(http.rawQuery))
        } catch {
            return .json(400, error.reply(to: request.id))
        }
        var caller = caller
        if caller.name == nil, let client = request.clientName { caller.name = "ai:" + agentIDPart(client).prefix(64) }
        do {
            if let result = try offer.result(of: request) { return .json(200, offer.reply(to: request, result)) }
            if request.method == "subscriptions/listen" { return try await listen(request, offer, caller, http.client) }
            return .json(200, offer.reply(to: request, try await result(of: request, offer, caller)))
        } catch let error as RPCError {
            // In the era of the handshake, 404 tells a client that its session is gone.
            let status = !request.isStateless ? 200 : error.code == .unknownMethod ? 404 : 400
            return .json(status, error.reply(to: request.id))
        } catch {
            let failure = CallFailure(error)
            var response = APIResponse.json(200, offer.reply(to: request, failure: failure.description))
            response.headers[MCPHeaders.outcome] = failure.outcome.rawValue
            return response
        }
    }

    private func result(of request: RPCMessage, _ offer: Offer, _ caller: Caller) async throws -> JSONValue {
        let resources = ResourceReads(operations: operations, caller: caller)
        switch request.method {
        case "tools/call":
            let tool = try offer.tool(of: request)
            let arguments = try tool.arguments(of: request)
            let call = ToolCall(arguments: arguments, caller: caller, operations: operations, featureTier: offer.tier)
            return Offer.toolResult(try await tool.run(call))
        case "resources/list": return try await resources.list(after: request.parameters["cursor"]?.stringValue)
        case "resources/read": return try await resources.read(request)
        case "completion/complete": return try await resources.complete(request.parameters)
        case Notices.method:
            let uris = try Notices.watchable(request.parameters["uris"])
            let (updated, last) = try await resources.updated(uris, after: request.parameters["after"]?.integerValue)
            return ["last": .count(last), "updated": .strings(updated)]
        default: throw request.unknownMethod
        }
    }

    private static func refusal(of request: APIRequest) -> (status: Int, reason: String)? {
        guard request.headers["content-type"]?.lowercased().hasPrefix("application/json") == true else {
            return (415, "Content-Type must be application/json")
        }
        return request.bodyExceedsLimit ? (413, "the message exceeds max size of \(messageBytesMax) bytes") : nil
    }

    private static func offer(_ query: QueryParameters) throws(RPCError) -> Offer {
        let (name, tier): (String?, String?)
        do { (name, tier) = try (query.text("profile"), query.text("tier")) } catch {
            throw RPCError(.invalidRequest, error.shapeReason)
        }
        guard let profile = Offer.Profile(rawValue: name ?? "full") else {
            throw RPCError(.invalidRequest, "profile must be core or full")
        }
        var offer = Offer()
        (offer.profile, offer.tier) = (profile, tier.flatMap(Offer.FeatureTier.init))
        return offer
    }

    // MARK: Notices

    private func listen(
        _ request: RPCMessage, _ offer: Offer, _ caller: Caller, _ client: ClientPresence?
    ) async throws -> APIResponse {
        let notices = try Notices(request)
        let resources = ResourceReads(operations: operations, caller: caller)
        // The position is taken before the acknowledgement, so that nothing that follows it is missed.
        let start = try await resources.updated([], after: nil).last
        let slot = try listeners.take(for: caller.name ?? "")
        let headers = [("content-type", "text/event-stream"), ("x-accel-buffering", "no")]
        var response = APIResponse(status: 200, headers: APIHeaders(headers), body: Self.event(notices.acknowledgement))
        response.stream = { body in
            defer { withExtendedLifetime(slot) {} }
            var position = start
            var lastBeat = ContinuousClock.now
            while !notices.uris.isEmpty, client?.isEnding != true, client?.hasLeft != true {
                try await Task.sleep(for: Notices.interval)
                let (updated, last) = try await resources.updated(notices.uris, after: position)
                position = last
                for uri in updated { try await body.write(Self.event(notices.updated(uri))) }
                guard lastBeat + Self.heartbeat < .now else { continue }
                lastBeat = .now
                try await body.write(Array(":\n\n".utf8))
            }
            try await body.write(Self.event(offer.reply(to: request, notices.end)))
        }
        return response
    }

    private static func event(_ message: [UInt8]) -> [UInt8] { Array("data: ".utf8) + message + [0x0a, 0x0a] }
}
