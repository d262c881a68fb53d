/// Whether a shard serves a namespace.
public enum Ownership: Hashable, Sendable {
    case owned
    /// The shard serves reads, but no writes, because the namespace is about to move.
    case frozen
    case elsewhere(String)
}

/// What one shard knows about its fleet at one log index.
///
/// It is published in memory before the rows of the same entry become readable. A read takes it from there, and queries
/// the table only if it has changed since the read's snapshot.
public struct FleetState: Hashable, Sendable {
    public static let secretBytes = 32
    public static let absenceText = "this cluster is in no fleet; found one with `mneme fleet init`"

    /// The random number that distinguishes this fleet from all others.
    public var id: UInt64
    /// Proves to one shard that a request comes from another.
    public var secret: [UInt8]
    /// The name of this shard.
    public var shardName: String
    /// All shards in the order of their numbers, including those that were removed.
    private(set) var entries: [Shard]
    public var map: FleetMap
    /// The version of the root's settings that this shard has committed. It rises with each change.
    public var settingsVersion: UInt64
    /// The number of pages of settings that this shard has committed.
    public var adoptedPages: UInt64 = 0
    /// Set while this shard has taken some pages of all settings, but not the last.
    var unfinishedSettings: SettingsCursor?
    public var move: LocalMove?
    /// Whether rows may be left of subtrees that moved away after the backup from which this shard was restored.
    public var hasStrayRows = false
    /// The last of those rows that has been removed.
    var lastStrayItem: ItemKey?
    public internal(set) var recovery = ShardRecovery()

    /// - Parameter isUpgraded: Whether the fleet is founded at feature level 13 or above.
    public init(
        id: UInt64, secret: [UInt8], shardName: String, shards: [Shard], map: FleetMap, settingsVersion: UInt64 = 0,
        move: LocalMove? = nil, isUpgraded: Bool = false
    ) {
        self.id = id
        self.secret = secret
        self.shardName = shardName
        entries = shards
        self.map = map
        self.settingsVersion = settingsVersion
        self.move = move
        if isUpgraded { recovery.upgradedAfterMove = 0 }
    }

    public var isRoot: Bool { shardName == map.root }
    /// The number of the last move that this shard gave or took.
    public var epoch: UInt64 { map.epoch(of: shardName) }
    public var settingsCursor: SettingsCursor { unfinishedSettings ?? SettingsCursor(version: settingsVersion) }
    /// The present shards, in the order of their numbers.
    public var shards: [Shard] { entries.filter { !$0.isRemoved } }
    public var otherShardNames: [String] { shards.map(\.name).filter { $0 != shardName } }
    /// This shard's own entry in `shards`.
    public var ownShard: Shard? { shard(named: shardName) }
    /// Whether this shard has been removed from the fleet.
    public var isRemoved: Bool { entry(named: shardName)?.isRemoved == true }

    public func shard(named name: String) -> Shard? { entry(named: name).flatMap { $0.isRemoved ? nil : $0 } }
    func entry(named name: String) -> Shard? { entries.first { $0.name == name } }

    /// Returns the shards that have given or taken a subtree.
    public func shardsWithMoves(in map: FleetMap) -> [String] { shards.map(\.name).filter { map.epoch(of: $0) > 0 } }

    /// Returns the first state of an empty cluster that is to become the named shard.
    public func firstState(of name: String) -> FleetState {
        // A new root takes the settings from the other shards, and any other shard takes them from the root.
        let sources = shards.filter { [name, $0.name].contains(map.root) }
        var state = FleetState(id: id, secret: secret, shardName: name, shards: sources, map: map)
        state.recovery.upgradedAfterMove = recovery.upgradedAfterMove
        return state
    }

    /// Adds or replaces an entry. If that makes another cluster this shard, the store is from a backup: a
    /// move in it is over, and it may have rows that have moved away since.
    mutating func list(_ shard: Shard) {
        if shard.name == shardName, let former = ownShard, former.identity != shard.identity {
            move = nil
            hasStrayRows = true
            lastStrayItem = nil
        }
        entries.removeAll { $0.name == shard.name }
        entries.insert(shard, at: entries.firstIndex { $0.number > shard.number } ?? entries.count)
    }

    public func ownership(of namespace: String) -> Ownership {
        let owner = map.owner(of: namespace)
        guard owner == shardName else { return .elsewhere(owner) }
        guard let move, move.phase == .frozen else { return .owned }
        return move.subtree.contains(namespace) ? .frozen : .owned
    }

    /// Whether this shard serves reads of the namespace, which it also does while that is frozen.
    public func owns(_ namespace: String) -> Bool { map.owner(of: namespace) == shardName }

    /// Whether the store may have rows that this shard does not own.
    public var hidesRows: Bool { hasStrayRows || [.released, .staging, .sealed, .dropping].contains(move?.phase) }
}

/// Keeps the secret out of logs and test output.
extension FleetState: CustomStringConvertible, CustomReflectable {
    public var description: String { "shard \(shardName) of fleet \(id) at map version \(map.version)" }
    public var customMirror: Mirror { Mirror(self, children: ["shards": shards, "map": map, "move": move as Any]) }
}

extension FleetState: CommandBody {
    /// The encoding in which the root sends a new shard its first state.
    public var bytes: [UInt8] { encoded }

    public init(bytes: [UInt8]) throws(CodecError) { try self.init(decoding: bytes) }

    package func write(to writer: inout ByteWriter) {
        writer.fixed64(id)
        writer.blob(secret)
        writer.text(shardName)
        writer.bodies(entries)
        map.write(to: &writer)
        writer.varint(settingsVersion)
        writer.varint(adoptedPages)
        writer.optional(unfinishedSettings) { $1.write(to: &$0) }
        writer.optional(move) { $1.write(to: &$0) }
        // Only feature level 13 sets the second flag.
        let hasRecovery = recovery != ShardRecovery()
        writer.byte((hasStrayRows ? 1 : 0) | (hasRecovery ? 2 : 0))
        if hasRecovery { recovery.write(to: &writer) }
        writer.optional(lastStrayItem) { $1.write(to: &$0) }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        id = try reader.fixed64("fleet")
        secret = try reader.blob("secret", max: Self.secretBytes)
        shardName = try reader.shardName()
        entries = try reader.bodies("shards", countMax: Shard.countMax, as: Shard.self)
        map = try FleetMap(from: &reader)
        settingsVersion = try reader.varint("settings version")
        adoptedPages = try reader.varint("pages")
        unfinishedSettings = try reader.bool("cursor") ? try SettingsCursor(from: &reader) : nil
        move = try reader.bool("move") ? try LocalMove(from: &reader) : nil
        let flags = try reader.byte("flags")
        hasStrayRows = flags & 1 != 0
        if flags > 1 { recovery = try ShardRecovery(from: &reader) }
        guard flags >> 1 == (recovery == ShardRecovery() ? 0 : 1) else { throw reader.failure("flags: unknown") }
        lastStrayItem = try reader.optionalKey()
    }
}
