// Messages between agents, and the memories that an agent receives at session start. A message is a memory, and only a
// recall by its recipient marks it as read.

import JSON

/// The receipt for a message that was stored in an agent's inbox.
public struct SentMessage: Sendable {
    public var id: String
    public var sender: String
    public var namespace: String
    public var deliveredAt: String
}

/// The memories that an agent receives when it starts a session, and the standards, which are the memories that hold a
/// namespace's rules.
public struct SessionStart: Sendable {
    public var id: String
    public var memories: [Memory]
    public var standards: [Memory]
}

extension Caller {
    /// Returns the caller's inbox namespace. v0.6.3 clients send no name with a recall, so they are treated as the
    /// owner of the inbox that they request.
    func ownInbox(naming namespace: String?) -> String? {
        effectiveAgentID.map(MessageRow.inbox) ?? namespace ?? asAgent
    }
}

extension MemoryOperations {
    private static let inboxDefault = 50
    private static let inboxMax = 500
    private static let sessionDefault = 10
    private static let sessionMax = 50

    /// Sends a message to the inbox of the agent `target`.
    /// - Parameter priority: Clamped to the range 1 to 10.
    public func notify(
        _ target: String, title: String, payload: String, priority: Int, tier: Tier, _ caller: Caller
    ) async throws(OperationError) -> Stamped<SentMessage> {
        let namespace = MessageRow.inbox(of: target)
        try check(Validation.agentID(target) ?? Validation.title(title))
        try check(Validation.content(payload) ?? Validation.namespace(namespace))
        try fleetView.requireWriter(of: [namespace], caller)
        let sender = try agentID(of: caller)
        let now = try await synchronizedNow()
        var input = CreateInput()
        input.title = title
        input.content = payload
        input.namespace = namespace
        input.tier = tier
        input.tags = ["_message"]
        input.priority = min(max(1, priority), 10)
        input.source = "notify"
        input.metadata = ["message_kind": "notify", "recipient_agent_id": .string(target)]
        let command = input.command(
            id: freshID(), at: now, timeToLive: options.timeToLive, agentID: sender, scope: nil,
            caller)
        // Submit a batch of one, because batches are never queued for approval and a message must not be.
        let committed = try await submit(.storeBatch([command]), caller, needs: .notify, at: now)
        if case .storedBatch(let outcomes) = committed.outcome, case .denied(let reason)? = outcomes.first {
            throw OperationError(.denied("notify denied by \(OutcomeText.shown(reason))"), at: committed.stamp)
        }
        guard case .storedBatch(let outcomes) = committed.outcome, case .stored(let id, _, _)? = outcomes.first else {
            throw refusal(committed)
        }
        return committed.with(SentMessage(id: id, sender: sender, namespace: namespace, deliveredAt: now.text))
    }

    /// Returns one page of the caller's messages.
    public func inbox(
        isUnreadOnly: Bool, limit: Int?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(owner: String, namespace: String, messages: Page<Memory>)> {
        let owner = try agentID(of: caller)
        let namespace = MessageRow.inbox(of: owner)
        try fleetView.requireOwner(of: namespace, caller)
        var query = ListQuery(namespace: namespace, limit: min(limit ?? Self.inboxDefault, Self.inboxMax))
        query.isUnreadOnly = isUnreadOnly
        return try await pagedQuery("inbox", caller, limit: query.limit) { [query] (reader, now) throws(StoreError) in
            // An inbox is selected by its owner's id, so the viewing namespace is ignored.
            let selection = try reader.viewed(from: nil).select(query, now: now.text).map(MessageRow.asSent)
            return try reader.page(selection, limit: query.limit).map { (owner, namespace, $0) }
        }
    }

    /// Returns a new session ID with the standards and memories that an agent should read first. In a fleet, inherited
    /// standards are left out and reported if their shard does not answer.
    public func startSession(
        namespace: String?, limit: Int?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<SessionStart> {
        try check(caller.claim.flatMap(Validation.agentID), of: "agent_id")
        var list = ListQuery(namespace: namespace, limit: min(limit ?? Self.sessionDefault, Self.sessionMax))
        list.onlyInbox = caller.ownInbox(naming: namespace) ?? ""
        let id = freshID()
        let isGathered = fleetView.isInFleet
        let caller = isGathered ? caller.requiring(namespace, orBelow: false) : caller
        var start = try await standardsQuery("session", caller) { [list] (reader, now) throws(StoreError) in
            var shown = Set<String>()
            let standards = try reader.standards(along: reader.standardChain(of: namespace ?? "*"))
                .compactMap(\.memory).filter { shown.insert($0.id).inserted }
            return SessionStart(
                id: id, memories: isGathered ? [] : try reader.list(list, now: now.text), standards: standards)
        }
        if isGathered, list.limit > 0 {
            let page = try await gatherList(list, counts: false, caller)
            if case .loaded(let memories) = page.value.rows { start.value.memories = memories }
            start.stamp = page.stamp
        }
        let shown = Set(start.value.standards.map(\.id))
        start.value.memories.removeAll { shown.contains($0.id) }
        return start
    }

    /// Returns the standards that accompany a recall which the caller has just made. In a fleet, those of a shard that
    /// does not answer promptly are left out and reported, so that a recall depends only on the owners of its hits.
    public func standards(afterRecallIn namespace: String?, _ caller: Caller) async throws(OperationError) -> [Memory] {
        var caller = caller
        if fleetView.isInFleet {
            caller.routing.acceptsPartial = true
            caller.waitMillisecondsMax = min(caller.waitMillisecondsMax, 3_000)
        } else {
            // A node's state only moves forward, so it is at least as fresh as it was for the recall.
            caller.consistency = .stale(ageMillisecondsMax: nil)
        }
        return try await startSession(namespace: namespace, limit: 0, caller).value.standards
    }
}
