import RaftCore

/// A change of membership as somebody asks for it, before the cluster's state is looked at.
public struct MembershipPlan: Hashable, Sendable {
    public struct Addition: Hashable, Sendable {
        /// nil: the next free one.
        public var id: UInt64?
        /// host:port of its Raft listener.
        public var address: String
        public var priority: UInt8
        /// Stays a learner until somebody promotes it.
        public var isLearner: Bool
        /// The voter that leaves when this one votes.
        public var replaces: UInt64?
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
