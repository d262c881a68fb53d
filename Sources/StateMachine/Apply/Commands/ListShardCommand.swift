/// Adds a shard to the root's list, gives a listed one another cluster or other addresses, or removes it.
public struct ListShardCommand: CommandDefinition {
    static let number: UInt8 = 151
    static let featureLevel = FeatureLevel.fleet

    /// Its number is ignored.
    public var shard: Shard
    public var isReplacement: Bool

    public init(_ shard: Shard, isReplacement: Bool) {
        self.shard = shard
        self.isReplacement = isReplacement
    }

    /// Removes a shard that owns nothing. The outcome counts 0 if it had been removed before.
    public init(removing name: String) {
        self.init(Shard(name: name, number: 0, identity: 0, addresses: []), isReplacement: true)
    }

    package func write(to writer: inout ByteWriter) {
        shard.write(to: &writer)
        writer.byte(isReplacement ? 1 : 0)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        shard = try Shard(from: &reader)
        isReplacement = try reader.bool("replacement")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        guard context.mayManageKeys else { return .refused(.notAdmitted, detail: "") }
        guard var fleet = context.fleet else { return .refused(.fleetConflict, detail: FleetState.absenceText) }
        guard fleet.isRoot else { return .refused(.elsewhere, detail: fleet.map.root) }
        if shard.isRemoved { return try remove(from: &fleet, context) }
        let known = fleet.shard(named: shard.name)
        if let problem = problem(replacing: known, in: fleet) { return .refused(.fleetConflict, detail: problem) }
        var listed = shard
        listed.number = fleet.entry(named: shard.name)?.number ?? UInt16(fleet.entries.count + 1)
        if shard.name == fleet.shardName, known?.identity != shard.identity {
            // Shards may have versions that the former root gave out after its backup. The time in microseconds lies
            // above them, and the gap makes every shard take all settings again.
            fleet.settingsVersion = max(fleet.settingsVersion + 1, UInt64(max(0, context.entry.time / 1_000)))
            try context.forgetSettingChanges()
        }
        fleet.list(listed)
        try context.save(fleet)
        return .counted(1)
    }

    private func remove(from fleet: inout FleetState, _ context: ApplyContext) throws(StoreError) -> Outcome {
        func refusal(_ text: String) -> Outcome { .refused(.fleetConflict, detail: text) }
        let name = shard.name
        guard var entry = fleet.entry(named: name) else { return refusal("the fleet has no shard '\(name)'") }
        guard !entry.isRemoved else { return .counted(0) }
        guard name != fleet.map.root else { return refusal("shard '\(name)' is the root, which cannot be removed") }
        if let owned = fleet.map.placements.first(where: { $0.shard == name }) {
            return refusal(
                "shard '\(name)' owns \(owned.subtree); move its subtrees first, "
                    + "or if its cluster is lost, use `mneme fleet replace`")
        }
        if let move = try context.database.move(nil), move.state == .running, move.plan.target == name {
            return refusal("move \(move.plan.number) is giving shard '\(name)' a subtree; abort it first")
        }
        entry.addresses = []
        fleet.list(entry)
        try context.save(fleet)
        return .counted(1)
    }

    private func problem(replacing known: Shard?, in fleet: FleetState) -> String? {
        if !shard.isVacant,
            let other = fleet.shards.first(where: { $0.identity == shard.identity && $0.name != shard.name })
        {
            return "the cluster is already shard '\(other.name)' of this fleet"
        }
        guard let known else {
            if isReplacement { return "the fleet has no shard '\(shard.name)'" }
            let hasRoom = fleet.entries.count < Shard.countMax || fleet.entry(named: shard.name) != nil
            return hasRoom ? nil : "a fleet has at most \(Shard.countMax) shards"
        }
        return isReplacement || known.identity == shard.identity ? nil : Shard.takenText(shard.name)
    }
}
