/// The response to a `Hello` that rejects the connection.
public struct HandshakeRefusal: Hashable, Sendable, CustomStringConvertible {
    /// The cause of a refusal. Raw values are part of the wire format.
    public enum Reason: UInt8, Sendable, CaseIterable {
        case otherCluster = 1
        /// The dialer asked for a different node id.
        case otherNode = 2
        case otherVersion = 3
        /// The dialer's id is invalid, or is unknown and comes without proof of membership.
        case unknownNode = 4
        /// The dialer has the same id as the node it dialed.
        case ownID = 5
        /// The id belongs to a member that is recorded with a different data directory, so the dialer may have lost its
        /// votes (bug 9 in Tests/bug-catalogue.md).
        case otherDirectory = 6
        /// The id was removed from the cluster.
        case removed = 7
        /// The two nodes were started with different lists of initial members.
        case otherMembers = 8

        /// Whether the refusal is permanent for this process, provided that it comes from the same cluster.
        public var isFinal: Bool { self == .otherDirectory || self == .removed }
    }
    public var reason: Reason
    /// The node that refuses.
    public var from: NodeID
    /// The newest protocol version that the refusing node supports.
    public var protocolVersion: UInt16
    /// The initial members of the refusing node. Sent only with the reason `otherMembers`.
    public var initialMembers: [NodeID] = []

    public init(reason: Reason, from: NodeID, protocolVersion: UInt16 = Hello.protocolVersion) {
        self.reason = reason
        self.from = from
        self.protocolVersion = protocolVersion
    }

    public var description: String {
        switch reason {
        case .otherCluster: "it is node \(from) of another cluster"
        case .otherNode: "the node at that address is \(from)"
        case .otherVersion:
            """
            \(from) speaks protocol version \(protocolVersion), but this node speaks \(Hello.protocolVersion): run the \
            same release on both
            """
        case .unknownNode: "\(from) does not know a node with this id"
        case .ownID: "\(from) has the same node id as this node"
        case .otherDirectory:
            """
            \(from) knows this node id with another data directory, and the cluster relies on that directory's data. \
            Start with that directory. If it is lost, empty this one and join as a new node: mneme serve --join URL \
            --replaces ID, without --node-id and --peer. If you meant to bootstrap a new cluster, one of the --peer \
            addresses belongs to another cluster
            """
        case .removed:
            """
            \(from) reports that this node was removed from the cluster. Ids are never reused: to rejoin, join as a \
            new node with a new id and an empty directory
            """
        case .otherMembers: "node \(from.rawValue) was started with the initial members \(Self.text(initialMembers))"
        }
    }

    /// Formats node ids as `1, 2, 3`.
    public static func text(_ members: [NodeID]) -> String {
        members.map { "\($0.rawValue)" }.joined(separator: ", ")
    }
}

extension HandshakeRefusal.Reason {
    /// The reason in words that suit the log of either node.
    public var text: String {
        switch self {
        case .otherCluster: "the nodes belong to different clusters"
        case .otherNode: "a different node id was expected at this address"
        case .otherVersion: "the nodes have no protocol version in common"
        case .unknownNode: "the node id is not that of a member"
        case .ownID: "both nodes have the same id"
        case .otherDirectory: "the cluster has recorded a different data directory for this node id"
        case .removed: "the node was removed from the cluster"
        case .otherMembers: "the nodes were started with different lists of initial members"
        }
    }
}
