/// Keeps the settings of a fleet from the shards that are too old for them.
struct ShardLevels {
    private let operations: MemoryOperations

    init(_ operations: MemoryOperations) { self.operations = operations }

    /// The feature level that a new shard needs for the present identity providers and embedding model.
    func required() async -> UInt16 {
        let isCentred = await operations.service.status().models.external.contains(where: \.isCentred)
        return max(operations.authenticator.providersLevel, isCentred ? FeatureLevel.centring : 0)
    }

    /// Throws unless every other shard has the level. It does nothing outside a fleet.
    func require(_ level: UInt16, for feature: String) async throws(OperationError) {
        guard let fleet = operations.service.fleet() else { return }
        let shards = await operations.askOthers(of: fleet, within: MemoryOperations.spreadMilliseconds) {
            DescribeCall(timeoutMilliseconds: $0)
        }
        for name in fleet.otherShardNames where shards[name]?.featureLevel ?? 0 < level {
            throw .unavailable(
                "\(feature) needs feature level \(level) on every shard, "
                    + "but '\(name)' \(shards[name] == nil ? "does not respond" : "has a lower one")")
        }
    }
}
