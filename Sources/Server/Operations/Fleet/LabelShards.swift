// Finds the shards whose audit logs may have the labels of records. The audit log stays behind when a subtree moves.

/// Asks the root for the sources of the moves of a subtree.
struct FormerOwnersCall: ShardCall {
    static let name = "former-owners"
    var prefix: String

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> [String] {
        try await operations.barrier(.linearizable, caller)
        return try await operations.read("former owners", caller) { reader throws(StoreError) in
            try reader.formerOwners(within: prefix)
        }.value
    }
}

extension MemoryOperations {
    /// Returns the shards that own or may have owned a part of a subtree. The result is nil outside a fleet. If the root
    /// is down or no longer lists all moves, every shard that has taken part in a move counts as a former owner.
    func labelShards(within prefix: String) async -> [String]? {
        guard let fleet = service.fleet() else { return nil }
        let map = fleetView.newestMap(of: fleet)
        var former = fleet.shardsWithMoves(in: map)
        do {
            former = try await ask(map.root, FormerOwnersCall(prefix: prefix), as: .fleet)
        } catch {
            options.logger.notice(
                "the root cannot name the former owners of a subtree", metadata: ["error": "\(error)"])
        }
        let present = former.filter { fleet.shard(named: $0) != nil }
        return Set(map.owners(within: prefix.isEmpty ? nil : prefix) + present).sorted()
    }
}
