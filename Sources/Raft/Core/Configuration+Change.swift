// Membership change requests and the configurations they produce.
//
// This file has the rules that need neither the log nor a clock. The quorums of consecutive configurations must
// intersect (invariant 11 in Invariants.swift), so every change of voters goes through a joint configuration (thesis
// §4.3).

/// A membership change requested by an operator. It is applied atomically.
public struct MembershipChange: Hashable, Sendable {
    /// New members. They start as learners, and those with `isJoining` are promoted automatically.
    public var add: [Member]
    /// Learners that become voters.
    public var promote: [NodeID]
    /// Members to remove.
    public var remove: [NodeID]
    /// New priorities of members.
    public var prioritise: [Priority]
    /// Members whose address has changed.
    public var relocate: [Location]

    /// A member's new leadership priority.
    public struct Priority: Hashable, Sendable {
        public var id: NodeID
        public var priority: UInt8
        public init(id: NodeID, priority: UInt8) {
            self.id = id
            self.priority = priority
        }
    }

    /// A member's new address.
    public struct Location: Hashable, Sendable {
        public var id: NodeID
        public var address: String
        public init(id: NodeID, address: String) {
            self.id = id
            self.address = address
        }
    }

    public init(
        add: [Member] = [], promote: [NodeID] = [], remove: [NodeID] = [], prioritise: [Priority] = [],
        relocate: [Location] = []
    ) {
        self.add = add.sorted { $0.id < $1.id }
        self.promote = promote
        self.remove = remove
        self.prioritise = prioritise
        self.relocate = relocate.sorted { $0.id < $1.id }
    }
}

/// The reason why a membership change is not valid for a configuration.
public enum MembershipProblem: Error, Hashable, Sendable, CustomStringConvertible {
    case nothingToDo
    case changeUnderWay
    case idUsedBefore(NodeID, next: NodeID)
    case unknownMember(NodeID)
    case notALearner(NodeID)
    case noVoterLeft
    case tooManyMembers(Int)
    case addressTooLong(NodeID, Int)
    case namedTwice(NodeID)
    case idTooLarge(NodeID)

    public var description: String {
        switch self {
        case .nothingToDo: "the change has no effect"
        case .changeUnderWay: "another membership change is in progress"
        case .idUsedBefore(let id, let next):
            "node id \(id.rawValue) is not available: it was used before, or was skipped at bootstrap or before "
                + "feature level \(Configuration.skippedIDsLevel). The next free id is \(next.rawValue)"
        case .unknownMember(let id): "node \(id.rawValue) is not a member"
        case .notALearner(let id): "node \(id.rawValue) is not a learner"
        case .noVoterLeft: "the change would leave no voter"
        case .tooManyMembers(let count): "\(count) members exceed the limit of \(Configuration.membersMax)"
        case .addressTooLong(let id, let count):
            "the address of node \(id.rawValue) has \(count) bytes; the limit is \(Member.addressBytesMax)"
        case .namedTwice(let id): "node \(id.rawValue) appears twice in one change"
        case .idTooLarge(let id):
            "node id \(id.rawValue) exceeds the maximum of \(Configuration.nodeIDMax.rawValue)"
        }
    }
}

extension Configuration {
    /// The highest allowed node id. The limit ensures that computing the next id cannot overflow.
    public static let nodeIDMax = NodeID(1 << 62)

    /// The id assigned to a new member that does not request one. Skipped ids (unused ids below `usedThrough`) are not
    /// assigned, because other nodes may already hold certificates for them.
    public var nextFreeID: NodeID { NodeID(usedThrough.rawValue &+ 1) }

    /// Returns the configuration that results from `change`. It is a joint configuration if the voters change.
    public func applying(_ change: MembershipChange) throws(MembershipProblem) -> Configuration {
        guard !isJoint else { throw .changeUnderWay }
        try check(change)
        var next = members + change.add
        for wanted in change.prioritise {
            for index in next.indices where next[index].id == wanted.id { next[index].priority = wanted.priority }
        }
        for moved in change.relocate {
            for index in next.indices where next[index].id == moved.id { next[index].address = moved.address }
        }
        var leaving = change.remove
        for id in change.promote {
            for index in next.indices where next[index].id == id {
                if let replaced = next[index].replaces, isVoter(replaced) { leaving.append(replaced) }
                next[index].isJoining = false
                next[index].replaces = nil
            }
        }
        let newVoters = (voters + change.promote).filter { !leaving.contains($0) }
        guard !newVoters.isEmpty else { throw .noVoterLeft }
        // Learners are removed immediately. Voters stay until `leavingJoint`, because they count in the outgoing half.
        next.removeAll { leaving.contains($0.id) && !isVoter($0.id) }
        guard next.count <= Configuration.membersMax else { throw .tooManyMembers(next.count) }
        let votersChange = newVoters.sorted() != voters
        let result = Configuration(
            members: next, voters: newVoters, outgoing: votersChange ? voters : [],
            usedThrough: usedThrough, skipped: skippedIDs(adding: change.add.map(\.id)), featureLevel: featureLevel,
            identity: identity)
        guard result != self else { throw .nothingToDo }
        return result
    }

    /// Returns the second step of a joint change, which drops the outgoing half and the members that voted only in it.
    public func leavingJoint() -> Configuration {
        precondition(isJoint, "invariant 11: only a joint configuration can be left")
        let gone = outgoing.filter { !voters.contains($0) }
        return Configuration(
            members: members.filter { !gone.contains($0.id) }, voters: voters, usedThrough: usedThrough,
            skipped: skipped, featureLevel: featureLevel, identity: identity)
    }

    /// Returns a copy with unknown incarnations (data directory ids) filled in and the feature level raised to `level`.
    /// The voters do not change.
    public func refining(incarnations: [(id: NodeID, incarnation: UInt64)], featureLevel level: UInt16) -> Configuration
    {
        var next = members
        for index in next.indices where next[index].incarnation == 0 {
            for known in incarnations where known.id == next[index].id { next[index].incarnation = known.incarnation }
        }
        return Configuration(
            members: next, voters: voters, outgoing: outgoing, usedThrough: usedThrough,
            skipped: skipped, featureLevel: max(featureLevel, level), identity: identity)
    }

    /// Returns the ids that remain skipped after adding `ids`. If there are too many ranges, the lowest count as used.
    private func skippedIDs(adding ids: [NodeID]) -> [ClosedRange<NodeID>] {
        guard featureLevel >= Configuration.skippedIDsLevel else { return skipped }
        var ranges = skipped
        if let highest = ids.max(), highest > usedThrough { ranges.append(nextFreeID...highest) }
        for id in ids {
            guard let index = ranges.firstIndex(where: { $0.contains(id) }) else { continue }
            let range = ranges.remove(at: index)
            if id < range.upperBound { ranges.insert(NodeID(id.rawValue + 1)...range.upperBound, at: index) }
            if id > range.lowerBound { ranges.insert(range.lowerBound...NodeID(id.rawValue - 1), at: index) }
        }
        return ranges.suffix(Configuration.membersMax)
    }

    private func check(_ change: MembershipChange) throws(MembershipProblem) {
        var named: [NodeID] = []
        for id in change.add.map(\.id) + change.promote + change.remove {
            guard !named.contains(id) else { throw .namedTwice(id) }
            named.append(id)
        }
        for member in change.add.sorted(by: { $0.id < $1.id }) {
            guard isFree(member.id) else { throw .idUsedBefore(member.id, next: nextFreeID) }
            guard member.id <= Configuration.nodeIDMax else { throw .idTooLarge(member.id) }
            let bytes = member.address.utf8.count
            guard bytes <= Member.addressBytesMax else { throw .addressTooLong(member.id, bytes) }
            if let replaced = member.replaces, !isVoter(replaced) { throw .unknownMember(replaced) }
        }
        for id in change.promote {
            guard isMember(id) else { throw .unknownMember(id) }
            guard !isVoter(id) else { throw .notALearner(id) }
        }
        for id in change.remove where !isMember(id) { throw .unknownMember(id) }
        for wanted in change.prioritise where !isMember(wanted.id) { throw .unknownMember(wanted.id) }
        for moved in change.relocate {
            guard isMember(moved.id) else { throw .unknownMember(moved.id) }
            let bytes = moved.address.utf8.count
            guard bytes <= Member.addressBytesMax else { throw .addressTooLong(moved.id, bytes) }
        }
    }
}
