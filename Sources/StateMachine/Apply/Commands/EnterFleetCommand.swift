/// Makes this cluster a shard: the root of a new fleet, with all its data, or an empty shard of an existing one.
///
/// A shard that the root has not listed yet serves nothing, and may enter again. Joining can thus be repeated after a
/// crash at any point.
public struct EnterFleetCommand: CommandDefinition {
    static let number: UInt8 = 150
    static let featureLevel = FeatureLevel.fleet

    public var state: FleetState
    public init(_ state: FleetState) { self.state = state }

    package func write(to writer: inout ByteWriter) { state.write(to: &writer) }
    package init(from reader: inout ByteReader) throws(CodecError) { state = try FleetState(from: &reader) }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        guard context.mayManageKeys else { return .refused(.notAdmitted, detail: "") }
        guard !context.isMigrating else { return .refused(.migrating, detail: "") }
        if let problem = try context.database.obstacle(toEntering: state.id, asRoot: state.isRoot, context.fleet) {
            return .refused(.fleetConflict, detail: problem)
        }
        var entered = state
        entered.adoptedPages = context.fleet.map { $0.adoptedPages + 1 } ?? 0
        try context.write(entered)
        return .counted(1)
    }
}

extension Database {
    /// The tables that a new shard must have no rows in, and what users call their rows.
    private static let contents = [
        ("memories", "memories"), ("archive", "archived memories"), ("records", "records"),
        ("pending", "approval requests"), ("subscriptions", "subscriptions"), ("leases", "leases"),
        ("registers", "registers"),
    ]

    package func obstacle(
        toEntering id: UInt64?, asRoot isRoot: Bool, _ present: FleetState?
    ) throws(StoreError) -> String? {
        if let present, present.ownShard != nil {
            let which = present.id == id ? "this" : isRoot ? "a" : "another"
            return "the cluster is already shard '\(present.shardName)' of \(which) fleet"
        }
        if present?.isRemoved == true {
            return "the cluster was removed from a fleet; start its nodes with empty data directories"
        }
        guard !isRoot else { return nil }
        for (table, rows) in Self.contents where try integer("SELECT EXISTS (SELECT 1 FROM \(table))") == 1 {
            return "the cluster has \(rows), and only an empty one can join a fleet; "
                + "add a new cluster, and import this one's export into the fleet"
        }
        return nil
    }
}
