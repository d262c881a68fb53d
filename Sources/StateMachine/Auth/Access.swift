/// What a caller may do, or what a route needs. The bits are stored, and never get another meaning.
public struct Access: OptionSet, Hashable, Sendable {
    public let rawValue: UInt8
    public init(rawValue: UInt8) { self.rawValue = rawValue }

    /// Whoever is let in at all may do this.
    public static let open: Access = []
    public static let read = Access(rawValue: 1)
    public static let write = Access(rawValue: 2)
    /// Deciding what waits for approval.
    public static let approve = Access(rawValue: 4)
    /// In a namespace: its standard. Everywhere: the cluster and its keys too.
    public static let admin = Access(rawValue: 8)
    /// Exchanging all memories, as a store of v0.6.3 does.
    public static let sync = Access(rawValue: 16)
    /// Sending messages to an inbox, without reading it.
    public static let notify = Access(rawValue: 32)
    /// Status, members and metrics, which count over all namespaces.
    public static let monitor = Access(rawValue: 64)
    /// Seeing who changed what.
    public static let audit = Access(rawValue: 128)
    public static let all: Access = [.read, .audit, .write, .approve, .admin, .sync, .notify, .monitor]
    /// A route that needs one of these needs it in all namespaces.
    public static let clusterWide: Access = [.admin, .sync, .monitor]

    public static let roles: KeyValuePairs<String, Access> = [
        "read": .read, "write": .write, "approve": .approve, "admin": .admin, "sync": .sync, "notify": .notify,
        "monitor": .monitor, "audit": .audit,
    ]

    public var names: [String] { Self.roles.filter { contains($0.value) }.map(\.key) }

    /// These roles with all that they include.
    var implied: Access {
        var all = contains(.admin) ? Access.all : self
        if all.contains(.write) { all.formUnion([.read, .notify]) }
        if all.contains(.approve) { all.insert(.read) }
        if all.contains(.read) { all.insert(.monitor) }
        return all
    }
}

/// Roles in some namespaces.
public struct Grant: CommandBody {
    public static let everywhere = "**"
    /// Each grant adds to every query that is made for its key.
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

    func write(to writer: inout ByteWriter) {
        writer.byte(roles.rawValue)
        writer.text(pattern)
    }

    init(from reader: inout ByteReader) throws(CodecError) {
        roles = Access(rawValue: try reader.byte("roles"))
        pattern = try reader.text("pattern", max: 4_096)
    }
}
