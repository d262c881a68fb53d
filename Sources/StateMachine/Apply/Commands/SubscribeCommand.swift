/// Adds a webhook subscription.
public struct SubscribeCommand: CommandDefinition {
    static let number: UInt8 = 32
    static let featureLevel = FeatureLevel.baseline

    public var id: String
    public var url: String
    /// `*`, or names separated by commas.
    public var events: String
    /// The SHA-256 of the secret, or empty if there is no secret.
    public var secretHash: [UInt8]
    public var namespaceFilter: String?
    public var agentFilter: String?
    public var caller: String
    /// A generated id, used only if the caller has to be registered as an agent first.
    public var agentRowID: String
    public var at: String
    public init(
        id: String, url: String, events: String, secretHash: [UInt8], namespaceFilter: String?, agentFilter: String?,
        caller: String, agentRowID: String, at: String
    ) {
        self.id = id
        self.url = url
        self.events = events
        self.secretHash = secretHash
        self.namespaceFilter = namespaceFilter
        self.agentFilter = agentFilter
        self.caller = caller
        self.agentRowID = agentRowID
        self.at = at
    }

    package func write(to writer: inout ByteWriter) {
        writer.text(id)
        writer.text(url)
        writer.text(events)
        writer.blob(secretHash)
        writer.optionalText(namespaceFilter)
        writer.optionalText(agentFilter)
        writer.text(caller)
        writer.text(agentRowID)
        writer.text(at)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        id = try reader.text("id")
        url = try reader.text("url")
        events = try reader.text("events")
        secretHash = try reader.blob("secret hash", max: CommandLimits.requestDigestBytes)
        namespaceFilter = try reader.optionalText("namespace_filter")
        agentFilter = try reader.optionalText("agent_filter")
        caller = try reader.text("caller")
        agentRowID = try reader.text("agent row id")
        at = try reader.text("at")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.subscribe(self) }
}

extension ApplyContext {
    var subscriptionsMax: Int64 {
        meta.has(.mergeAndAuthFixes) ? Int64(ApplyLimits.subscriptions.capacity) : ApplyLimits.legacySubscriptionsMax
    }

    /// - Returns: nil when the agent may add a subscription.
    private func reachedSubscriptionLimit(of agent: String) throws(StoreError) -> String? {
        guard subscriptionsCount < subscriptionsMax else { return "\(subscriptionsMax)" }
        let limit = ApplyLimits.subscriptions
        let total = Int(subscriptionsCount)
        // Skip the query unless even an agent that held every subscription would have used up its share.
        guard meta.has(.mergeAndAuthFixes), limit.available(held: total, total: total) == 0 else { return nil }
        let counts = try rows("SELECT created_by, count(*) FROM subscriptions GROUP BY 1", []) {
            (owner: $0.text(0), count: Int($0.int64(1)))
        }
        // Anonymous callers share a single quota.
        let isNamed = Authorship.isNamed(agent)
        let own = counts.filter { isNamed ? Authorship.isSameAgent($0.owner, agent) : !Authorship.isNamed($0.owner) }
        let held = own.reduce(0) { $0 + $1.count }
        guard limit.available(held: held, total: total) == 0 else { return nil }
        return held == total ? "\(held)" : "\(held) for this agent"
    }

    /// Registers the caller if necessary and adds the subscription, atomically.
    func subscribe(_ command: SubscribeCommand) throws(StoreError) -> Outcome {
        if try subscription(id: command.id) != nil { return .idTaken(id: command.id) }
        if let limit = try reachedSubscriptionLimit(of: command.caller) {
            return .refused(.tooManySubscriptions, detail: limit)
        }
        if keepsRegistrations, try !isRegistered(command.caller) {
            let outcome = try registerAgent(
                AgentCommand(
                    agentID: command.caller, agentType: AgentCommand.subscriberType, capabilities: [],
                    id: command.agentRowID, at: command.at))
            guard case .stored = outcome else { return outcome }
        }
        try insert(.subscriptions, Subscription(command, number: Int64(bitPattern: version)).values)
        subscriptionsCount += 1
        try tieToKey(subscription: command.id)
        // Start the cursor after this entry, so that neither earlier changes nor this entry's own are delivered.
        let now = Change.number(index: index + 1) - 1
        if changeCounters != nil { try insert(.cursors, [.text(command.id), .integer(now)]) }
        return .promoted(id: command.id)
    }
}
