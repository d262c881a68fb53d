/// Messages between agents, and what an agent is given when it starts. A message is a memory, and only recall marks it
/// as read.
import JSON

public struct SentMessage: Sendable {
    public var id: String
    public var sender: String
    public var namespace: String
    public var deliveredAt: String
}

public struct SessionStart: Sendable {
    public var id: String
    public var memories: [Memory]
    public var standards: [Memory]
}

extension MemoryOperations {
    private static let inboxDefault = 50
    private static let inboxMax = 500
    private static let sessionDefault = 10
    private static let sessionMax = 50

    private static func inboxNamespace(of agent: String) -> String { "_messages/\(agent)" }

    /// - Parameter priority: is brought into 1 to 10.
    public func notify(
        _ target: String, title: String, payload: String, priority: Int, tier: Tier, _ caller: Caller
    ) async throws(OperationError) -> Stamped<SentMessage> {
        let namespace = Self.inboxNamespace(of: target)
        try check(Validation.agentID(target) ?? Validation.title(title))
        try check(Validation.content(payload) ?? Validation.namespace(namespace))
        let (sender, now) = (try agentID(of: caller), now())
        var input = CreateInput()
        (input.title, input.content, input.namespace, input.tier) = (title, payload, namespace, tier)
        (input.tags, input.priority, input.source) = (["_message"], min(max(1, priority), 10), "notify")
        input.metadata = ["message_kind": "notify", "recipient_agent_id": .string(target)]
        let command = input.command(
            id: freshID(), nowNanoseconds: now.nanoseconds, timeToLive: options.timeToLive, agentID: sender, scope: nil)
        // It goes as a batch of one, because a message never waits for approval.
        let committed = try await submit(.storeBatch([command]), caller, at: now)
        guard case .storedBatch(let outcomes) = committed.outcome, case .stored(let id, _, _)? = outcomes.first else {
            throw refusal(committed)
        }
        return committed.with(SentMessage(id: id, sender: sender, namespace: namespace, deliveredAt: now.text))
    }

    /// The messages to the caller.
    public func inbox(
        isUnreadOnly: Bool, limit: Int?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<(owner: String, namespace: String, messages: Page<Memory>)> {
        let owner = try agentID(of: caller)
        let namespace = Self.inboxNamespace(of: owner)
        let query = ListQuery(namespace: namespace, limit: min(limit ?? Self.inboxDefault, Self.inboxMax))
        return try await pagedQuery("inbox", caller) { (reader, now) throws(StoreError) in
            var selection = try reader.select(query, now: now.text)
            if isUnreadOnly { selection = try selection.filter(reader) { $0.accessCount == 0 } }
            return try reader.page(selection, limit: query.limit).map { (owner, namespace, $0) }
        }
    }

    public func startSession(
        namespace: String?, limit: Int?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<SessionStart> {
        try check(caller.claim.flatMap(Validation.agentID), of: "agent_id")
        let list = ListQuery(namespace: namespace, limit: min(limit ?? Self.sessionDefault, Self.sessionMax))
        let id = freshID()
        return try await query("session", caller) { (reader, now) throws(StoreError) in
            var shown = Set<String>()
            let standards = try reader.standards(along: reader.standardChain(of: namespace ?? "*"))
                .compactMap(\.memory).filter { shown.insert($0.id).inserted }
            let memories = try reader.list(list, now: now.text).filter { !shown.contains($0.id) }
            return SessionStart(id: id, memories: memories, standards: standards)
        }
    }
}
