// Who belongs to the cluster, as one node knows it; what `GET /cluster/v1/members` prints.

public enum MemberRole: String, Sendable, CaseIterable {
    case voter
    /// Receives everything and counts nowhere until somebody promotes it.
    case learner
    /// A learner that becomes a voter by itself as soon as it has caught up.
    case joining
    /// A voter that leaves with the change that is under way.
    case outgoing
}

public struct MembershipView: Hashable, Sendable {
    public struct Member: Hashable, Sendable {
        public var id: UInt64
        /// host:port of its Raft listener; empty for a cluster of one that nobody can join.
        public var address: String
        public var role: MemberRole
        public var priority: UInt8
        /// Names its data directory; 0: no leader has heard of it yet.
        public var incarnation: UInt64
        /// The voter that leaves when this joining member becomes a voter.
        public var replaces: UInt64?
        /// Leader only: last index known to be durable there, how far that is behind, and when it last answered.
        public var matchIndex: UInt64?
        public var lagEntries: UInt64?
        public var lastContactMilliseconds: UInt64?
        public init(id: UInt64, address: String, role: MemberRole, priority: UInt8, incarnation: UInt64) {
            self.id = id
            self.address = address
            self.role = role
            self.priority = priority
            self.incarnation = incarnation
        }
    }
    public var clusterName: String
    /// Tells the cluster from others of its name; zero while it has none.
    public var identity: UInt64
    /// The node that answers.
    public var nodeID: UInt64
    public var term: UInt64
    public var leaderID: UInt64?
    /// A change of voters is between its two steps.
    public var isJoint: Bool
    public var nextFreeID: UInt64
    public var featureLevel: UInt16
    /// The members, in ascending order of id.
    public var members: [Member]

    public init(
        clusterName: String, nodeID: UInt64, term: UInt64, leaderID: UInt64?, isJoint: Bool, nextFreeID: UInt64,
        featureLevel: UInt16, members: [Member], identity: UInt64 = 0
    ) {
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

    public func member(_ id: UInt64) -> Member? { members.first { $0.id == id } }
    public var voters: [Member] { members.filter { $0.role == .voter } }
}
