/// A step in replacing or removing a cluster of a fleet. Each may be late or repeated.
public enum RecoveryCommand: CommandDefinition {
    static let number: UInt8 = 189
    static let featureLevel = FeatureLevel.historyFixes
    /// A new root's version is at least this far ahead, even if its clock is behind that of the former root.
    private static let versionGap: UInt64 = 1 << 12

    /// Records that this version of the settings does not list the cluster.
    case replaced(identity: UInt64, version: UInt64)
    /// Lists this cluster as the root, which then awaits all other shards. It takes the map unless that is older.
    case becomeRoot(Shard, FleetMap)
    /// Merges a page of all the settings of an awaited shard.
    case merge(SettingsPage)
    /// Follows the last page of a shard that has this version of the settings and this map.
    case merged(shard: String, version: UInt64, FleetMap)
    /// Ends the wait for a shard, unless the root's settings have changed since this version.
    case confirm(shard: String, version: UInt64)
    /// Allows the removal of stray rows that were kept.
    case discardStrayRows
    /// Gives the root a page of the tombstones of a shard that owns nothing.
    case inherit(deletedIDs: [String])
    /// Follows the last page of the shard that gave its last subtree away in this move.
    case inherited(epoch: UInt64)
    /// Records that the listed root and all other shards have reached feature level 13.
    case rootUpgraded

    package func write(to writer: inout ByteWriter) {
        switch self {
        case .replaced(let identity, let version):
            writer.byte(1)
            writer.fixed64(identity)
            writer.varint(version)
        case .becomeRoot(let shard, let map):
            writer.byte(2)
            shard.write(to: &writer)
            map.write(to: &writer)
        case .merge(let page):
            writer.byte(3)
            page.write(to: &writer)
        case .merged(let shard, let version, let map):
            writer.byte(4)
            writer.text(shard)
            writer.varint(version)
            map.write(to: &writer)
        case .confirm(let shard, let version):
            writer.byte(5)
            writer.text(shard)
            writer.varint(version)
        case .discardStrayRows: writer.byte(6)
        case .inherit(let ids):
            writer.byte(7)
            writer.texts(ids)
        case .inherited(let epoch):
            writer.byte(8)
            writer.varint(epoch)
        case .rootUpgraded: writer.byte(9)
        }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        switch try reader.byte("step") {
        case 1: self = try .replaced(identity: reader.fixed64("identity"), version: reader.varint("version"))
        case 2: self = try .becomeRoot(Shard(from: &reader), FleetMap(from: &reader))
        case 3: self = .merge(try SettingsPage(from: &reader))
        case 4:
            self = try .merged(shard: reader.shardName(), version: reader.varint("version"), FleetMap(from: &reader))
        case 5: self = try .confirm(shard: reader.shardName(), version: reader.varint("version"))
        case 6: self = .discardStrayRows
        case 7:
            self = try .inherit(
                deletedIDs: reader.texts("ids", countMax: CommandLimits.batchMax, bytesMax: CommandLimits.textBytesMax))
        case 8: self = .inherited(epoch: try reader.varint("epoch"))
        case 9: self = .rootUpgraded
        case let other: throw reader.failure("step: \(other) is unknown")
        }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        guard var fleet = context.fleet else { return .counted(0) }
        switch self {
        case .replaced(let identity, let version):
            fleet.recovery.replacedVersion = max(version, fleet.recovery.replacedVersion(of: identity))
            fleet.recovery.replacedIdentity = identity
        case .discardStrayRows: fleet.recovery.keepsStrayRows = false
        case .inherit(let ids):
            for id in ids {
                guard try !context.hasTombstone(id), try context.memory(id: id) == nil, try !context.isArchived(id)
                else { continue }
                try context.addTombstone(id)
            }
            return .counted(1)
        case .inherited(let epoch):
            let others = Set(fleet.map.epochs.values).subtracting([epoch])
            fleet.recovery.inheritedEpochs = fleet.recovery.inheritedEpochs.filter(others.contains) + [epoch]
        case .rootUpgraded:
            let lastMove = max(fleet.map.version, try context.database.move(nil)?.plan.number ?? 0)
            fleet.recovery.upgradedAfterMove = fleet.recovery.upgradedAfterMove ?? lastMove
        case .becomeRoot(let root, let map):
            let isReplaced = fleet.recovery.replacedVersion(of: root.identity) > fleet.settingsVersion
            guard fleet.isRoot, isReplaced || fleet.ownShard?.identity != root.identity else { return .counted(0) }
            if map.version >= fleet.map.version { fleet.map = map }
            let isFormerRoot = fleet.recovery.replacedVersion(of: root.identity) > 0
            try Self.list(root, in: &fleet, context)
            if isFormerRoot {
                // Its successor may have lacked any of its writes, and a silent shard may know of further moves.
                fleet.recovery.takenInIndex = 1
                try context.keepStrayRows(of: &fleet)
            }
        case .merge(let page):
            guard fleet.isRoot else { return .counted(0) }
            try context.merge(page, into: fleet)
            return .counted(1)
        case .merged(let shard, let version, let map):
            guard fleet.recovery.awaited.contains(shard) else { return .counted(0) }
            fleet.recovery.unmerged.removeAll { $0 == shard }
            if fleet.recovery.lacks(version: version) { fleet.recovery.knownVersion = version }
            guard map.version > fleet.map.version else { break }
            try context.adopt(map, into: &fleet)
            // Every shard must have this map before the next move.
            fleet.recovery.recoveredMapVersion = map.version
            fleet.recovery.awaited = fleet.otherShardNames
        case .confirm(let shard, let version):
            guard version == fleet.settingsVersion else { return .counted(0) }
            fleet.recovery.awaited.removeAll { $0 == shard }
        }
        try context.save(fleet)
        return .counted(1)
    }

    private static func list(_ root: Shard, in fleet: inout FleetState, _ context: ApplyContext) throws(StoreError) {
        var recovery = ShardRecovery()
        recovery.takenInIndex = context.index
        recovery.keepsStrayRows = fleet.recovery.keepsStrayRows
        recovery.awaited = fleet.otherShardNames
        recovery.unmerged = fleet.otherShardNames
        recovery.upgradedAfterMove = fleet.recovery.upgradedAfterMove
        recovery.recoveredMapVersion = fleet.map.version
        recovery.knownVersion = fleet.settingsVersion
        // The time in microseconds lies above the versions of former roots, including those that no shard has reported.
        let highest = min(max(fleet.settingsVersion, fleet.recovery.replacedVersion), 1 << 62)
        recovery.firstVersion = max(highest + versionGap, UInt64(max(0, context.entry.time / 1_000)))
        fleet.recovery = recovery
        fleet.settingsVersion = recovery.firstVersion
        fleet.unfinishedSettings = nil
        fleet.move = nil
        fleet.hasStrayRows = true
        fleet.lastStrayItem = nil
        fleet.list(root)
        // A page that a concurrent attempt has fetched would list the former root again.
        fleet.adoptedPages += 1
        try context.forgetSettingChanges()
    }
}
