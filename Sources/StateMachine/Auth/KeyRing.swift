// The table of keys in memory, so that neither the door nor apply pays a query for a request.

import Synchronization

/// A key with what follows from its grants.
public final class Permit: Sendable {
    public let key: AccessKey
    public let id: KeyID
    /// What it may do in some namespace, and of `Access.clusterWide` what it may do in all.
    public let rights: Access
    private let setsByBit: [NamespaceSet?]

    init(_ key: AccessKey) {
        var rights = Access.open
        for grant in key.grants {
            rights.formUnion(grant.roles.implied.subtracting(grant.pattern == Grant.everywhere ? [] : .clusterWide))
        }
        let grants = key.grants + [Grant(rights.intersection([.read, .write]), in: MessageRow.inbox(of: key.agentID))]
        self.key = key
        self.rights = rights
        id = key.id
        setsByBit = (0..<UInt8.bitWidth).map { NamespaceSet(Access(rawValue: 1 << $0), by: grants) }
    }

    /// - Parameter role: a single one.
    public func namespaces(for role: Access) -> NamespaceSet? { setsByBit[role.rawValue.trailingZeroBitCount] }

    public func may(_ role: Access, in namespace: String) -> Bool { namespaces(for: role)?.contains(namespace) ?? true }

    /// A denial that begins so comes from the caller's key, and not from a policy.
    public static let objectionPrefix = "the key: "

    public func objection(to role: Access, in namespace: String) -> String? {
        if may(role, in: namespace) { return nil }
        // A model that named no namespace has no other way to learn where it may write.
        let granted = key.grants.first { $0.roles.implied.contains(role) }
        let hint: String = granted.map { ", but has it in '\($0.pattern)'" } ?? ""
        return "\(Self.objectionPrefix)it has no right '\(role.names.joined())' in '\(namespace)'\(hint)"
    }

    /// Rights to a register are those in a namespace of this name.
    public static func namespace(ofRegister key: String) -> String { "_registers/" + key }
}

public struct KeyRing: Sendable {
    /// Raw values are stored.
    public enum Mode: Int64, Sendable {
        /// No key was ever made.
        case open = 0
        /// Keys are honoured, and callers without one are still served.
        case optional = 1
        case required = 2
    }

    public internal(set) var mode = Mode.open
    public internal(set) var permits: [KeyID: Permit] = [:]
    /// The ring is that of this entry of the log, and of all later ones until it changes.
    var index: UInt64 = 0

    init() {}

    init(_ database: Database, index: UInt64) throws(StoreError) {
        self.index = index
        mode = Mode(rawValue: try database.integer("SELECT coalesce((SELECT mode FROM key_mode), 0)")) ?? .required
        let statement = try database.statement("SELECT body FROM access_keys")
        defer { statement.reset() }
        while try statement.step() {
            let key = try AccessKey(stored: statement.blob(0))
            permits[key.id] = Permit(key)
        }
    }

    /// The time of the lookup depends on the public id alone.
    public func permit(_ proof: AccessKey.Proof, hash: [UInt8]) -> Permit? {
        guard let permit = permits[KeyID(hash: hash)], permit.key.proof == proof else { return nil }
        return SHA256Digest.areEqual(permit.key.hash, hash) ? permit : nil
    }

    /// Oldest first, in the same order on every node.
    public var keys: [AccessKey] {
        permits.values.sorted(by: Self.isOlder).map(\.key)
    }

    /// A ring that is full stays so, and apply asks this for every further key.
    func oldestEnded(at nanoseconds: Int64) -> Permit? {
        permits.values.filter { !$0.key.isLive(at: nanoseconds) }.min(by: Self.isOlder)
    }

    private static func isOlder(_ left: Permit, _ right: Permit) -> Bool {
        (left.key.createdNanoseconds, left.id.number) < (right.key.createdNanoseconds, right.id.number)
    }
}

/// The ring as other threads see it. It is advanced before the rows of its entries can be read, so whoever looks at it
/// after a read knows of every revocation that came before those rows.
final class PublishedKeys: Sendable {
    private let state = Mutex(KeyRing())

    var ring: KeyRing { state.withLock { $0 } }

    /// A batch that found no room on the disk is applied again, and must not bring a revoked key back meanwhile.
    func advance(to ring: KeyRing) { state.withLock { if ring.index > $0.index { $0 = ring } } }
}

extension CommandBody {
    var stored: Value {
        var writer = ByteWriter(capacity: 64)
        write(to: &writer)
        return .blob(writer.bytes)
    }

    init(stored bytes: [UInt8]) throws(StoreError) {
        var reader = ByteReader(bytes)
        do throws(CodecError) { self = try Self(from: &reader) } catch {
            throw StoreError(doing: "read a stored \(Self.self)", message: "\(error)")
        }
    }
}
