// Finds the memories that were made from an erased one. In a fleet, moves can put each of them on another shard, and
// leave the record of a removed link on a third.

struct DerivedCall: ShardCall {
    static let name = "derived"
    var ids: [String]

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> [String: Bool] {
        if operations.fleetView.isInFleet { try await operations.barrier(.linearizable, caller) }
        return try await operations.read("derived", caller) { reader throws(StoreError) in
            try reader.derivedIDs(from: ids)
        }.value
    }
}

extension MemoryOperations {
    /// - Returns: The ids, and a warning that names the shards which did not answer.
    func derivedIDs(
        from ids: [String], _ caller: Caller
    ) async throws(OperationError) -> (ids: [String], warning: String?) {
        // The scan covers all shards, and ends if the client leaves, so that a retry does not run beside it.
        var searcher = caller.detached
        searcher.client = caller.client
        let shards = service.fleet()?.shards ?? []
        let others = shards.map(\.name).filter { $0 != fleetView.shardName }
        var sender = caller.readableNamespaces == nil ? Caller.fleet : caller.detached
        sender.routing.skipsDownShards = true
        let given = Set(ids)
        var hasText = Dictionary(uniqueKeysWithValues: given.map { ($0, false) })
        var askedCount = 0
        var silent = Set<String>()
        repeat {
            hasText.merge(try await DerivedCall(ids: hasText.keys.sorted()).run(on: self, as: searcher)) { $0 || $1 }
            askedCount = hasText.count
            let call = DerivedCall(ids: hasText.keys.sorted())
            let calls = Dictionary(uniqueKeysWithValues: others.filter { !silent.contains($0) }.map { ($0, call) })
            for part in await askEach(calls, as: { [sender] _ in sender }) {
                switch part.reply {
                case .success(let found): hasText.merge(found) { $0 || $1 }
                case .failure: silent.insert(part.shard)
                }
            }
        } while hasText.count > askedCount
        let warning =
            "the list of derived memories may be incomplete, because \(silent.sorted().joined(separator: ", ")) "
            + "could not be asked; erase the memory again when every shard answers"
        return (hasText.filter { $0.value && !given.contains($0.key) }.keys.sorted(), silent.isEmpty ? nil : warning)
    }
}
