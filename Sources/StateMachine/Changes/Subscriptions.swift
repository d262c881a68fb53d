// Webhook subscriptions and their delivery progress, in the tables `subscriptions`, `cursors` and `deliveries`.
//
// From feature level 3 on, events come from the change stream. Before that, each subscription had its own rows in a
// bounded outbox, which later levels only drain. The state machine only records delivery results; the webhook sender
// determines them.

/// A row of `subscriptions`.
public struct Subscription: Hashable, Sendable, Codable {
    public var number: Int64
    public var id: String
    public var url: String
    public var events: String
    /// The SHA-256 of the secret, or empty if there is no secret.
    public var secretHash: [UInt8]
    public var namespaceFilter: String?
    public var agentFilter: String?
    public var createdBy: String
    public var createdAt: String
    public var lastDispatchedAt: String?
    public var dispatchCount: Int64
    public var failureCount: Int64

    /// The name of the only event type.
    public static let storeEvent = "memory_store"

    /// The URL prefix of subscriptions that only name a namespace and have no endpoint. Nothing is delivered to them.
    public static let placeholderURLPrefix = "http://localhost/_ns/"

    package static let columns = Table.subscriptions.columns.joined(separator: ", ")

    package init(_ statement: Statement) {
        number = statement.int64(0)
        id = statement.text(1)
        url = statement.text(2)
        events = statement.text(3)
        secretHash = statement.blob(4)
        namespaceFilter = statement.optionalText(5)
        agentFilter = statement.optionalText(6)
        createdBy = statement.text(7)
        createdAt = statement.text(8)
        lastDispatchedAt = statement.optionalText(9)
        dispatchCount = statement.int64(10)
        failureCount = statement.int64(11)
    }

    init(_ command: SubscribeCommand, number: Int64) {
        self.number = number
        id = command.id
        url = command.url
        events = command.events
        secretHash = command.secretHash
        namespaceFilter = command.namespaceFilter
        agentFilter = command.agentFilter
        createdBy = command.caller
        createdAt = command.at
        lastDispatchedAt = nil
        dispatchCount = 0
        failureCount = 0
    }

    var values: [Value] {
        [
            .integer(number), .text(id), .text(url), .text(events), .blob(secretHash), .optional(namespaceFilter),
            .optional(agentFilter), .text(createdBy), .text(createdAt), .optional(lastDispatchedAt),
            .integer(dispatchCount), .integer(failureCount),
        ]
    }

    /// Whether an event matches this subscription: its name or `*` is in the event list, and the filters match.
    /// - Parameter isOutbox: follow the rules of feature level 2, whose entries must replay unchanged. They neither
    ///   ignore whitespace in the event list nor know subtrees.
    public func wants(_ event: String, namespace: String, agent: String?, isOutbox: Bool = false) -> Bool {
        if url.utf8.starts(with: Subscription.placeholderURLPrefix.utf8) { return false }
        let names = events.utf8.split { $0 == UInt8(ascii: ",") || (!isOutbox && $0 <= UInt8(ascii: " ")) }
        guard names.contains(where: { $0.elementsEqual("*".utf8) || $0.elementsEqual(event.utf8) }) else {
            return false
        }
        if let namespaceFilter, !namespaceFilter.hasSameBytes(as: namespace) {
            guard !isOutbox, NamespacePath.matches(namespace, pattern: namespaceFilter) else { return false }
        }
        guard let agentFilter else { return true }
        return agent.map { $0.hasSameBytes(as: agentFilter) } ?? false
    }
}

/// A row of the `deliveries` outbox: an event that has not been delivered to a subscriber yet.
public struct Delivery: Hashable, Sendable {
    public var number: Int64
    /// The number that the receiver sees, if it is not `number`.
    public var sentNumber: Int64?
    public var subscriptionID: String
    public var event: String
    public var memoryID: String
    public var namespace: String
    public var agentID: String?
    public var createdAt: String

    package static let columns = Table.deliveries.columns.joined(separator: ", ")

    public init(
        number: Int64, subscriptionID: String, event: String, memoryID: String, namespace: String, agentID: String?,
        createdAt: String
    ) {
        self.number = number
        self.subscriptionID = subscriptionID
        self.event = event
        self.memoryID = memoryID
        self.namespace = namespace
        self.agentID = agentID
        self.createdAt = createdAt
    }

    package init(_ statement: Statement) {
        number = statement.int64(0)
        subscriptionID = statement.text(1)
        event = statement.text(2)
        memoryID = statement.text(3)
        namespace = statement.text(4)
        agentID = statement.optionalText(5)
        createdAt = statement.text(6)
    }
}

extension ApplyContext {
    func subscription(id: String) throws(StoreError) -> Subscription? {
        try row("SELECT \(Subscription.columns) FROM subscriptions WHERE id = ?1", [.text(id)]) { Subscription($0) }
    }

    func cursor(of id: String) throws(StoreError) -> Int64? {
        try row("SELECT told FROM cursors WHERE subscription_id = ?1", [.text(id)]) { $0.int64(0) }
    }

    // MARK: Events

    /// Stores a memory and creates a webhook event for it.
    /// - Parameter caller: the agent that requested the store, even if another agent approved it.
    func storeAndNotify(_ command: StoreCommand, caller: String) throws(StoreError) -> Outcome {
        guard changeCounters != nil else {
            let outcome = try store(command)
            if case .stored(let id, _, _) = outcome {
                try notify(
                    of: Subscription.storeEvent, memoryID: id, namespace: command.namespace, agent: caller,
                    at: command.at)
            }
            return outcome
        }
        return try with(\.caller, caller) { () throws(StoreError) in
            try with(\.notifiesSubscribers, true) { () throws(StoreError) in try store(command) }
        }
    }

    /// - Returns: the number of retries scheduled if the update requests any, otherwise 1. It is 0 for an unknown
    ///   subscription.
    func recordSubscriberProgress(_ progress: SubscriberUpdate, at: String) throws(StoreError) -> Int {
        guard var subscription = try subscription(id: progress.id) else { return 0 }
        if let position = progress.cursor {
            // A deposed leader may report late, so the cursor never moves back.
            if let known = try cursor(of: progress.id) {
                try update(.cursors, [.text(progress.id), .integer(max(position, known))])
            } else {
                try insert(.cursors, [.text(progress.id), .integer(position)])
            }
        }
        var dispatched = progress.deliveredCount
        for change in progress.redelivered {
            guard try isDeadLettered(change, of: progress.id) else { continue }
            try remove(.deadLetters, key: [.text(progress.id), .integer(change)])
            dispatched &+= 1
        }
        for item in progress.deadLetters {
            let countMax = ChangeLimits.deadLettersPerSubscriberMax
            _ = try addDeadLetter(item, of: progress.id, at: at, countMax: countMax)
            dispatched &+= 1
            subscription.failureCount &+= 1
        }
        if dispatched != 0 {
            subscription.dispatchCount &+= dispatched
            subscription.lastDispatchedAt = at
            try update(.subscriptions, subscription.values)
        }
        guard !progress.retries.isEmpty else { return 1 }
        var count = 0
        for change in progress.retries where try scheduleRetry(change, to: progress.id) { count += 1 }
        return count
    }

    /// - Returns: false if the change is not dead-lettered, or is no longer in the stream.
    private func scheduleRetry(_ change: Int64, to id: String) throws(StoreError) -> Bool {
        let columns = try row(
            """
            SELECT kind, id, reason, at FROM parked WHERE address = ?1 AND change = ?2
            AND EXISTS (SELECT 1 FROM changes WHERE number = ?2)
            """, [.text(id), .integer(change)]
        ) { statement -> [Value] in (0..<4).map { .text(statement.text($0)) } }
        guard let columns else { return false }
        try update(.deadLetters, [.text(id), .integer(change)] + columns + [.integer(1)])
        return true
    }

    // MARK: The outbox of feature level 2

    /// Adds a delivery for each subscription that matches the event. If the outbox is full, the delivery counts as
    /// failed.
    private func notify(
        of event: String, memoryID: String, namespace: String, agent: String?, at: String
    ) throws(StoreError) {
        guard subscriptionsCount > 0 else { return }
        let all = try rows("SELECT \(Subscription.columns) FROM subscriptions ORDER BY number", []) { Subscription($0) }
        var sequence: Int64 = 0
        for var subscription in all where subscription.wants(event, namespace: namespace, agent: agent, isOutbox: true)
        {
            guard deliveriesCount < ApplyLimits.deliveriesMax else {
                subscription.failureCount += 1
                try update(.subscriptions, subscription.values)
                continue
            }
            try insert(
                .deliveries,
                [
                    .integer(Int64(bitPattern: index) << 12 | sequence), .text(subscription.id), .text(event),
                    .text(memoryID), .text(namespace), .optional(agent), .text(at),
                ])
            deliveriesCount += 1
            sequence += 1
        }
    }

    func removeDelivery(_ number: Int64) throws(StoreError) {
        try remove(.deliveries, key: [.integer(number)])
        deliveriesCount -= 1
    }
}
