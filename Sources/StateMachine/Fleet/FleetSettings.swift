// The settings that hold on every shard, and how a shard learns them.
//
// They stay in their own tables. The root only notes the name of each setting that changes, under the next version. A
// shard that is a few versions behind gets the present values of those names, and any other gets all settings.

/// One setting and its present value.
package struct Setting: CommandBody {
    /// The first byte of a name. A shard takes all settings in this order: it has keys before it requires them, and
    /// everything else before it finds itself among the shards and begins to serve.
    package enum Kind: UInt8, CaseIterable {
        case map = 1
        case key = 2
        case keyMode = 3
        case signer = 4
        case model = 5
        case subtreeRule = 6
        /// A rotation, named by the old and the new key. It has no value, and is sent only as a change.
        case rotation = 7
        case shard = 200
    }

    var kind: Kind
    var key: [UInt8] = []
    /// Nil if the setting does not exist.
    var value: [UInt8]?

    static let nameBytesMax = 1 + Subtree.prefixBytesMax
    package var name: [UInt8] { [kind.rawValue] + key }

    package func write(to writer: inout ByteWriter) {
        writer.byte(kind.rawValue)
        writer.blob(key)
        writer.optional(value) { $0.blob($1) }
    }

    package init(_ kind: Kind, key: [UInt8] = [], value: [UInt8]? = nil) {
        self.kind = kind
        self.key = key
        self.value = value
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        guard let kind = Kind(rawValue: try reader.byte("setting")) else { throw reader.failure("setting: unknown") }
        self.kind = kind
        key = try reader.blob("setting's key", max: Self.nameBytesMax)
        value = try reader.bool("setting's value") ? try reader.blob("setting's value", max: reader.remaining) : nil
        // A value that failed to decode in apply would stop every node.
        _ = try decoded()
    }
}

/// A setting in the form in which it is applied.
enum SettingValue {
    case map(FleetMap?)
    case key(KeyID, AccessKey?)
    case keyMode(KeyRing.Mode)
    case signer(name: String, Signer?)
    case model(tag: String?, ExternalModel?)
    case subtreeRule(SubtreeRule)
    case rotation(from: KeyID, to: KeyID)
    case shard(Shard?)
}

extension Setting {
    func decoded() throws(CodecError) -> SettingValue {
        var names = ByteReader(key)
        var body = ByteReader(value ?? [])
        let exists = value != nil
        let text = String(decoding: key, as: UTF8.self)
        switch kind {
        case .map: return .map(exists ? try FleetMap(from: &body) : nil)
        case .key: return .key(KeyID(number: try names.signed("key")), exists ? try AccessKey(from: &body) : nil)
        case .keyMode: return .keyMode(KeyRing.Mode(rawValue: exists ? try body.signed("mode") : 0) ?? .required)
        case .signer:
            guard exists else { return .signer(name: text, nil) }
            let publicKey = try body.blob("public key", max: Ed25519.keyBytes)
            return .signer(name: text, Signer(name: text, publicKey: publicKey, isRevoked: try body.bool("revoked")))
        case .model:
            guard exists else { return .model(tag: nil, nil) }
            return .model(tag: try body.modelTag(), try body.bool("external") ? try ExternalModel(from: &body) : nil)
        case .subtreeRule: return .subtreeRule(exists ? try SubtreeRule(from: &body) : SubtreeRule(prefix: text))
        case .rotation:
            return .rotation(from: KeyID(number: try names.signed("key")), to: KeyID(number: try names.signed("key")))
        case .shard: return .shard(exists ? try Shard(from: &body) : nil)
        }
    }

    /// Decodes a setting of a command, whose decoder has checked it.
    func applicable() throws(StoreError) -> SettingValue {
        do { return try decoded() } catch { throw StoreError(doing: "adopt a setting", message: "\(error)") }
    }

    static func key(of ids: KeyID...) -> [UInt8] { written { for id in ids { $0.signed(id.number) } } }

    static func written(_ write: (inout ByteWriter) -> Void) -> [UInt8] {
        var writer = ByteWriter()
        write(&writer)
        return writer.bytes
    }
}

extension Database {
    /// Returns the settings of one kind that exist.
    /// - Parameter key: If given, other settings may be left out.
    package func settings(
        _ kind: Setting.Kind, key: [UInt8]? = nil, _ fleet: FleetState
    ) throws(StoreError) -> [Setting] {
        func select(
            _ sql: String, _ column: String, _ name: Value?, _ read: (Statement) -> Setting
        ) throws(StoreError) -> [Setting] {
            try rows(name == nil ? sql : "\(sql) WHERE \(column) = ?1", name.map { [$0] } ?? [], read)
        }
        let text = key.map { Value.text(String(decoding: $0, as: UTF8.self)) }
        switch kind {
        case .map: return [Setting(.map, value: fleet.map.encoded)]
        case .key:
            var reader = ByteReader(key ?? [])
            // Without a key there is no number to read, and all rows are selected.
            let id = try? reader.signed("key")
            return try select("SELECT id, body FROM access_keys", "id", id.map(Value.integer)) {
                Setting(.key, key: Setting.key(of: KeyID(number: $0.int64(0))), value: $0.blob(1))
            }
        case .keyMode:
            return try rows("SELECT mode FROM key_mode", []) { row in
                Setting(.keyMode, value: Setting.written { $0.signed(row.int64(0)) })
            }
        case .signer:
            return try select("SELECT name, public_key, revoked FROM signers", "name", text) { row in
                let value = Setting.written { $0.blob(row.blob(1)) } + [row.int64(2) == 0 ? 0 : 1]
                return Setting(.signer, key: Array(row.text(0).utf8), value: value)
            }
        case .model:
            let models = try ModelState(self)
            guard let tag = models.next ?? models.current else { return [] }
            let value = Setting.written { writer in
                writer.text(tag)
                writer.optional(models.external(tag)) { $1.write(to: &$0) }
            }
            return [Setting(.model, value: value)]
        case .subtreeRule:
            return try select("SELECT prefix, body FROM subtree_rules", "prefix", text) {
                Setting(.subtreeRule, key: Array($0.text(0).utf8), value: $0.blob(1))
            }
        case .rotation: return []
        case .shard:
            return fleet.entries.filter { key?.elementsEqual($0.name.utf8) ?? true }.map {
                Setting(.shard, key: Array($0.name.utf8), value: $0.encoded)
            }
        }
    }

    /// Returns the settings whose names follow `name`, in the order of their names.
    package func settings(after name: [UInt8], _ fleet: FleetState) throws(StoreError) -> [Setting] {
        var found: [(name: [UInt8], setting: Setting)] = []
        for kind in Setting.Kind.allCases where kind.rawValue >= name.first ?? 0 {
            found += try settings(kind, fleet).map { ($0.name, $0) }.filter { name.lexicographicallyPrecedes($0.0) }
        }
        return found.sorted { $0.name.lexicographicallyPrecedes($1.name) }.map(\.setting)
    }
}

/// Where a shard is in learning the settings.
public struct SettingsCursor: Hashable, Sendable, Codable {
    /// The version that the shard has, or that it will have after the last page of all settings.
    public var version: UInt64
    /// While the shard takes all settings, the name of the last one that it has.
    package var name: [UInt8]?

    public init(version: UInt64) { self.version = version }

    /// Whether a shard that has this version of the settings has a page for the cursor.
    public func isBehind(_ other: UInt64) -> Bool { name != nil || version < other }
}

extension SettingsCursor: CommandBody {
    package func write(to writer: inout ByteWriter) {
        writer.varint(version)
        writer.optional(name) { $0.blob($1) }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        version = try reader.varint("settings version")
        name = try reader.bool("name") ? try reader.blob("name", max: Setting.nameBytesMax) : nil
    }
}

/// The settings that a shard takes in one command.
public struct SettingsPage: CommandBody {
    static let countMax = 1_000
    private static let bytesMax = 256 << 10

    package var settings: [Setting] = []
    /// If set, the page has every setting from after this name through that of `next`, or through the end.
    package var after: [UInt8]?
    /// The cursor for the next page.
    public var next: SettingsCursor

    package init(next: SettingsCursor) { self.next = next }

    /// Adds as many settings as fit, and at least one.
    /// - Returns: How many were added.
    package mutating func fill(with all: [Setting]) -> Int {
        var bytes = 0
        for setting in all.prefix(Self.countMax) where bytes < Self.bytesMax {
            settings.append(setting)
            bytes += setting.key.count + (setting.value?.count ?? 0)
        }
        return settings.count
    }

    /// The settings in the page's range that a shard has and the page lacks.
    func removals(_ database: Database, _ fleet: FleetState) throws(StoreError) -> [Setting] {
        guard let after else { return [] }
        let listed = Set(settings.map(\.name))
        return try database.settings(after: after, fleet)
            .filter { next.name?.lexicographicallyPrecedes($0.name) != true && !listed.contains($0.name) }
            .map { Setting($0.kind, key: $0.key) }
    }

    public var bytes: [UInt8] { encoded }

    public init(bytes: [UInt8]) throws(CodecError) { try self.init(decoding: bytes) }

    package func write(to writer: inout ByteWriter) {
        writer.bodies(settings)
        writer.optional(after) { $0.blob($1) }
        next.write(to: &writer)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        settings = try reader.bodies("settings", countMax: Self.countMax, as: Setting.self)
        after = try reader.bool("after") ? try reader.blob("after", max: Setting.nameBytesMax) : nil
        next = try SettingsCursor(from: &reader)
    }
}

extension ApplyContext {
    /// A shard that has missed more changes than this takes all settings again.
    static let settingChangesMax: UInt64 = 1_024

    /// Notes that a setting has changed. It does nothing except on the root.
    func noteSetting(_ kind: Setting.Kind, key: [UInt8] = []) throws(StoreError) {
        guard var fleet, fleet.isRoot else { return }
        try note(kind, key: key, in: &fleet)
        try write(fleet)
    }

    /// Notes how the map and the shards of a new state differ from the saved one.
    func noteSettings(changedIn state: inout FleetState) throws(StoreError) {
        guard let old = fleet else { return }
        state.settingsVersion = max(state.settingsVersion, old.settingsVersion)
        if state.map != old.map { try note(.map, key: [], in: &state) }
        let known = Set(old.entries)
        for shard in state.entries where !known.contains(shard) {
            try note(.shard, key: Array(shard.name.utf8), in: &state)
        }
    }

    private func note(_ kind: Setting.Kind, key: [UInt8], in state: inout FleetState) throws(StoreError) {
        state.settingsVersion += 1
        let version = state.settingsVersion
        try put(.settingChanges, [.unsigned(version), .count(Int(kind.rawValue)), .blob(key)])
        try removeIfPresent(.settingChanges, key: [.unsigned(version &- Self.settingChangesMax)])
    }

    /// Makes every shard take all settings again.
    func forgetSettingChanges() throws(StoreError) {
        for version in try rows("SELECT version FROM setting_changes ORDER BY 1", [], { $0.int64(0) }) {
            try remove(.settingChanges, key: [.integer(version)])
        }
    }
}
