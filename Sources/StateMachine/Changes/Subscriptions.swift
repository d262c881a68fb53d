// Webhook subscriptions, and how far each has been told. From feature level 3 on what they are told of stands in the
// stream of changes; before that each had its own rows in an outbox, which later levels only empty.
//
// The tables are `subscriptions`, `cursors` and `deliveries`, and the outbox is bounded. Whether a delivery arrived is
// only recorded here; whoever delivers decides it.

/// A row of `subscriptions`.
public struct Subscription: Hashable, Sendable {
    public var number: Int64
    public var id: String
    public var url: String
    public var events: String
    /// SHA-256 of the secret; empty: none.
    public var secretHash: [UInt8]
    public var namespaceFilter: String?
    public var agentFilter: String?
    public var createdBy: String
    public var createdAt: String
    public var lastDispatchedAt: String?
    public var dispatchCount: Int64
    public var failureCount: Int64

    /// The only event there is.
    public static let storeEvent = "memory_store"

    /// The beginning of addresses that stand for a namespace, to which nothing is sent.
    public static let unaddressed = "http://localhost/_ns/"

    static let columns = Table.subscriptions.columns.joined(separator: ", ")

    init(_ statement: Statement) {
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

    /// Exact names in the list, or everything; filters match exactly.
    /// - Parameter trims: false only for the outbox of feature level 2, whose entries have to replay as they were.
    public func wants(_ event: String, namespace: String, agent: String?, trims: Bool = true) -> Bool {
        if url.utf8.starts(with: Subscription.unaddressed.utf8) { return false }
        let names = events.utf8.split { $0 == UInt8(ascii: ",") || (trims && $0 <= UInt8(ascii: " ")) }
        guard names.contains(where: { $0.elementsEqual("*".utf8) || $0.elementsEqual(event.utf8) }) else {
            return false
        }
        if let namespaceFilter, !namespaceFilter.hasSameBytes(as: namespace) { return false }
        guard let agentFilter else { return true }
        return agent.map { $0.hasSameBytes(as: agentFilter) } ?? false
    }
}

/// A row of `deliveries`: something a subscriber has not been told yet.
public struct Delivery: Hashable, Sendable {
    public var number: Int64
    public var subscriptionID: String
    public var event: String
    public var memoryID: String
    public var namespace: String
    public var agentID: String?
    public var createdAt: String

    static let columns = Table.deliveries.columns.joined(separator: ", ")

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

    init(_ statement: Statement) {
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

    // MARK: what is told

    /// A store that subscribers hear of.
    /// - Parameter caller: who asked for it, also when another approved it.
    func announce(_ command: StoreCommand, caller: String) throws(StoreError) -> Outcome {
        guard changeCounters != nil else {
            let outcome = try store(command)
            if case .stored(let id, _, _) = outcome {
                try notify(
                    of: Subscription.storeEvent, memoryID: id, namespace: command.namespace, agent: caller,
                    at: command.at)
            }
            return outcome
        }
        let approver = self.caller
        self.caller = caller
        isAnnounced = true
        defer {
            self.caller = approver
            isAnnounced = false
        }
        return try store(command)
    }

    /// - Returns: one, or how many changes are to be told once more, if that was asked for.
    func noteSubscriber(_ note: SubscriberNote, at: String) throws(StoreError) -> Int {
        guard var subscription = try subscription(id: note.id) else { return 0 }
        if let told = note.told {
            // A leader that was replaced meanwhile may report late: what was told stays so.
            if let known = try cursor(of: note.id) {
                try update(.cursors, [.text(note.id), .integer(max(told, known))])
            } else {
                try insert(.cursors, [.text(note.id), .integer(told)])
            }
        }
        var dispatched = note.deliveredCount
        for change in note.taken {
            guard try isParked(change, of: note.id) else { continue }
            try remove(.parked, key: [.text(note.id), .integer(change)])
            dispatched &+= 1
        }
        for item in note.parked {
            let countMax = ChangeLimits.parkedOfSubscriberMax
            _ = try park(item, of: note.id, at: at, countMax: countMax)
            dispatched &+= 1
            subscription.failureCount &+= 1
        }
        if dispatched != 0 {
            subscription.dispatchCount &+= dispatched
            subscription.lastDispatchedAt = at
            try update(.subscriptions, subscription.values)
        }
        guard !note.again.isEmpty else { return 1 }
        var count = 0
        for change in note.again where try tellAgain(change, to: note.id) { count += 1 }
        return count
    }

    /// - Returns: false when it was not refused, or is no longer in the stream.
    private func tellAgain(_ change: Int64, to id: String) throws(StoreError) -> Bool {
        let parked = try row(
            """
            SELECT kind, id, reason, at FROM parked WHERE address = ?1 AND change = ?2
            AND EXISTS (SELECT 1 FROM changes WHERE number = ?2)
            """, [.text(id), .integer(change)]
        ) { statement -> [Value] in (0..<4).map { .text(statement.text($0)) } }
        guard let parked else { return false }
        try update(.parked, [.text(id), .integer(change)] + parked + [.integer(1)])
        return true
    }

    // MARK: the outbox of feature level 2

    /// One delivery for each subscription that wants the event. Beyond the outbox's bound it is counted as failed.
    private func notify(
        of event: String, memoryID: String, namespace: String, agent: String?, at: String
    ) throws(StoreError) {
        guard subscriptionsCount > 0 else { return }
        let all = try rows("SELECT \(Subscription.columns) FROM subscriptions ORDER BY number", []) { Subscription($0) }
        var place: Int64 = 0
        for var subscription in all where subscription.wants(event, namespace: namespace, agent: agent, trims: false) {
            guard deliveriesCount < ApplyLimits.deliveriesMax else {
                subscription.failureCount += 1
                try update(.subscriptions, subscription.values)
                continue
            }
            try insert(
                .deliveries,
                [
                    .integer(Int64(bitPattern: index) << 12 | place), .text(subscription.id), .text(event),
                    .text(memoryID), .text(namespace), .optional(agent), .text(at),
                ])
            deliveriesCount += 1
            place += 1
        }
    }

    func removeDelivery(_ number: Int64) throws(StoreError) {
        try remove(.deliveries, key: [.integer(number)])
        deliveriesCount -= 1
    }
}
