/// Commits a page of the fleet's settings to this shard's own log. The outcome counts its settings.
public struct AdoptSettingsCommand: CommandDefinition {
    static let number: UInt8 = 152
    static let featureLevel = FeatureLevel.fleet

    var page: SettingsPage
    /// `FleetState.adoptedPages` when the page was requested. A page that another one has overtaken is refused, because
    /// it could bring back a revoked key. It is nil for a map alone, which carries its own version.
    var adoptedPages: UInt64?
    /// Whether the cluster was restored and has not replaced its shard yet.
    var isRestored = false

    public init(_ page: SettingsPage, adoptedPages: UInt64, isRestored: Bool) {
        self.page = page
        self.adoptedPages = adoptedPages
        self.isRestored = isRestored
    }

    /// Gives the shard a map, unless its own is as new.
    public init(map: FleetMap, isRestored: Bool = false) {
        page = SettingsPage(next: SettingsCursor(version: 0))
        page.settings = [Setting(.map, value: map.encoded)]
        self.isRestored = isRestored
    }

    var requiredLevel: UInt16 {
        // The encoding of a key starts with its kind.
        let kinds = page.settings.filter { $0.kind == .key }.compactMap { $0.value?.first.flatMap(AccessKey.Kind.init) }
        return kinds.reduce(Self.featureLevel) { max($0, $1.featureLevel) }
    }

    package func write(to writer: inout ByteWriter) {
        page.write(to: &writer)
        writer.optional(adoptedPages) { $0.varint($1) }
        writer.byte(isRestored ? 1 : 0)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        page = try SettingsPage(from: &reader)
        adoptedPages = try reader.bool("pages") ? try reader.varint("pages") : nil
        isRestored = try reader.bool("restored")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        guard var fleet = context.fleet, adoptedPages ?? fleet.adoptedPages == fleet.adoptedPages else {
            return .refused(.fleetConflict, detail: "this page of the fleet's settings is outdated")
        }
        for setting in try page.removals(context.database, fleet) + page.settings {
            try adopt(setting.applicable(), into: &fleet, context)
        }
        if fleet.recovery.takenInIndex == context.index, !fleet.isRoot { fleet.recovery.takenInEpoch = fleet.epoch }
        if adoptedPages != nil {
            fleet.adoptedPages += 1
            fleet.unfinishedSettings = page.next.name == nil ? nil : page.next
            if page.next.name == nil { fleet.settingsVersion = page.next.version }
        }
        try context.write(fleet)
        return .counted(page.settings.count)
    }

    private func adopt(_ value: SettingValue, into fleet: inout FleetState, _ context: ApplyContext) throws(StoreError)
    {
        switch value {
        case .map(let map):
            guard let map, map.version > fleet.map.version else { return }
            if let move = fleet.move, move.number == map.version, !isRestored {
                // A sealed target takes its move's map when it activates. Any other party has been left behind.
                let willActivate = move.phase == .sealed && move.applied(to: fleet.map) == map
                if willActivate || adoptedPages == nil || !context.meta.has(.historyFixes) { return }
            }
            if isRestored || adoptedPages == nil { fleet.map = map } else { try context.adopt(map, into: &fleet) }
        case .shard(let shard?):
            if shard.name == fleet.shardName, fleet.ownShard?.identity != shard.identity,
                context.meta.has(.historyFixes)
            {
                // A cluster that learned of its replacement below level 13 has hidden rows without keeping them.
                if fleet.hasStrayRows, fleet.recovery.takenInIndex == 0, !fleet.isRoot {
                    try context.keepStrayRows(of: &fleet)
                }
                fleet.recovery.takenInIndex = context.index
            }
            fleet.list(shard)
        default: try context.store(value)
        }
    }
}

extension ApplyContext {
    /// Writes a setting to its table. The map and the shards are part of `FleetState` instead.
    func store(_ value: SettingValue) throws(StoreError) {
        switch value {
        case .map, .shard: break
        case .key(let id, let key): try adopt(key, as: id)
        case .keyMode(let mode): if mode != keys.mode { try setKeyMode(mode) }
        case .rotation(let old, let new): try moveSubscriptions(from: old, to: new)
        case .signer(_, let signer?):
            try put(
                .signers, [.text(signer.name), .blob(signer.publicKey), .integer(signer.isRevoked ? 1 : 0)])
        case .signer(let name, nil): try removeIfPresent(.signers, key: [.text(name)])
        case .subtreeRule(let rule): try save(rule)
        case .model(_, let external?): _ = try ModelChoiceCommand.external(external).apply(in: self)
        case .model(let tag?, nil): _ = try UseModelCommand(model: tag).apply(in: self)
        case .model(nil, nil): _ = try ModelChoiceCommand.clear.apply(in: self)
        }
    }

    /// Takes a newer map. A restored cluster may learn only now of a move that its former cluster made, and then hides
    /// the rows that it no longer owns. So does a former cluster that is taken back after its successor has made one.
    func adopt(_ map: FleetMap, into fleet: inout FleetState) throws(StoreError) {
        let old = fleet
        fleet.map = map
        guard meta.has(.historyFixes) else { return }
        let wasReplaced = old.recovery.replacedVersion > old.settingsVersion
        let hasMissedMove = old.epoch != fleet.epoch && (wasReplaced || old.move == nil)
        // Equal epochs prove nothing, because a restored root may have used a move's number again.
        guard hasMissedMove || old.move?.number == map.version || map.takesSubtree(from: old.shardName, in: old.map)
        else { return }
        fleet.move = nil
        fleet.hasStrayRows = true
        fleet.lastStrayItem = nil
        if [.sealed, .released].contains(old.move?.phase) { try keepStrayRows(of: &fleet) }
        // No other shard has what this cluster wrote since it was taken in. Trimmed changes may hide such writes.
        let start = Change.number(index: old.recovery.takenInIndex)
        let isTrimmed = try database.integer("SELECT coalesce((SELECT number FROM changes_removed), 0)") > start
        let written = try rows(Self.writtenNamespacesSQL, [.integer(start)]) { $0.text(0) }
        if isTrimmed || written.contains(where: { old.owns($0) && !fleet.owns($0) }) {
            fleet.recovery.keepsStrayRows = true
        }
    }

    private static let writtenNamespacesSQL = """
        SELECT DISTINCT namespace FROM changes WHERE number > ?1 AND namespace NOT NULL
        AND kind NOT IN (\(ChangeKind.expired.rawValue), \(ChangeKind.recordDeleted.rawValue))
        """
}
