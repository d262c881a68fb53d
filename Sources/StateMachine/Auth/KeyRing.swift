/// An access key with the permissions precomputed from its grants.
public final class Permit: Sendable {
    public let key: AccessKey
    public let id: KeyID
    /// The claims, if this is the permit of a token. `key` is then its issuer's, with the token's agent, and with the
    /// grants and the time that both allow.
    public let token: Token?
    /// The permissions that the key has in at least one namespace. Those in `Access.clusterWide` are included only if
    /// it has them in all namespaces.
    public let permissions: Access
    private let setsByBit: [NamespaceSet?]

    init(_ key: AccessKey, token: Token? = nil) {
        var granted = Access.open
        for grant in key.grants {
            granted.formUnion(grant.roles.implied.subtracting(grant.pattern == Grant.everywhere ? [] : .clusterWide))
        }
        let grants = key.grants + [Grant(granted.intersection([.read, .write]), in: MessageRow.inbox(of: key.agentID))]
        self.key = key
        self.token = token
        self.permissions = granted
        id = key.id
        setsByBit = (0..<UInt8.bitWidth).map { NamespaceSet(Access(rawValue: 1 << $0), by: grants) }
    }

    /// Returns the namespaces in which the key has a role, or nil for all namespaces.
    /// - Parameter role: exactly one role.
    public func namespaces(for role: Access) -> NamespaceSet? { setsByBit[role.rawValue.trailingZeroBitCount] }

    /// Whether the key has a single role in a namespace.
    public func may(_ role: Access, in namespace: String) -> Bool { namespaces(for: role)?.contains(namespace) ?? true }

    /// Whether the key has `admin` in some namespaces, but not in all.
    public var administersOnlySubtrees: Bool { namespaces(for: .admin)?.isEmpty == false }

    /// The prefix of a denial reason that comes from the caller's key rather than from a policy.
    public static let denialPrefix = "the key: "

    /// Returns the reason why the key lacks a role in a namespace, or nil if it has the role.
    public func denialReason(for role: Access, in namespace: String) -> String? {
        if may(role, in: namespace) { return nil }
        // Name a namespace where the key has the role. An LLM client that gave no namespace has no other way to find
        // one.
        let granted = key.grants.first { $0.roles.implied.contains(role) }
        let hint: String = granted.map { ", but has it in '\($0.pattern)'" } ?? ""
        return "\(Self.denialPrefix)it has no right '\(role.names.joined())' in '\(namespace)'\(hint)"
    }

    /// Returns the pseudo-namespace whose permissions govern a register.
    public static func namespace(ofRegister key: String) -> String { "_registers/" + key }
}

/// The cluster's access keys and authentication mode at one log index.
///
/// An in-memory copy of the key table, so that neither request authentication nor apply needs a query.
public struct KeyRing: Sendable {
    /// Whether callers must authenticate with a key. Raw values are stored.
    public enum Mode: Int64, Sendable {
        /// No key has ever been created, so authentication is off.
        case open = 0
        /// Keys are checked, but callers without one are still served.
        case optional = 1
        case required = 2
    }

    public internal(set) var mode = Mode.open
    public internal(set) var permits: [KeyID: Permit] = [:]
    /// The keys of identity providers, newest first, including those that have ended.
    public private(set) var providers: [ProviderKey] = []
    /// The log index of the last change to the ring, or the applied index when it was loaded.
    package var index: UInt64 = 0

    package init() {}

    init(_ database: Database, index: UInt64) throws(StoreError) {
        self.index = index
        mode = Mode(rawValue: try database.integer("SELECT coalesce((SELECT mode FROM key_mode), 0)")) ?? .required
        let statement = try database.statement("SELECT body FROM access_keys")
        defer { statement.reset() }
        while try statement.step() {
            let key = try AccessKey(stored: statement.blob(0))
            set(key, as: key.id)
        }
    }

    /// Adds, replaces or removes a key.
    mutating func set(_ key: AccessKey?, as id: KeyID) {
        if permits[id]?.key.kind == .provider { providers.removeAll { $0.key.id == id } }
        permits[id] = key.map { Permit($0) }
        guard let key, let settings = key.provider else { return }
        let older = providers.firstIndex {
            ($0.key.createdNanoseconds, $0.key.id.number) < (key.createdNanoseconds, id.number)
        }
        providers.insert(ProviderKey(key: key, settings: settings), at: older ?? providers.endIndex)
    }

    /// Looks up a key by its hash. The timing depends only on the public key id, so it reveals nothing about the
    /// secret.
    public func permit(_ kind: AccessKey.Kind, hash: [UInt8]) -> Permit? {
        guard let permit = permits[KeyID(hash: hash)], permit.key.kind == kind else { return nil }
        return SHA256Digest.areEqual(permit.key.hash, hash) ? permit : nil
    }

    /// Oldest first, in the same order on every node.
    public var keys: [AccessKey] {
        permits.values.sorted(by: Self.isOlder).map(\.key)
    }

    /// Returns the oldest expired or revoked key. It avoids sorting, because apply calls it for every new key once the
    /// ring is full.
    func oldestInactive(at nanoseconds: Int64) -> Permit? {
        permits.values.filter { !$0.key.isActive(at: nanoseconds) }.min(by: Self.isOlder)
    }

    private static func isOlder(_ left: Permit, _ right: Permit) -> Bool {
        (left.key.createdNanoseconds, left.id.number) < (right.key.createdNanoseconds, right.id.number)
    }
}

extension CommandBody {
    var stored: Value {
        var writer = ByteWriter(capacity: 64)
        write(to: &writer)
        return .blob(writer.bytes)
    }

    package init(stored bytes: [UInt8]) throws(StoreError) {
        var reader = ByteReader(bytes)
        do throws(CodecError) { self = try Self(from: &reader) } catch {
            throw StoreError(doing: "read a stored \(Self.self)", message: "\(error)")
        }
    }
}
