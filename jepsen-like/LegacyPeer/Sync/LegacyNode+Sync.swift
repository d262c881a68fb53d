import JSON

/// The two sync routes, by which other nodes push and fetch rows.
///
/// As in v0.6.3, they do not verify the caller's identity.
extension LegacyNode {
    /// `POST /api/v1/sync/push`
    func receivePush(_ request: PeerRequest) throws(Refusal) -> PeerReply {
        let push = try request.decoded(PushRequest.init)
        try Refusal.unlessValid("invalid sender_agent_id: ") { () throws(RuleError) in try Rules.agentID(push.senderID)
        }
        if let field = push.oversized {
            throw .error(400, "sync_push limited to \(PushRequest.itemsMax) \(field) per request")
        }
        // v0.6.3 uses the caller's `X-Agent-Id` header as the id of the receiver.
        let receiverID = request.agentIDHeader ?? Identifier.anonymous()
        try Refusal.unlessValid("invalid x-agent-id: ") { () throws(RuleError) in try Rules.agentID(receiverID) }

        let (counters, clock) = store { store in
            var receiver = PushReceiver(push)
            receiver.apply(to: &store, receiverID: receiverID)
            let seen = store.clock.rows.filter { $0.agentID == receiverID }
            return (receiver.counters, JSONObject(seen.map { ($0.peerID, .string($0.lastSeenAt)) }))
        }
        var body = JSONObject(counters.fields)
        body["dry_run"] = .bool(push.isDryRun)
        body["receiver_agent_id"] = .string(receiverID)
        body["receiver_clock"] = ["entries": .object(clock)]
        return .json(200, .object(body))
    }

    /// `GET /api/v1/sync/since`
    func sendSince(_ request: PeerRequest) throws(Refusal) -> PeerReply {
        let query = try request.query("since", "limit", "peer")
        let limit = min(try PeerRequest.unsigned(query["limit"], "limit") ?? 500, 10_000)
        let since = query["since"] ?? ""
        guard since.isEmpty || TimeText.seconds(since) != nil else {
            throw .error(400, "invalid `since` parameter — expected RFC 3339 timestamp")
        }
        // An invalid agent id in the header is not an error here; the caller's progress is just not recorded.
        let localID = request.agentIDHeader ?? Identifier.anonymous()
        let page = store { store in
            let page = LegacyNode.page(of: store.memories.rows, since: since, limit: limit)
            if let peer = query["peer"], let last = page.last, LegacyNode.isAgentID(peer), LegacyNode.isAgentID(localID)
            {
                store.observe(agent: localID, peer: peer, last.updatedAt)
            }
            return page
        }
        return .json(
            200,
            [
                "count": .integer(Int64(page.count)), "limit": .integer(Int64(limit)),
                "updated_since": query["since"].map { .string($0) } ?? .null,
                "earliest_updated_at": page.first.map { .string($0.updatedAt) } ?? .null,
                "latest_updated_at": page.last.map { .string($0.updatedAt) } ?? .null,
                "memories": .array(page.map(\.json)),
            ])
    }

    /// Returns one page, ordered only by timestamp. A page may end among rows with equal timestamps, and a caller that
    /// then requests later rows never receives the rest.
    private static func page(of rows: [PeerMemory], since: String, limit: Int) -> [PeerMemory] {
        let later = rows.enumerated().filter { since.isEmpty || $0.element.updatedAt.isBytewise(greaterThan: since) }
        let sorted = later.sorted { left, right in
            if left.element.updatedAt == right.element.updatedAt { return left.offset < right.offset }
            return right.element.updatedAt.isBytewise(greaterThan: left.element.updatedAt)
        }
        return sorted.prefix(limit).map(\.element)
    }

    private static func isAgentID(_ text: String) -> Bool {
        do throws(RuleError) {
            try Rules.agentID(text)
            return true
        } catch {
            return false
        }
    }
}
