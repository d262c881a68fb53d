/// One node of the cluster, as recorded in the replicated configuration.
///
/// It holds only information that must survive restarts: the address, the data directory and any pending promotion.
/// State that only the leader observes belongs in `Progress`.
public struct Member: Hashable, Sendable {
    /// Large enough for any host name and port (RFC 1035 §2.3.4 allows 255 bytes for the name).
    public static let addressBytesMax = 300
    public static let priorityDefault: UInt8 = 100

    public var id: NodeID
    /// The `host:port` of the node's Raft listener. Empty if it has none, as in a single-node or simulated cluster,
    /// or if the others have moved and have not reached it since.
    public var address: String
    /// Identifies the node's data directory. It is zero until a leader first hears from the node and records it. After
    /// that, messages from a different directory with the same node id are ignored, because a wiped node has lost its
    /// votes (bug 9 in Tests/bug-catalogue.md).
    public var incarnation: UInt64
    /// The voters with the highest priority are preferred as leader.
    public var priority: UInt8
    /// Whether this learner is promoted automatically once it has caught up. The flag is part of the configuration, so
    /// it survives a leader change.
    public var isJoining: Bool
    /// While `isJoining` is set, the voter to remove in the same change that promotes this member.
    public var replaces: NodeID?

    public init(
        id: NodeID, address: String = "", incarnation: UInt64 = 0, priority: UInt8 = Member.priorityDefault,
        isJoining: Bool = false, replaces: NodeID? = nil
    ) {
        self.id = id
        self.address = address
        self.incarnation = incarnation
        self.priority = priority
        self.isJoining = isJoining
        self.replaces = replaces
    }
}
