/// Adds a shard to the root's list, or gives a listed one another cluster or other addresses.
public struct ListShardCommand: CommandDefinition {
    static let number: UInt8 = 151
    static let featureLevel = FeatureLevel.fleet

    /// Its number and regions are ignored.
    public var shard: Shard
    public var isReplacement: Bool

    public init(_ shard: Shard, isReplacement: Bool) {
        self.shard = shard
        self.isReplacement = isReplacement
    }

    func write(to writer: inout ByteWriter) {
        shard.write(to: &writer)
        writer.byte(isReplacement ? 1 : 0)
    }

    init(from reader: inout ByteReader) throws(CodecError) {
        shard = try Shard(from: &reader)
        isReplacement = try reader.bool("replacement")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        guard context.mayManageKeys else { return .refused(.notAdmitted, detail: "") }
        guard var fleet = context.fleet else { return .refused(.fleetConflict, detail: FleetState.absenceText) }
        guard fleet.isRoot else { return .refused(.elsewhere, detail: fleet.map.root) }
        let known = fleet.shard(named: shard.name)
        if let problem = problem(replacing: known, in: fleet) { return .refused(.fleetConflict, detail: problem) }
        var listed =
            known ?? Shard(name: shard.name, number: UInt16(fleet.shards.count + 1), identity: 0, addresses: [])
        (listed.identity, listed.addresses) = (shard.identity, shard.addresses)
        if shard.name == fleet.shardName, known?.identity != shard.identity {
            // Shards may have versions that the former root gave out after its backup. The time in microseconds lies
            // above them, and the gap makes every shard take all settings again.
            fleet.settingsVersion = max(fleet.settingsVersion + 1, UInt64(max(0, context.entryTime / 1_000)))
            try context.forgetSettingChanges()
        }
        fleet.list(listed)
        try context.save(fleet)
        return .counted(1)
    }

    private func problem(replacing known: Shard?, in fleet: FleetState) -> String? {
        if let other = fleet.shards.first(where: { $0.identity == shard.identity && $0.name != shard.name }) {
            return "the cluster is already shard '\(other.name)' of this fleet"
        }
        guard let known else {
            if isReplacement { return "the fleet has no shard '\(shard.name)'" }
            return fleet.shards.count < Shard.countMax ? nil : "a fleet has at most \(Shard.countMax) shards"
        }
        return isReplacement || known.identity == shard.identity ? nil : Shard.takenText(shard.name)
    }
}
