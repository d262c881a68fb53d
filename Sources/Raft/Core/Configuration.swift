/// The members and voters of the cluster. A configuration takes effect as soon as its entry is appended to the log
/// (thesis §4.1), not when it is committed or applied (bug 25 in Tests/bug-catalogue.md).
///
/// A member is a voter, an outgoing voter, both, or a learner. Learners receive all entries but count in no quorum.
/// Configurations are immutable; a change produces a new value (`Configuration+Change`).
public struct Configuration: Hashable, Sendable {
    /// All members, sorted by id, without duplicates.
    public private(set) var members: [Member]
    /// The voters, sorted and without duplicates. Empty only in `none`.
    public private(set) var voters: [NodeID]
    /// The previous voters during a joint change (thesis §4.3), otherwise empty.
    public private(set) var outgoing: [NodeID]
    /// The highest id that has ever been a member. Ids are never reused, so an id up to this one that is neither a
    /// member nor skipped belongs to a removed node. Any other non-member id belongs to a node that this configuration
    /// does not know yet.
    public private(set) var usedThrough: NodeID
    /// Ids below `usedThrough` that were never used, as ascending, non-adjacent ranges.
    public private(set) var skipped: [ClosedRange<NodeID>]
    /// The feature level that every member must support. It gates new kinds of entries and commands during a rolling
    /// upgrade.
    public private(set) var featureLevel: UInt16
    /// A random value that distinguishes this cluster from all others, even those with the same name. It is zero until
    /// a leader generates it, and never changes once that entry is committed.
    public private(set) var identity: UInt64

    /// Builds below this feature level cannot read a configuration that has an identity.
    public static let identityLevel: UInt16 = 4
    /// Builds below this feature level cannot read skipped ids, so at lower levels a skipped id counts as used.
    public static let skippedIDsLevel: UInt16 = 8

    /// The configuration of a node that has not been contacted by its cluster yet. It has no members and no quorum, so
    /// the node cannot campaign.
    public static let none = Configuration()

    private init() {
        members = []
        voters = []
        outgoing = []
        usedThrough = NodeID(0)
        skipped = []
        featureLevel = 0
        identity = 0
    }

    public init(
        members: [Member], voters: [NodeID], outgoing: [NodeID] = [], usedThrough: NodeID = NodeID(0),
        skipped: [ClosedRange<NodeID>] = [], featureLevel: UInt16 = 0, identity: UInt64 = 0
    ) {
        precondition(!voters.isEmpty, "invariant 11: a configuration has at least one voter")
        self.members = members.sorted { $0.id < $1.id }
        self.voters = Configuration.normalised(voters)
        self.outgoing = Configuration.normalised(outgoing)
        self.usedThrough = max(usedThrough, self.members.last?.id ?? NodeID(0))
        self.skipped = skipped
        self.featureLevel = featureLevel
        self.identity = identity
        var previous: NodeID?
        for member in self.members {
            precondition(previous != member.id, "invariant 11: member \(member.id) is listed twice")
            previous = member.id
        }
        for voter in self.voters + self.outgoing {
            precondition(self.member(voter) != nil, "invariant 11: voter \(voter) is not a member")
        }
    }

    /// Creates a configuration in which every member is a voter, as in a new cluster.
    public init(voters: [NodeID], outgoing: [NodeID] = []) {
        let ids = Configuration.normalised(voters + outgoing)
        self.init(members: ids.map { Member(id: $0) }, voters: voters, outgoing: outgoing)
    }

    public var isNone: Bool { voters.isEmpty }
    public var isJoint: Bool { !outgoing.isEmpty }
    /// Whether there are several voters, and a leader has yet to record the first feature level or one of their
    /// incarnations. The vote of an unrecorded incarnation counts only in a unanimous election.
    public var isBootstrapping: Bool {
        voters.count > 1 && (featureLevel == 0 || voters.contains { incarnation(of: $0) == 0 })
    }
    /// The ids of all members, in ascending order.
    public var memberIDs: [NodeID] { members.map(\.id) }
    /// The ids of the non-voting members, in ascending order.
    public var learners: [NodeID] { members.map(\.id).filter { !isVoter($0) } }

    /// Returns the member with this ID, or nil if there is none.
    public func member(_ id: NodeID) -> Member? {
        for member in members where member.id == id { return member }
        return nil
    }
    /// Whether the node belongs to this configuration, as a voter or not.
    public func isMember(_ id: NodeID) -> Bool { incarnation(of: id) != nil }
    /// Returns the incarnation (data directory id) recorded for `id`: zero if not known yet, nil if `id` is not a
    /// member. This is called for every message, so it avoids copying the member.
    func incarnation(of id: NodeID) -> UInt64? {
        for index in members.indices where members[index].id == id { return members[index].incarnation }
        return nil
    }
    func priority(of id: NodeID) -> UInt8 {
        for index in members.indices where members[index].id == id { return members[index].priority }
        return 0
    }
    /// The highest priority among the voters, excluding outgoing voters.
    var priorityMax: UInt8 {
        var highest: UInt8 = 0
        for voter in voters { highest = max(highest, priority(of: voter)) }
        return highest
    }
    /// Returns true if `id` is an incoming or outgoing voter.
    public func isVoter(_ id: NodeID) -> Bool { voters.contains(id) || outgoing.contains(id) }
    /// Returns true if `id` has been used and is no longer a member.
    public func wasRemoved(_ id: NodeID) -> Bool { !isMember(id) && !isFree(id) }
    /// Whether a new member may take this id.
    public func isFree(_ id: NodeID) -> Bool { id > usedThrough || skipped.contains { $0.contains(id) } }

    /// Returns a copy with an identity derived from `seed`. Returns `self` if it already has an identity or the feature
    /// level does not support one.
    func identified(seed: UInt64) -> Configuration {
        guard identity == 0, featureLevel >= Configuration.identityLevel else { return self }
        var mixer = SplitMix64(seed: seed)
        var next = self
        next.identity = max(1, mixer.next())
        return next
    }

    private static func normalised(_ nodes: [NodeID]) -> [NodeID] {
        var result: [NodeID] = []
        for node in nodes.sorted() where result.last != node { result.append(node) }
        return result
    }
}
