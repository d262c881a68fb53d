/// A set of permissions that a caller has or a route requires. The bits are stored, so their meanings must never
/// change.
public struct Access: OptionSet, Hashable, Sendable {
    public let rawValue: UInt8
    public init(rawValue: UInt8) { self.rawValue = rawValue }

    /// No permission: any authenticated caller qualifies.
    public static let open: Access = []
    public static let read = Access(rawValue: 1)
    public static let write = Access(rawValue: 2)
    /// Approving or rejecting pending actions.
    public static let approve = Access(rawValue: 4)
    /// Managing a namespace's standard (its instructions and policy). If granted for all namespaces, also managing the
    /// cluster and its keys.
    public static let admin = Access(rawValue: 8)
    /// Exchanging all memories, as a federation peer does.
    public static let sync = Access(rawValue: 16)
    /// Sending messages to an inbox, without reading it.
    public static let notify = Access(rawValue: 32)
    /// Reading status, members and metrics, which aggregate over all namespaces.
    public static let monitor = Access(rawValue: 64)
    /// Reading the audit log.
    public static let audit = Access(rawValue: 128)
    public static let all: Access = [.read, .audit, .write, .approve, .admin, .sync, .notify, .monitor]
    /// The permissions that a route requires in all namespaces rather than in just one.
    public static let clusterWide: Access = [.admin, .sync, .monitor]

    public static let roles: KeyValuePairs<String, Access> = [
        "read": .read, "write": .write, "approve": .approve, "admin": .admin, "sync": .sync, "notify": .notify,
        "monitor": .monitor, "audit": .audit,
    ]

    public var names: [String] { Self.roles.filter { contains($0.value) }.map(\.key) }

    /// These roles plus all the roles that they imply.
    var implied: Access {
        var all = contains(.admin) ? Access.all : self
        if all.contains(.write) { all.formUnion([.read, .notify]) }
        if all.contains(.approve) { all.insert(.read) }
        if all.contains(.read) { all.insert(.monitor) }
        return all
    }
}

/// A set of roles in the namespaces that match a pattern.
public struct Grant: CommandBody {
    public static let everywhere = "**"
    /// The maximum number of grants per key. Each grant adds a condition to every query made with the key.
    public static let countMax = 32

    public var roles: Access
    /// `**` is every namespace, `ops/**` is `ops` and all below it, and `ops` is that one alone.
    public var pattern: String

    public init(_ roles: Access, in pattern: String) {
        self.roles = roles
        self.pattern = pattern
    }

    public var isSubtree: Bool { pattern.utf8.suffix(3).elementsEqual("/**".utf8) }
    public var root: String { isSubtree ? String(decoding: pattern.utf8.dropLast(3), as: UTF8.self) : pattern }

    package func write(to writer: inout ByteWriter) {
        writer.byte(roles.rawValue)
        writer.text(pattern)
    }

    package init(from reader: inout ByteReader) throws(CodecError) {
        roles = Access(rawValue: try reader.byte("roles"))
        pattern = try reader.text("pattern", max: 4_096)
    }
}
