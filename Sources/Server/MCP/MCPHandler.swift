import APICodec
import HTTPServer
import JSON
import Operations

/// Handles `POST /mcp`. Each request carries one message or batch, and gets one reply or one stream of notifications.
///
/// No request depends on an earlier one, so each may go to a different node.
public final class MCPHandler: Sendable {
    public static let path = "/mcp"
    /// Offers the agent tools in the caller's own namespace. OAuth clients refuse a URL that needs a query.
    public static let agentPath = path + "/agent"
    public static let paths = [path, agentPath]
    public static let messageBytesMax = APIRequest.bodyBytesMax
    /// The keep-alive interval of a stream. Proxies close streams that are idle for a minute.
    private static let heartbeat = Duration.seconds(15)

    private let operations: MemoryOperations

    public init(_ operations: MemoryOperations) { self.operations = operations }

    /// Handles one MCP request for a caller that has already been authenticated.
    public func respond(to request: APIRequest, _ caller: Caller) async -> APIResponse {
        // Leave the event loop: a result is built and encoded in one step, which would block other connections.
        var response = await withTaskExecutorPreference(globalConcurrentExecutor) { await handle(request, caller) }
        if response.headers[MCPHeaders.outcome] == nil {
            response.headers[MCPHeaders.outcome] = MCPHeaders.Outcome.answered.rawValue
        }
        return response
    }

    private func handle(_ http: APIRequest, _ caller: Caller) async -> APIResponse {
        if let (status, reason) = Self.refusal(of: http) {
            return .json(status, RPCError(.invalidRequest, reason).reply(to: nil))
        }
        do { return await handle(try RPCMessage(parsing: http.body), http, caller) } catch {
            // One idempotency key cannot identify several writes.
            let version = http.headers["mcp-protocol-version"] ?? ProtocolVersion.withBatches
            guard version == ProtocolVersion.withBatches, caller.idempotency == nil,
                let batch = RPCBatch(parsing: http.body)
            else { return .json(400, error.reply(to: nil)) }
            let replies = await batch.reply { request, bytes in
                // Each message may belong to another shard.
                var single = http
                single.body = bytes
                return request.id == nil ? nil : await self.handle(request, single, caller).body
            }
            return replies.map { APIResponse.json(200, $0) } ?? APIResponse(status: 202)
        }
    }

    private func handle(_ request: RPCMessage, _ http: APIRequest, _ caller: Caller) async -> APIResponse {
        guard request.id != nil else { return APIResponse(status: 202) }
        let capabilities: ServerCapabilities
        do {
            try MCPHeaders.check(http.headers, against: request)
            capabilities = try Self.parseCapabilities(of: http, caller)
        } catch {
            return .json(400, error.reply(to: request.id))
        }
        var caller = caller
        if caller.name == nil, let client = request.clientName { caller.name = "ai:" + agentIDPart(client).prefix(64) }
        do {
            if let problem = CombiningMarks.problem(in: request.parameters, named: "params") {
                throw CallFailure(problem)
            }
            if let result = try capabilities.result(of: request) {
                return .json(200, capabilities.reply(to: request, result))
            }
            let isRead = try request.method != "tools/call" || capabilities.tool(of: request).effect == .reads
            let response = try await operations.serve(http, caller, isRead: isRead) {
                try await serve(request, capabilities, $0, http.client)
            }
            // Another shard checks the key before it reads the message, so its refusal is not in JSON-RPC.
            guard [401, 503].contains(response.status) else { return response }
            let reason = try JSONValue.parse(response.body)["error"]?.stringValue ?? "status \(response.status)"
            throw CallFailure(reason, outcome: response.status == 503 ? .unavailable : .answered)
        } catch let error as RPCError {
            // Handshake-based protocol versions use status 200, because a 404 would mean that the session has ended.
            let status = !request.isStateless ? 200 : error.code == .unknownMethod ? 404 : 400
            return .json(status, error.reply(to: request.id))
        } catch {
            let failure = CallFailure(error)
            var response = APIResponse.json(200, capabilities.reply(to: request, failure: failure.description))
            response.headers[MCPHeaders.outcome] = failure.outcome.rawValue
            return response
        }
    }

    private func serve(
        _ request: RPCMessage, _ capabilities: ServerCapabilities, _ caller: Caller, _ client: ClientPresence?
    ) async throws -> APIResponse {
        if request.method == "subscriptions/listen" { return try await listen(request, capabilities, caller, client) }
        do {
            return .json(200, capabilities.reply(to: request, try await result(of: request, capabilities, caller)))
        } catch let failure as CallFailure {
            guard var error = failure.routing else { throw failure }
            // The client sees this refusal unless routing finds an earlier outcome, so it keeps the tool's warnings.
            if error.mayBeRetry { error.reason = .conflict(failure.description) }
            throw error
        }
    }

    private func result(
        of request: RPCMessage, _ capabilities: ServerCapabilities, _ caller: Caller
    ) async throws -> JSONValue {
        let resources = ResourceReader(operations: operations, caller: caller)
        switch request.method {
        case "tools/call":
            let tool = try capabilities.tool(of: request)
            let arguments = try tool.arguments(of: request)
            var caller = caller
            if tool.isPlain { caller.followsV2 = true }
            let call = ToolCall(
                arguments: arguments, caller: caller, operations: operations, featureTier: capabilities.tier,
                project: capabilities.project, personal: capabilities.personal,
                utcOffsetMinutes: capabilities.utcOffsetMinutes)
            return ServerCapabilities.toolResult(try await tool.run(call))
        case "resources/list": return try await resources.list(after: request.parameters["cursor"]?.stringValue)
        case "resources/read": return try await resources.read(request)
        case "completion/complete": return try await resources.complete(request.parameters)
        case ResourceSubscription.method:
            let uris = try ResourceSubscription.watchable(request.parameters["uris"])
            let (updated, last) = try await resources.updated(uris, after: request.parameters["after"])
            return ["last": last, "updated": .strings(updated)]
        default: throw request.unknownMethod
        }
    }

    private static func refusal(of request: APIRequest) -> (status: Int, reason: String)? {
        guard request.headers["content-type"]?.lowercased().hasPrefix("application/json") == true else {
            return (415, "Content-Type must be application/json")
        }
        return request.bodyExceedsLimit ? (413, "the message exceeds max size of \(messageBytesMax) bytes") : nil
    }

    private static func parseCapabilities(
        of request: APIRequest, _ caller: Caller
    ) throws(RPCError) -> ServerCapabilities {
        let query = QueryParameters(request.rawQuery)
        var capabilities = ServerCapabilities()
        let (name, tier, project): (String?, String?, String?)
        do {
            name = try query.text("profile")
            tier = try query.text("tier")
            project = try query.text("namespace")
            capabilities.utcOffsetMinutes = try query.integer("utc_offset_minutes") ?? 0
        } catch {
            throw RPCError(.invalidRequest, error.shapeReason)
        }
        guard let profile = ServerCapabilities.Profile(rawValue: name ?? "full") else {
            throw RPCError(.invalidRequest, "profile must be agent, core, full, team or all")
        }
        capabilities.profile = profile
        capabilities.project = project?.isEmpty == false ? project : nil
        capabilities.tier = tier.flatMap(ServerCapabilities.FeatureTier.init)
        guard request.path == agentPath else { return capabilities }
        guard name == nil || profile == .agent else {
            throw RPCError(.invalidRequest, "\(agentPath) has only the profile agent; use \(path) for the others")
        }
        capabilities.profile = .agent
        capabilities.personal = PersonalNamespaces(of: caller)
        capabilities.project = capabilities.project ?? capabilities.personal?.own
        return capabilities
    }

    // MARK: Notifications

    private func listen(
        _ request: RPCMessage, _ capabilities: ServerCapabilities, _ caller: Caller, _ client: ClientPresence?
    ) async throws -> APIResponse {
        let subscription = try ResourceSubscription(request)
        // Read the position in the store's change stream before acknowledging, so that no later change is missed.
        let start = try await ResourceReader(operations: operations, caller: caller).updated([], after: nil).last
        let resources = ResourceReader(operations: operations, caller: caller.afterBarrier)
        let listener = try operations.listen(caller)
        var response = APIResponse.eventStream(startingWith: Self.event(subscription.acknowledgement))
        response.stream = { [operations] body in
            var position = start
            var nextBeat = ContinuousClock.now + Self.heartbeat
            while !subscription.uris.isEmpty, client?.isEnding != true {
                // This node's stream does not show the changes of other shards, so in a fleet they are polled.
                let due = operations.fleetView.isInFleet ? .now + ResourceSubscription.interval : nextBeat
                let news = try await listener.wait { client?.isEnding == true || due <= .now }
                if news.hasChanges || operations.fleetView.isInFleet {
                    let (updated, last) = try await resources.updated(subscription.uris, after: position)
                    position = last
                    for uri in updated { try await body.write(Self.event(subscription.updated(uri))) }
                }
                if nextBeat <= .now {
                    nextBeat = .now + Self.heartbeat
                    try await body.write(Array(":\n\n".utf8))
                }
                try await Task.sleep(for: ResourceSubscription.interval)
            }
            try await body.write(Self.event(capabilities.reply(to: request, subscription.end)))
        }
        return response
    }

    private static func event(_ message: [UInt8]) -> [UInt8] { Array("data: ".utf8) + message + [0x0a, 0x0a] }
}
