// Tells clients which shards they must visit for the requests that a fleet serves one shard at a time.

struct EpochCall: ShardCall {
    static let name = "epoch"

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> UInt64 {
        try await operations.query("epoch", caller, isBrief: true) { (reader, _) in reader.fleet?.epoch ?? 0 }.value
    }
}

extension MemoryOperations {
    private static let ownersMax = 10_000

    /// Returns the shards that own what the caller may read in a subtree, or none outside a fleet. Each confirms its
    /// epoch, so two equal results prove that no namespace changed hands between them.
    public func shards(
        within pattern: String?, _ caller: Caller
    ) async throws(OperationError) -> [(name: String, epoch: UInt64)] {
        try caller.authorize(.read)
        let prefix = pattern?.nonEmpty.flatMap { $0 == Grant.everywhere ? nil : Grant(.read, in: $0).root }
        try check(prefix.flatMap(Validation.namespace), of: "namespace")
        guard fleetView.isInFleet else { return [] }
        return try await gather(EpochCall(), within: .subtree(prefix), caller).map { ($0.shard, $0.reply) }
    }

    /// Returns all shards as this node knows them, or none outside a fleet. One that owns nothing still has an audit
    /// log, erasures and retention limits.
    public func allShards() -> [(name: String, epoch: UInt64)] {
        guard let fleet = service.fleet() else { return [] }
        let map = fleetView.newestMap(of: fleet)
        return fleet.shards.map(\.name).sorted().map { ($0, map.epoch(of: $0)) }
    }

    /// Returns the owner of each namespace by this node's map, and nil for those that the caller may not read.
    /// - Returns: Nil outside a fleet.
    public func owners(of namespaces: [String], _ caller: Caller) throws(OperationError) -> [String?]? {
        try caller.authorize(.read)
        guard namespaces.count <= Self.ownersMax else {
            throw .invalid("namespaces are limited to \(Self.ownersMax); ask for the others in another request")
        }
        let readable = caller.readableNamespaces
        return fleetView.fleetMap().map { map in
            namespaces.map { readable?.contains($0) == false ? nil : map.owner(of: $0) }
        }
    }
}
