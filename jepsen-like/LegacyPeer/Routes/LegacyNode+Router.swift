import JSON

/// Routes a request to its handler.
///
/// It also checks the API key and applies injected faults before the sync routes.
extension LegacyNode {
    func respond(to request: PeerRequest) async -> PeerResponse {
        guard request.path.hasPrefix("/api/v1/sync/") else { return .reply(await handled(request)) }
        // A test may inject the next fault as soon as it sees the request, so the request takes its fault first.
        let fault = nextFault()
        record(request)
        switch fault {
        case nil: return .reply(await handled(request))
        case .error: return .reply(.error(500, "internal server error"))
        case .unauthorized: return .reply(LegacyNode.unauthorized)
        case .rejection:
            return .reply(request.method == "POST" ? .text(413, "length limit exceeded") : await handled(request))
        case .wrongIDs: return .reply(.json(200, ["applied": 1, "ids": ["another"]]))
        case .hang, .cutOff: return .silence
        case .slowAnswer(let delay):
            let reply = await handled(request)
            return await waited(delay) ? .reply(reply) : .hangUp
        case .hold(let delay):
            return await waited(delay) ? .reply(await handled(request)) : .hangUp
        case .gate:
            while isGated {
                guard await waited(.milliseconds(2)) else { return .hangUp }
            }
            return .reply(await handled(request))
        case .lostAnswer:
            _ = await handled(request)
            return .hangUp
        }
    }

    /// - Returns: false if the node stopped during the delay, in which case the request or response is lost.
    private func waited(_ delay: Duration) async -> Bool {
        do {
            try await Task.sleep(for: delay)
            return true
        } catch {
            return false
        }
    }

    private static var unauthorized: PeerReply { .error(401, "missing or invalid API key") }

    private func handled(_ request: PeerRequest) async -> PeerReply {
        do throws(Refusal) {
            guard try isAllowed(request) else { return LegacyNode.unauthorized }
            return try await route(request)
        } catch {
            return error.reply
        }
    }

    private func isAllowed(_ request: PeerRequest) throws(Refusal) -> Bool {
        guard let key = options.apiKey, request.path != "/api/v1/health", !request.path.hasPrefix("/_test/") else {
            return true
        }
        if request.header("x-api-key") == key { return true }
        return try request.query("api_key")["api_key"] == key
    }

    private func route(_ request: PeerRequest) async throws(Refusal) -> PeerReply {
        let segments = request.segments
        guard !segments.contains("") else { return LegacyNode.unknownRoute(request) }
        if segments.first == "_test", segments.count == 2 { return try await test(segments[1], request) }
        guard segments.count >= 3, segments.count <= 5, segments[0] == "api", segments[1] == "v1" else {
            return LegacyNode.unknownRoute(request)
        }
        let second = segments.count > 3 ? segments[3] : nil
        let third = segments.count > 4 ? segments[4] : nil
        switch segments[2] {
        case "sync": return try sync(request, second)
        case "memories": return try await memories(request, second, third)
        case "archive": return try await archive(request, second, third)
        case "pending": return try await pending(request, second, third)
        case "namespaces": return try await namespaces(request, second, third)
        default: break
        }
        switch (request.method, segments[2], second, third) {
        case ("GET", "health", nil, nil): return health()
        case ("POST", "links", nil, nil): return try await createLink(request)
        case ("DELETE", "links", nil, nil): return try deleteLink(request)
        case ("GET", "links", let id?, nil): return try links(of: id)
        case ("POST", "consolidate", nil, nil): return try await consolidate(request)
        case ("POST", "agents", nil, nil): return try await registerAgent(request)
        case ("POST", "notify", nil, nil): return try await notify(request)
        default: return LegacyNode.unknownRoute(request)
        }
    }

    /// The 404 response for an unknown route. v0.6.3 has more routes and sends no body; the message here helps to debug
    /// tests.
    static func unknownRoute(_ request: PeerRequest) -> PeerReply {
        .error(404, "this model of v0.6.3 has no \(request.method) \(request.path)")
    }

    private func sync(_ request: PeerRequest, _ name: String?) throws(Refusal) -> PeerReply {
        switch (request.method, name) {
        case ("POST", "push"): try receivePush(request)
        case ("GET", "since"): try sendSince(request)
        default: LegacyNode.unknownRoute(request)
        }
    }

    private func health() -> PeerReply {
        .json(
            200,
            [
                "embedder_ready": false, "federation_enabled": .bool(isFederated), "service": "ai-memory",
                "status": "ok", "version": "0.6.3",
            ])
    }

    /// Returns the caller's agent id: `claim` if given, otherwise the `X-Agent-Id` header, otherwise a new anonymous
    /// id.
    func caller(_ request: PeerRequest, claimed claim: String? = nil) throws(Refusal) -> String {
        let id = claim.flatMap { $0.isEmpty ? nil : $0 } ?? request.agentIDHeader ?? Identifier.anonymous()
        try Refusal.unlessValid("invalid agent_id: ") { () throws(RuleError) in try Rules.agentID(id) }
        return id
    }
}
