/// Who belongs to the cluster, and who votes. A configuration is in force from the moment its entry is in the log
/// (thesis §4.1), not when it is committed or applied (catalogue bug 25).
///
/// Every member is a voter, an outgoing voter, both, or else a learner, which receives everything and counts nowhere.
/// A configuration must never be changed in place; a change makes a new value (`Configuration+Change`).
public struct Configuration: Hashable, Sendable {
    /// Everybody, ascending by id, each id once.
    public private(set) var members: [Member]
    /// Ascending, without repeats. Empty only in `none`.
    public private(set) var voters: [NodeID]
    /// The voters of before, while a joint change (thesis §4.3) is under way; empty otherwise.
    public private(set) var outgoing: [NodeID]
    /// The highest id that was ever a member. Ids are never used twice, so an id up to here that is neither a member
    /// nor skipped belongs to a node that was removed, and any other to a node this configuration does not know yet.
    public private(set) var usedThrough: NodeID
    /// Ids below `usedThrough` that were never used, as ascending ranges that do not touch.
    public private(set) var skipped: [ClosedRange<NodeID>]
    /// What every member can read and apply; gates new kinds of entries and commands during a rolling upgrade.
    public private(set) var featureLevel: UInt16
    /// Tells this cluster from every other, whatever their names. A leader draws it, and once that entry is committed
    /// it never changes. It is zero until then.
    public private(set) var identity: UInt64

    /// Builds below this feature level cannot read a configuration that has an identity.
    public static let identityLevel: UInt16 = 4
    /// Builds below this feature level cannot read skipped ids, so below it an id that is passed over counts as used.
    public static let skippedIDsLevel: UInt16 = 8

    /// What a node holds that has not heard of its cluster yet: no members, no quorum, nobody may stand.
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
            precondition(previous != member.id, "invariant 11: \(member.id) is a member twice")
            previous = member.id
        }
        for voter in self.voters + self.outgoing {
            precondition(self.member(voter) != nil, "invariant 11: voter \(voter) is no member")
        }
    }

    /// A configuration of nothing but voters, as a new cluster begins.
    public init(voters: [NodeID], outgoing: [NodeID] = []) {
        let ids = Configuration.normalised(voters + outgoing)
        self.init(members: ids.map { Member(id: $0) }, voters: voters, outgoing: outgoing)
    }

    public var isNone: Bool { voters.isEmpty }
    public var isJoint: Bool { !outgoing.isEmpty }
    /// Ascending.
    public var memberIDs: [NodeID] { members.map(\.id) }
    /// Ascending.
    public var learners: [NodeID] { members.map(\.id).filter { !isVoter($0) } }

    public func member(_ id: NodeID) -> Member? {
        for member in members where member.id == id { return member }
        return nil
    }
    public func isMember(_ id: NodeID) -> Bool { incarnation(of: id) != nil }
    /// The data directory that speaks for `id`, zero when not known yet; nil when `id` is no member. Asked for every
    /// message, hence without making a copy of the member.
    func incarnation(of id: NodeID) -> UInt64? {
        for place in members.indices where members[place].id == id { return members[place].incarnation }
        return nil
    }
    func priority(of id: NodeID) -> UInt8 {
        for place in members.indices where members[place].id == id { return members[place].priority }
        return 0
    }
    /// The highest among those who vote in the end.
    var priorityMax: UInt8 {
        var highest: UInt8 = 0
        for voter in voters { highest = max(highest, priority(of: voter)) }
        return highest
    }
    /// Votes in one of the halves.
    public func isVoter(_ id: NodeID) -> Bool { voters.contains(id) || outgoing.contains(id) }
    /// Was a member once and is none now.
    public func wasRemoved(_ id: NodeID) -> Bool { !isMember(id) && !isFree(id) }
    /// Whether a new member may take this id.
    public func isFree(_ id: NodeID) -> Bool { id > usedThrough || skipped.contains { $0.contains(id) } }

    /// The same with an identity made from `seed`, if it has none yet and all members can read one.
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
