/// Separates a restored store from its fleet.
///
/// Only `mneme restore` applies it, before the new cluster's log begins. No node of an earlier release can receive it, so
/// it works on the backup of any shard.
public enum DetachCommand: UInt8, CommandDefinition {
    static let number: UInt8 = 190
    static let featureLevel = FeatureLevel.fleet

    /// Makes it a store outside any fleet, which serves all the rows that it has.
    case standalone = 1
    /// Makes it a shard of another fleet, whose id and secret all backups of one fleet derive alike. It loses its
    /// subscriptions, whose receivers belong to the live fleet.
    case rehearsal = 2

    package func write(to writer: inout ByteWriter) { writer.byte(rawValue) }

    package init(from reader: inout ByteReader) throws(CodecError) {
        guard let kind = Self(rawValue: try reader.byte("kind")) else { throw reader.failure("kind: unknown") }
        self = kind
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome {
        guard var fleet = context.fleet else { return .counted(0) }
        context.sites = Sites(version: context.index, nodes: [])
        try context.put(.sites, [.integer(1), context.sites.stored])
        for name in try context.rows("SELECT name FROM move_holds ORDER BY 1", [], { $0.text(0) }) {
            try context.remove(.moveHolds, key: [.text(name)])
        }
        guard self == .rehearsal else {
            try context.leaveFleet()
            return .counted(1)
        }
        for id in try context.rows("SELECT id FROM subscriptions ORDER BY 1", [], { $0.text(0) }) {
            _ = try context.unsubscribe(UnsubscribeCommand(id: id))
        }
        fleet.secret = SHA256Digest.hmac(key: fleet.secret, Array("rehearsal".utf8))
        fleet.id &+= 1
        for var shard in fleet.shards {
            shard.addresses = [Shard.unknownAddress]
            fleet.list(shard)
        }
        try context.write(fleet)
        return .counted(1)
    }
}

extension ApplyContext {
    /// Forgets the fleet and its moves, so that the store can found another. The version clock keeps its offset.
    fileprivate func leaveFleet() throws(StoreError) {
        if var part = try database.movePart() {
            part.move.number = 0
            part.move.phase = .aborted
            part.isFinished = true
            part.removedThrough = nil
            try save(part)
        }
        while case let keys = try firstStagedKeys(), !keys.isEmpty {
            for key in keys { try remove(.stagedItems, key: key.values) }
        }
        while let move = try database.move(nil) { try remove(.moves, key: [.unsigned(move.plan.number)]) }
        try forgetSettingChanges()
        try write(nil)
    }
}
