import RaftCore

/// A requested membership change that has not yet been validated against the cluster's state.
public struct MembershipPlan: Hashable, Sendable {
    /// A node to add to the cluster.
    public struct Addition: Hashable, Sendable {
        /// The new member's id. Nil assigns the next free id.
        public var id: UInt64?
        /// The host:port of the new member's Raft listener.
        public var address: String
        public var priority: UInt8
        /// Whether the new member remains a learner until an operator promotes it.
        public var isLearner: Bool
        /// The id of the voter to remove when the new member becomes a voter.
        public var replaces: UInt64?
        /// Where the operator says that the member runs. It is checked against the subtree rules, and not stored.
        public var region: String?
        public init(
            id: UInt64? = nil, address: String, priority: UInt8 = MembershipPlan.priorityDefault,
            isLearner: Bool = false, replaces: UInt64? = nil
        ) {
            self.id = id
            self.address = address
            self.priority = priority
            self.isLearner = isLearner
            self.replaces = replaces
        }
    }
    /// A new election priority for an existing member.
    public struct Priority: Hashable, Sendable {
        public var id: UInt64
        public var priority: UInt8
        public init(id: UInt64, priority: UInt8) {
            self.id = id
            self.priority = priority
        }
    }
    public static let priorityDefault: UInt8 = Member.priorityDefault
    public static let membersMax = Configuration.membersMax

    public var add: [Addition]
    public var remove: [UInt64]
    public var promote: [UInt64]
    public var priorities: [Priority]

    public init(
        add: [Addition] = [], remove: [UInt64] = [], promote: [UInt64] = [], priorities: [Priority] = []
    ) {
        self.add = add
        self.remove = remove
        self.promote = promote
        self.priorities = priorities
    }
}
