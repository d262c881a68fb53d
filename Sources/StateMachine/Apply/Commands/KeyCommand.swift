/// Creates, rotates or revokes an access key, or sets whether keys are required.
public enum KeyCommand: CommandDefinition {
    static let number: UInt8 = 65
    static let featureLevel = FeatureLevel.accessKeys
    /// The maximum number of keys. Expired and revoked keys count too, and the oldest of them is evicted at the limit.
    static let keysMax = 10_000
    /// The refusal for an unsuitable first key. `mneme keys create` matches this text and then creates an admin key
    /// first.
    public static let firstKeyText =
        "the first key has to be a secret that can make others: mneme keys create --agent NAME --may admin"

    /// Adds a key. The first key makes authentication required, or optional if `isGradual` is set.
    case create(AccessKey, isGradual: Bool)
    /// Replaces a key. The old key expires at the given time, or is revoked immediately if that is nil. Its
    /// subscriptions move to the new key.
    case rotate(KeyID, to: AccessKey, oldExpiryNanoseconds: Int64?)
    case revoke(KeyID)
    case require(Bool)

    var requiredLevel: UInt16 {
        switch self {
        case .create(let key, _), .rotate(_, let key, _): key.provider?.featureLevel ?? key.kind.featureLevel
        case .revoke, .require: Self.featureLevel
        }
    }

    package func write(to writer: inout ByteWriter) {
        switch self {
        case .create(let key, let isGradual):
            writer.byte(1)
            key.write(to: &writer)
            writer.byte(isGradual ? 1 : 0)
        case .rotate(let id, let key, let end):
            writer.byte(2)
            writer.signed(id.number)
            key.write(to: &writer)
            writer.optional(end) { $0.signed($1) }
        case .revoke(let id):
            writer.byte(3)
            writer.signed(id.number)
        case .require(let isRequired):
            writer.byte(4)
            writer.byte(isRequired ? 1 : 0)
        }
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        switch try reader.byte("key action") {
        case 1: self = .create(try AccessKey(from: &reader), isGradual: try reader.bool("gradual"))
        case 2:
            let id = KeyID(number: try reader.signed("key"))
            let key = try AccessKey(from: &reader)
            self = .rotate(id, to: key, oldExpiryNanoseconds: try reader.bool("end") ? try reader.signed("end") : nil)
        case 3: self = .revoke(KeyID(number: try reader.signed("key")))
        case 4: self = .require(try reader.bool("required"))
        default: throw reader.failure("key action: unknown")
        }
    }

    func apply(in context: ApplyContext) throws(StoreError) -> Outcome { try context.changeKeys(self) }
}

extension ApplyContext {
    /// Whether the caller may change keys or signers. Once any key exists, this needs an access key or the shared API
    /// key from the node's configuration.
    var mayManageKeys: Bool { keys.mode == .open || entry.auth.permit != nil || usesSharedKey }
    private var usesSharedKey: Bool { entry.auth.credential?.kind == .shared }

    fileprivate func changeKeys(_ command: KeyCommand) throws(StoreError) -> Outcome {
        guard mayManageKeys else { return .refused(.notAdmitted, detail: "") }
        switch command {
        case .create(let key, let isGradual):
            // The first key must be an admin secret. With a certificate, a mistyped name or a port without TLS would
            // lock out every client.
            if keys.mode == .open, !key.administersCluster || key.kind != .secret, !usesSharedKey {
                return conflict(KeyCommand.firstKeyText)
            }
            if let outcome = try add(key) { return outcome }
            if keys.mode == .open { try setKeyMode(isGradual ? .optional : .required) }
        case .rotate(let id, let key, let end):
            guard let old = keys.permits[id]?.key else { return .notFound }
            guard key.id != id else { return conflict("the new key is the old one") }
            if old.isRevoked, !isDuplicate(key) { return conflict("key \(id) is revoked") }
            if let outcome = try add(key) { return outcome }
            try moveSubscriptions(from: id, to: key.id)
            try noteSetting(.rotation, key: Setting.key(of: id, key.id))
            try retire(old, at: end)
        case .revoke(let id):
            guard let key = keys.permits[id]?.key else { return .notFound }
            let hasOther = keys.permits.values.contains {
                $0.id != id && $0.key.administersCluster && $0.key.isActive(at: entry.time)
            }
            guard hasOther || usesSharedKey else {
                return conflict("key \(id) is the last that can make others: rotate it, or make another first")
            }
            if !key.isRevoked { try retire(key, at: nil) }
        case .require(let isRequired):
            guard keys.mode != .open else {
                return conflict("there is no key yet: mneme keys create --agent NAME --may admin")
            }
            try setKeyMode(isRequired ? .required : .optional)
        }
        return .counted(1)
    }

    private func conflict(_ text: String) -> Outcome { .refused(.keyConflict, detail: text) }

    private func isDuplicate(_ key: AccessKey) -> Bool {
        guard let known = keys.permit(key.kind, hash: key.hash)?.key, known.isActive(at: entry.time) else {
            return false
        }
        return known.agentID.hasSameBytes(as: key.agentID) && known.limits == key.limits
            && known.grants.map(\.stored) == key.grants.map(\.stored)
    }

    /// - Returns: nil when the key was added.
    private func add(_ requested: AccessKey) throws(StoreError) -> Outcome? {
        var key = requested
        if let text = keys.providerConflict(with: key, at: entry.time) { return conflict(text) }
        // The newest provider decides, so their order must be that of the log, whatever the proposers' clocks say.
        if key.kind == .provider, let newest = keys.providers.first?.key.createdNanoseconds, newest < .max {
            key.createdNanoseconds = max(key.createdNanoseconds, newest + 1)
        }
        if isDuplicate(key) { return .counted(0) }
        if let known = keys.permits[key.id]?.key {
            // A certificate or a provider can be registered again. An expired or revoked secret or issuer
            // cannot, because it may have leaked.
            guard known.kind != .secret, known.kind != .issuer, !known.isActive(at: entry.time) else {
                return conflict("key \(key.id) exists already")
            }
        } else if keys.permits.count >= KeyCommand.keysMax {
            guard let ended = keys.oldestInactive(at: entry.time) else {
                return conflict("a cluster has at most \(KeyCommand.keysMax) keys: revoke one first")
            }
            try remove(.accessKeys, key: [.integer(ended.id.number)])
            keys.set(nil, as: ended.id)
            try noteSetting(.key, key: Setting.key(of: ended.id))
        }
        try save(key, as: "created")
        return nil
    }

    private func retire(_ old: AccessKey, at nanoseconds: Int64?) throws(StoreError) {
        guard keys.permits[old.id] != nil else { return }
        var key = old
        key.expiryNanoseconds = min(old.expiryNanoseconds, nanoseconds ?? entry.time)
        key.isRevoked = nanoseconds == nil
        try save(key, as: key.isRevoked ? "revoked" : "replaced")
        try removeSubscriptionsOfInactiveKeys()
    }

    private func save(_ key: AccessKey, as event: String) throws(StoreError) {
        try put(.accessKeys, [.integer(key.id.number), key.stored])
        keys.set(key, as: key.id)
        keys.index = index
        subscriptionsCheckNanoseconds = .min
        try record(.key, id: key.id.description, other: key.agentID, detail: event)
        try noteSetting(.key, key: Setting.key(of: key.id))
    }

    /// Takes a key as the root of the fleet has it, or removes one that the root lacks.
    func adopt(_ key: AccessKey?, as id: KeyID) throws(StoreError) {
        let known = keys.permits[id]?.key
        guard key != known else { return }
        if let key { return try save(key, as: key.isRevoked ? "revoked" : known == nil ? "created" : "replaced") }
        try remove(.accessKeys, key: [.integer(id.number)])
        keys.set(nil, as: id)
        keys.index = index
        subscriptionsCheckNanoseconds = .min
    }

    func setKeyMode(_ mode: KeyRing.Mode) throws(StoreError) {
        try put(.keyMode, [.integer(1), .integer(mode.rawValue)])
        keys.mode = mode
        keys.index = index
        try record(.key, id: "all", detail: mode == .required ? "required" : "optional")
        try noteSetting(.keyMode)
    }
}
