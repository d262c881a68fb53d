/// Records the results of webhook deliveries: it removes them from the outbox and updates their subscriptions'
/// counters.
public struct SettleDeliveriesCommand: CommandDefinition {
    static let number: UInt8 = 34
    static let featureLevel = FeatureLevel.baseline

    /// Whether one delivery succeeded.
    public struct Result: CommandBody {
        /// Number of the delivery.
        public var number: Int64
        public var isDelivered: Bool
        public init(number: Int64, isDelivered: Bool) {
            self.number = number
            self.isDelivered = isDelivered
        }
        package func write(to writer: inout ByteWriter) {
            writer.signed(number)
            writer.byte(isDelivered ? 1 : 0)
        }
        package init(from reader: inout ByteReader) throws(CodecError) {
            number = try reader.signed("delivery")
            isDelivered = try reader.bool("delivered")
        }
    }
    public var results: [Result]
    public var at: String
    public init(results: [Result], at: String) {
        self.results = results
        self.at = at
    }

    package func write(to writer: inout ByteWriter) {
        writer.bodies(results)
        writer.text(at)
    }
    package init(from reader: inout ByteReader) throws(CodecError) {
        results = try reader.bodies("results", countMax: CommandLimits.settleMax, as: Result.self)
        at = try reader.text("at")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.settleDeliveries(self) }
}

extension ApplyContext {
    func settleDeliveries(_ command: SettleDeliveriesCommand) throws(StoreError) -> Outcome {
        var count = 0
        for result in command.results {
            let subscriptionID = try row(
                "SELECT subscription_id FROM deliveries WHERE number = ?1", [.integer(result.number)]
            ) { $0.text(0) }
            guard let subscriptionID else { continue }
            try removeDelivery(result.number)
            count += 1
            guard var subscription = try subscription(id: subscriptionID) else { continue }
            subscription.dispatchCount += 1
            subscription.lastDispatchedAt = command.at
            if !result.isDelivered { subscription.failureCount += 1 }
            try update(.subscriptions, subscription.values)
        }
        return .counted(count)
    }
}
