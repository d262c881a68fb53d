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

    func write(to writer: inout ByteWriter) {
        page.write(to: &writer)
        writer.optional(adoptedPages) { $0.varint($1) }
        writer.byte(isRestored ? 1 : 0)
    }

    init(from reader: inout ByteReader) throws(CodecError) {
        page = try SettingsPage(from: &reader)
        adoptedPages = try reader.bool("pages") ? try reader.varint("pages") : nil
        isRestored = try reader.bool("restored")
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        guard var fleet = context.fleet, adoptedPages ?? fleet.adoptedPages == fleet.adoptedPages else {
            return .refused(.fleetConflict, detail: "this page of the fleet's settings is outdated")
        }
        for setting in try removals(context.database, fleet) + page.settings {
            let value: SettingValue
            do { value = try setting.decoded() } catch {
                throw StoreError(doing: "adopt a setting", message: "\(error)")
            }
            try adopt(value, into: &fleet, context)
        }
        if adoptedPages != nil {
            fleet.adoptedPages += 1
            fleet.unfinishedSettings = page.next.name == nil ? nil : page.next
            if page.next.name == nil { fleet.settingsVersion = page.next.version }
        }
        try context.write(fleet)
        return .counted(page.settings.count)
    }

    /// The settings in the page's range that this shard has and the page lacks.
    private func removals(_ database: Database, _ fleet: FleetState) throws(StoreError) -> [Setting] {
        guard let after = page.after else { return [] }
        let listed = Set(page.settings.map(\.name))
        return try database.settings(after: after, fleet)
            .filter { page.next.name?.lexicographicallyPrecedes($0.name) != true && !listed.contains($0.name) }
            .map { Setting($0.kind, key: $0.key) }
    }

    private func adopt(_ value: SettingValue, into fleet: inout FleetState, _ context: ApplyContext) throws(StoreError)
    {
        switch value {
        case .map(let map):
            // The parties of a move take its map in their own steps.
            guard let map, map.version > fleet.map.version, isRestored || map.version != fleet.move?.number else {
                return
            }
            fleet.map = map
        case .shard(let shard): if let shard { fleet.list(shard) }
        case .key(let id, let key): try context.adopt(key, as: id)
        case .keyMode(let mode): if mode != context.keys.mode { try context.setKeyMode(mode) }
        case .rotation(let old, let new): try context.moveSubscriptions(from: old, to: new)
        case .signer(_, let signer?):
            try context.put(
                .signers, [.text(signer.name), .blob(signer.publicKey), .integer(signer.isRevoked ? 1 : 0)])
        case .signer(let name, nil): try context.removeIfPresent(.signers, key: [.text(name)])
        case .subtreeRule(let rule): try context.save(rule)
        case .model(_, let external?): _ = try ModelChoiceCommand.external(external).apply(in: context)
        case .model(let tag?, nil): _ = try UseModelCommand(model: tag).apply(in: context)
        case .model(nil, nil): _ = try ModelChoiceCommand.clear.apply(in: context)
        }
    }
}
