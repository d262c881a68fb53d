/// Removes one subscription: the one with the given id, or else the owner's newest for the namespace.
public struct UnsubscribeCommand: CommandDefinition {
    static let number: UInt8 = 33
    static let featureLevel = FeatureLevel.baseline

    public var id: String?
    public var owner: String
    public var namespace: String
    public init(id: String?, owner: String = "", namespace: String = "") {
        self.id = id
        self.owner = owner
        self.namespace = namespace
    }

    package func write(to writer: inout ByteWriter) {
        writer.optionalText(id)
        writer.text(owner)
        writer.text(namespace)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        id = try reader.optionalText("id")
        owner = try reader.text("owner")
        namespace = try reader.text("namespace")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.unsubscribe(self) }
}

extension ApplyContext {
    func unsubscribe(_ command: UnsubscribeCommand) throws(StoreError) -> Outcome {
        let found: Subscription? =
            if let id = command.id {
                try subscription(id: id)
            } else {
                try row(
                    """
                    SELECT \(Subscription.columns) FROM subscriptions
                    WHERE namespace_filter = ?1 AND (agent_filter = ?2 OR created_by = ?2) ORDER BY number DESC LIMIT 1
                    """, [.text(command.namespace), .text(command.owner)]
                ) { Subscription($0) }
            }
        guard let found, denialReason(forActingAs: found.createdBy) == nil else { return .notFound }
        if meta.has(.accessKeys) { try removeIfPresent(.keySubscriptions, key: [.text(found.id)]) }
        let waiting = try rows(
            "SELECT number FROM deliveries WHERE subscription_id = ?1 ORDER BY number", [.text(found.id)]
        ) { $0.int64(0) }
        for number in waiting { try removeDelivery(number) }
        if changeCounters != nil {
            if try cursor(of: found.id) != nil { try remove(.cursors, key: [.text(found.id)]) }
            try removeDeadLetters(of: found.id)
        }
        try remove(.subscriptions, key: [.integer(found.number)])
        subscriptionsCount -= 1
        return .deleted(id: found.id)
    }
}
