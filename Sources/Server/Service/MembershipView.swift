// One node's view of the cluster membership, as returned by `GET /cluster/v1/members`.

import MnemeStore

/// The role of a cluster member, including the transitional roles during a membership change.
public enum MemberRole: String, Sendable, CaseIterable {
    case voter
    /// Receives the log, but does not count toward any quorum until it is promoted.
    case learner
    /// A learner that is promoted to voter automatically once it has caught up.
    case joining
    /// A voter that is being removed by the membership change in progress.
    case outgoing
}

/// A snapshot of the cluster membership as one node knows it.
public struct MembershipView: Hashable, Sendable {
    /// One cluster member, with its replication progress if the view comes from the leader.
    public struct Member: Hashable, Sendable {
        public var id: UInt64
        /// The host:port of the member's Raft listener. Empty for a single-node cluster that cannot be joined.
        public var address: String
        public var role: MemberRole
        public var priority: UInt8
        /// Identifies the member's data directory. Zero until a leader has heard from the member.
        public var incarnation: UInt64
        /// The id of the voter to remove when this joining member becomes a voter.
        public var replaces: UInt64?
        /// The member's last durable index, its lag and the time since its last response. Only the leader sets these
        /// three.
        public var matchIndex: UInt64?
        public var lagEntries: UInt64?
        public var lastContactMilliseconds: UInt64?
        /// Whether the member is working: it responds to the leader, and is not stalled. Nil if this node does not know.
        public var isAlive: Bool?
        /// Where the member runs. Nil if it has not reported that.
        public var site: NodeSite?
        public init(id: UInt64, address: String, role: MemberRole, priority: UInt8, incarnation: UInt64) {
            self.id = id
            self.address = address
            self.role = role
            self.priority = priority
            self.incarnation = incarnation
        }
    }
    public var clusterName: String
    /// Distinguishes this cluster from others with the same name. Zero until an identity is assigned.
    public var identity: UInt64
    /// The id of the node that produced this view.
    public var nodeID: UInt64
    public var term: UInt64
    public var leaderID: UInt64?
    /// Whether the cluster is in joint consensus, between the two steps of a voter change.
    public var isJoint: Bool
    public var nextFreeID: UInt64
    /// The ids below `nextFreeID` that no node has had.
    public var skippedIDs: [ClosedRange<UInt64>]
    public var featureLevel: UInt16
    /// The members, in ascending order of id.
    public var members: [Member]

    public init(
        clusterName: String, nodeID: UInt64, term: UInt64, leaderID: UInt64?, isJoint: Bool, nextFreeID: UInt64,
        featureLevel: UInt16, members: [Member], identity: UInt64 = 0, skippedIDs: [ClosedRange<UInt64>] = []
    ) {
        self.skippedIDs = skippedIDs
        self.identity = identity
        self.clusterName = clusterName
        self.nodeID = nodeID
        self.term = term
        self.leaderID = leaderID
        self.isJoint = isJoint
        self.nextFreeID = nextFreeID
        self.featureLevel = featureLevel
        self.members = members
    }

    /// Returns the member with this ID, or nil if there is none.
    public func member(_ id: UInt64) -> Member? { members.first { $0.id == id } }
    public var voters: [Member] { members.filter { $0.role == .voter } }
}
