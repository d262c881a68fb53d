// Copies the tombstones of a shard that owns nothing to the root, so that imports respect them after its removal.
//
// A tombstone has no namespace, so it cannot move with a subtree.

/// Returns a page of a shard's tombstones, oldest first.
struct TombstonesCall: ShardCall {
    static let name = "tombstones"

    struct Tombstone: Codable {
        var id = ""
        var number: Int64 = 0
    }

    var after = Tombstone()

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> [Tombstone] {
        try await operations.readMove(caller) { reader throws(StoreError) in
            try reader.tombstones(after: after.number, id: after.id, limit: CommandLimits.batchMax).map {
                Tombstone(id: $0.id, number: $0.number)
            }
        }
    }
}

extension FleetCoordinator {
    /// Does nothing if the shard owns a subtree under this map, or has owned none since the last copy.
    func inheritDeletions(of shard: String, under map: FleetMap) async throws(OperationError) {
        let fleet = try fleetView.requireFleet()
        let epoch = map.epoch(of: shard)
        guard fleet.shard(named: shard) != nil, epoch > 0, !map.owners(within: nil).contains(shard),
            !fleet.recovery.inheritedEpochs.contains(epoch)
        else { return }
        var page = try await operations.ask(shard, TombstonesCall(), as: .fleet)
        while let last = page.last {
            try await proposeMove(.recovery(.inherit(deletedIDs: page.map(\.id))))
            page = try await operations.ask(shard, TombstonesCall(after: last), as: .fleet)
        }
        try await proposeMove(.recovery(.inherited(epoch: epoch)))
    }
}
