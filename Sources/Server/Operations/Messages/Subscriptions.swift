// Webhook subscriptions and their delivery progress. Secrets are hashed here, and only the hash is passed on.

/// The fields of a new webhook subscription.
public struct SubscriptionInput: Sendable {
    public var url: String?
    /// Used only if `url` is nil. The subscription then gets a placeholder URL, to which nothing is delivered, and is
    /// filtered by this namespace and by an agent.
    public var namespace: String?
    /// A comma-separated list of event names.
    public var events = "*"
    public var secret: String?
    /// An empty filter matches everything, the same as nil.
    public var namespaceFilter: String?
    public var agentFilter: String?

    public init() {}
}

/// A subscription as it was stored, with defaults filled in.
public struct NewSubscription: Sendable {
    public var id: String
    public var url: String
    public var namespaceFilter: String?
    public var agentFilter: String?
    public var createdBy: String
}

/// The delivery progress of one webhook, including its dead-lettered deliveries.
public struct WebhookStatus: Sendable {
    public var subscription: Subscription
    public var deliveredIndex: UInt64
    public var waitingCount: Int
    /// The dead letters, with the numbers that the receiver saw.
    public var refused: [DeadLetter]
}

extension MemoryOperations {
    /// The maximum number of deliveries that are counted or listed per subscription.
    private static let deliveriesMax = 1_000

    /// Validates and registers an event subscription for the calling agent.
    public func subscribe(
        _ input: SubscriptionInput, _ caller: Caller
    ) async throws(OperationError) -> Stamped<NewSubscription> {
        let agent = try agentID(of: caller)
        var made = NewSubscription(
            id: freshID(), url: input.url ?? "", namespaceFilter: input.namespaceFilter?.nonEmpty,
            agentFilter: input.agentFilter?.nonEmpty, createdBy: agent)
        if input.url == nil {
            guard let namespace = input.namespace else { throw .invalid("url or namespace is required") }
            made.url = "\(Subscription.placeholderURLPrefix)\(agent)/\(namespace)"
            made.namespaceFilter = namespace
            made.agentFilter = made.agentFilter ?? agent
        }
        try check(made.namespaceFilter.flatMap(Validation.namespace), of: "namespace_filter")
        try check(made.agentFilter.flatMap(Validation.agentID), of: "agent_filter")
        try check(Validation.events(input.events))
        try check(input.url.flatMap { WebhookURL.problem($0) })
        if let filter = made.namespaceFilter, let map = fleetView.fleetMap(),
            let problem = map.problem(ofFilter: filter)
        {
            try caller.authorize(.read, in: filter)
            guard let shard = caller.routing.confinedShard else {
                throw OperationError(.severalShards(map.owners(matching: filter)))
            }
            if map.owner(of: filter) != shard {
                guard filter == Grant.everywhere else { throw .invalid(problem) }
                made.namespaceFilter = nil
            }
        }
        if let filter = made.namespaceFilter {
            try fleetView.requireWriter(of: [filter], caller)
        } else {
            try fleetView.requireOnlyShard(caller)
        }
        try await registerSubscriber(agent, caller)
        let now = now()
        let command = SubscribeCommand(
            id: made.id, url: made.url, events: Validation.eventNames(input.events).joined(separator: ","),
            secretHash: input.secret.map { SHA256Digest.of(Array($0.utf8)) } ?? [],
            namespaceFilter: made.namespaceFilter, agentFilter: made.agentFilter, caller: agent, agentRowID: freshID(),
            at: now.text)
        let committed = try await submit(.subscribe(command), caller, at: now)
        guard case .promoted(let storedID) = committed.outcome else { throw refusal(committed) }
        made.id = storedID
        return committed.with(made)
    }

    /// Removes the subscription with the given id, or else the caller's subscription to the namespace.
    /// - Returns: The id of the removed subscription, or nil if none matched.
    public func unsubscribe(
        id: String?, namespace: String?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<String?> {
        let owner = try agentID(of: caller)
        let command: UnsubscribeCommand
        if let id {
            try await requireHolder(of: IDSearch(.subscription, [id]), caller)
            command = UnsubscribeCommand(id: id)
        } else if let namespace {
            try fleetView.requireWriter(of: [namespace], caller)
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

    /// Lists subscriptions, optionally those of one owner. Non-admin keys see only their own.
    public func subscriptions(owner: String?, _ caller: Caller) async throws(OperationError) -> Stamped<[Subscription]>
    {
        try await read(within: .subtree(nil), caller) { (caller) throws(OperationError) in
            try await ownSubscriptions(owner: owner, caller)
        } acrossShards: { () throws(OperationError) in
            try await gatherSubscriptions(owner: owner, caller)
        }
    }

    private func ownSubscriptions(
        owner: String?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<[Subscription]> {
        try await query("subscriptions", caller) { (reader, now) throws(StoreError) in
            try reader.activeSubscriptions(owner: owner, at: now.nanoseconds).filter { subscription in
                // Non-admin keys see only their own subscriptions, because a webhook URL often contains a secret.
                guard let permit = caller.permit, !permit.permissions.contains(.admin) else { return true }
                return subscription.createdBy == permit.key.agentID
                    && reader.canRead(subscription.namespaceFilter ?? Grant.everywhere)
            }
        }
    }

    /// Returns the delivery status of each webhook. Requires admin permission.
    public func webhooks(_ caller: Caller) async throws(OperationError) -> Stamped<[WebhookStatus]> {
        try await query("webhooks", caller, needs: .admin) { (reader, _) throws(StoreError) in
            let cursors = try reader.cursors()
            var found: [WebhookStatus] = []
            for subscription in try reader.subscriptions(owner: nil)
            where !subscription.url.hasPrefix(Subscription.placeholderURLPrefix) {
                let cursor = cursors[subscription.id] ?? 0
                let page = try reader.changes(after: cursor, limit: Self.deliveriesMax, onlyAnnounced: true)
                let waiting = page.changes.count { change in
                    subscription.wants(Subscription.storeEvent, namespace: change.other ?? "", agent: change.agentID)
                }
                var refused = try reader.deadLetters(of: subscription.id, limit: Self.deliveriesMax)
                for index in refused.indices { refused[index].change = try reader.deliveryNumber(of: refused[index]) }
                found.append(
                    WebhookStatus(
                        subscription: subscription, deliveredIndex: Change.index(ofNumber: cursor),
                        waitingCount: waiting, refused: refused))
            }
            return found
        }
    }

    /// Schedules one delivery to be resent, or all dead-lettered deliveries if `delivery` is nil. Returns how many were
    /// scheduled.
    public func resend(to id: String, delivery: Int64?, _ caller: Caller) async throws(OperationError) -> Stamped<Int> {
        try await requireHolder(of: IDSearch(.subscription, [id]), caller)
        let refused = try await query("resend", caller, needs: .admin) { (reader, _) throws(StoreError) -> [Int64]? in
            guard try reader.subscriptions(owner: nil).contains(where: { $0.id == id }) else { return nil }
            guard let delivery else { return try reader.deadLetters(of: id, limit: Self.deliveriesMax).map(\.change) }
            for letter in try reader.deadLetters(of: id, limit: StoreReader.limitMax)
            where try reader.deliveryNumber(of: letter) == delivery { return [letter.change] }
            return [delivery]
        }
        guard let again = refused.value else { throw .notFound() }
        let now = now()
        let command = RecordProgressCommand(subscribers: [SubscriberUpdate(id: id, retries: again)], at: now.text)
        let noted = try await submitCounting(
            .recordProgress(command), caller.withoutIdempotency, needs: .admin, at: now)
        return noted.with(again.isEmpty ? 0 : noted.value)
    }
}
