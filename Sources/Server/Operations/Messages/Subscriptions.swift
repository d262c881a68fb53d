// Webhook subscriptions, and how far each has been told. Of a secret only its hash leaves this file.

public struct SubscriptionInput: Sendable {
    public var url: String?
    /// Without `url` it stands for an address that nothing is sent to, with both filters set.
    public var namespace: String?
    /// The names of events, separated by commas.
    public var events = "*"
    public var secret: String?
    /// An empty filter lets everything pass, like none.
    public var namespaceFilter: String?
    public var agentFilter: String?

    public init() {}
}

public struct NewSubscription: Sendable {
    public var id: String
    public var url: String
    public var namespaceFilter: String?
    public var agentFilter: String?
    public var createdBy: String
}

public struct WebhookStanding: Sendable {
    public var subscription: Subscription
    public var toldIndex: UInt64
    public var waitingCount: Int
    public var refused: [ParkedItem]
}

extension MemoryOperations {
    /// So many deliveries of one subscription are counted or shown.
    private static let deliveriesMax = 1_000

    public func subscribe(
        _ input: SubscriptionInput, _ caller: Caller
    ) async throws(OperationError) -> Stamped<NewSubscription> {
        let agent = try agentID(of: caller)
        var made = NewSubscription(
            id: freshID(), url: input.url ?? "", namespaceFilter: input.namespaceFilter?.nonEmpty,
            agentFilter: input.agentFilter?.nonEmpty, createdBy: agent)
        if input.url == nil {
            guard let namespace = input.namespace else { throw .invalid("url or namespace is required") }
            made.url = "\(Subscription.unaddressed)\(agent)/\(namespace)"
            (made.namespaceFilter, made.agentFilter) = (namespace, made.agentFilter ?? agent)
        }
        try check(made.namespaceFilter.flatMap(Validation.namespace), of: "namespace_filter")
        try check(made.agentFilter.flatMap(Validation.agentID), of: "agent_filter")
        try check(Validation.events(input.events))
        try check(input.url.flatMap { WebhookURL.problem($0) })
        let now = now()
        let command = SubscribeCommand(
            id: made.id, url: made.url, events: Validation.eventNames(input.events).joined(separator: ","),
            secretHash: input.secret.map { SHA256Digest.of(Array($0.utf8)) } ?? [],
            namespaceFilter: made.namespaceFilter, agentFilter: made.agentFilter, caller: agent, agentRowID: freshID(),
            at: now.text)
        let committed = try await submit(.subscribe(command), caller, at: now)
        guard case .promoted(let kept) = committed.outcome else { throw refusal(committed) }
        made.id = kept
        return committed.with(made)
    }

    /// Ends the subscription with the id, or else the caller's for the namespace.
    /// - Returns: its id; nil when there was none.
    public func unsubscribe(
        id: String?, namespace: String?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<String?> {
        let owner = try agentID(of: caller)
        let command: UnsubscribeCommand
        if let id {
            command = UnsubscribeCommand(id: id)
        } else if let namespace {
            command = UnsubscribeCommand(id: nil, owner: owner, namespace: namespace)
        } else {
            throw .invalid("id or (agent_id, namespace) required")
        }
        let committed = try await submit(.unsubscribe(command), caller, at: now())
        switch committed.outcome {
        case .deleted(let removed): return committed.with(removed)
        case .notFound: return committed.with(nil)
        default: throw refusal(committed)
        }
    }

    public func subscriptions(owner: String?, _ caller: Caller) async throws(OperationError) -> Stamped<[Subscription]>
    {
        try await query("subscriptions", caller) { (reader, _) throws(StoreError) in
            try reader.subscriptions(owner: owner).filter { subscription in
                // The address of a webhook is often a secret itself.
                guard let permit = caller.permit, !permit.rights.contains(.admin) else { return true }
                return subscription.createdBy == permit.key.agentID
                    && reader.reaches(subscription.namespaceFilter ?? Grant.everywhere)
            }
        }
    }

    public func webhooks(_ caller: Caller) async throws(OperationError) -> Stamped<[WebhookStanding]> {
        try await query("webhooks", caller, needs: .admin) { (reader, _) throws(StoreError) in
            let cursors = try reader.cursors()
            var found: [WebhookStanding] = []
            for subscription in try reader.subscriptions(owner: nil)
            where !subscription.url.hasPrefix(Subscription.unaddressed) {
                let told = cursors[subscription.id] ?? 0
                let waiting = try reader.announcements(after: told, limit: Self.deliveriesMax).changes.count { change in
                    subscription.wants(Subscription.storeEvent, namespace: change.other ?? "", agent: change.agentID)
                }
                found.append(
                    WebhookStanding(
                        subscription: subscription, toldIndex: Change.index(ofNumber: told), waitingCount: waiting,
                        refused: try reader.parked(of: subscription.id, limit: Self.deliveriesMax)))
            }
            return found
        }
    }

    /// Has one delivery sent again, or all that the subscriber refused, and returns their number.
    public func resend(to id: String, delivery: Int64?, _ caller: Caller) async throws(OperationError) -> Stamped<Int> {
        let refused = try await query("resend", caller, needs: .admin) { (reader, _) throws(StoreError) -> [Int64]? in
            guard try reader.subscriptions(owner: nil).contains(where: { $0.id == id }) else { return nil }
            return try reader.parked(of: id, limit: Self.deliveriesMax).map(\.change)
        }
        guard let all = refused.value else { throw .notFound() }
        let (again, now) = (delivery.map { [$0] } ?? all, now())
        let command = NotePeersCommand(subscribers: [SubscriberNote(id: id, again: again)], at: now.text)
        let noted = try await count(.notePeers(command), caller.withoutIdempotency, needs: .admin, at: now)
        return noted.with(again.isEmpty ? 0 : noted.value)
    }
}
