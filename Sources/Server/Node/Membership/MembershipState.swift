import MnemeStore
import Raft
import Service

/// The local Raft core's view of the cluster's members at one moment. It converts to a `MembershipView` without
/// contacting other nodes.
struct MembershipState: Hashable, Sendable {
    struct Progress: Hashable, Sendable {
        var id: UInt64
        var matchIndex: UInt64
        var silentMilliseconds: UInt64
    }
    var configuration: Configuration
    var term: UInt64
    var leaderID: UInt64?
    var lastIndex: UInt64
    /// The followers' replication progress. Only the leader has it.
    var progress: [Progress]
    /// The members that do not respond to the leader, or nil if this node does not know them.
    var silent: [NodeID]?
    /// The members that respond to the leader, but are not working.
    var stalled: [StalledMember] = []
    /// The voters that respond to the leader, but cannot connect to each other.
    var disconnected: [NodePair] = []
    /// Whether the first leader has yet to hear from every member, and to record their data directories.
    var isBootstrapping = false
    /// What keeps this node from working, by its own account or the leader's.
    var ownStall: Stall?
    var sites = Sites()
    /// False until the cluster has recorded a group move of this node. A new member would dial the former addresses.
    var hasCurrentAddresses = true

    /// Returns nil if this node does not know.
    func isWorking(_ id: NodeID) -> Bool? {
        silent.map { !$0.contains(id) && !stalled.contains { $0.id == id } }
    }

    /// Returns false if members that are known not to be working would leave no quorum after the change.
    func hasWorkingQuorum(after change: MembershipChange) -> Bool {
        // A change that is no longer valid has no quorum either.
        let next = try? configuration.applying(change)
        return next?.hasQuorum { isWorking($0) != false } ?? false
    }

    /// Whether the change would leave a majority that is working, but cannot elect a leader for its broken links.
    func losesConnectedMajority(after change: MembershipChange) -> Bool {
        // The leader refuses a change that is no longer valid.
        guard let voters = try? configuration.applying(change).voters, voters != configuration.voters else {
            return false
        }
        let majority = voters.count / 2 + 1
        let working = voters.filter { isWorking($0) != false }
        return working.count >= majority && connectedCount(working, above: majority - 1) < majority
    }

    /// Why this node cannot serve clients, as far as the members' states tell.
    var unreadiness: Unreadiness? {
        // Reads need no disk space.
        var forReads = self
        forReads.stalled.removeAll { $0.cause == .space }
        if forReads.availability.state == .unavailable { return .noLeader }
        return ownStall == nil || ownStall == .space ? nil : .catchingUp
    }

    var health: ClusterHealth {
        var health = availability
        health.ownStall = ownStall.map { "\($0)" }
        health.zoneWarning = NodeSite.zoneWarning(voters: configuration.voters.map { sites[$0.rawValue] })
        return health
    }

    private var availability: ClusterHealth {
        let voters = configuration.voters
        guard leaderID != nil else { return ClusterHealth(.unavailable, voters: voters.count) }
        guard let silent = silent?.filter(configuration.isMember), !voters.isEmpty else {
            return ClusterHealth(.unknown, voters: voters.count)
        }
        let stalled = stalled.filter { configuration.isMember($0.id) }.sorted { $0.id < $1.id }
        var health = ClusterHealth(.unavailable, voters: voters.count)
        health.stalled = stalled.map { .init(id: $0.id.rawValue, cause: "\($0.cause)", symptom: $0.cause.symptom) }
        // A voter that only fails to apply entries is no spare, but still helps to commit them.
        let canCommit = configuration.hasQuorum { id in
            !silent.contains(id) && !stalled.contains { $0.id == id && $0.cause != .apply }
        }
        func working(_ set: [NodeID]) -> Int { set.count { isWorking($0) == true } }
        func spare(_ set: [NodeID]) -> Int {
            let majority = set.count / 2 + 1
            return set.isEmpty ? .max : connectedCount(set.filter { isWorking($0) == true }, above: majority) - majority
        }
        health.silent = silent.map(\.rawValue)
        health.disconnected = disconnected
        guard canCommit, working(voters + configuration.outgoing) > 0 else { return health }
        health.state = silent.isEmpty && stalled.isEmpty && disconnected.isEmpty ? .healthy : .degraded
        if isBootstrapping, health.state == .healthy { return ClusterHealth(.unknown, voters: voters.count) }
        // During a joint change, both the old and the new voters need a majority.
        let tolerated = min(spare(voters), spare(configuration.outgoing))
        health.margin = .init(votersAlive: working(voters), failuresTolerated: max(0, tolerated))
        return health
    }

    /// Returns the size of the largest group of `nodes` in which all can reach each other, or any number up to `floor`
    /// if no group is larger than that.
    ///
    /// It is not enough that one node reaches a majority, because a node with a longer log refuses to vote for it.
    private func connectedCount(_ nodes: [NodeID], above floor: Int) -> Int {
        let broken = disconnected.first { nodes.contains($0.lower) && nodes.contains($0.higher) }
        guard let broken, nodes.count > floor else { return nodes.count }
        let withoutLower = connectedCount(nodes.filter { $0 != broken.lower }, above: floor)
        return max(withoutLower, connectedCount(nodes.filter { $0 != broken.higher }, above: max(floor, withoutLower)))
    }

    func view(clusterName: String, nodeID: UInt64) -> MembershipView {
        MembershipView(
            clusterName: clusterName, nodeID: nodeID, term: term, leaderID: leaderID, isJoint: configuration.isJoint,
            nextFreeID: configuration.nextFreeID.rawValue, featureLevel: configuration.featureLevel,
            members: configuration.members.map { view($0, nodeID: nodeID) }, identity: configuration.identity,
            skippedIDs: configuration.skipped.map { $0.lowerBound.rawValue...$0.upperBound.rawValue })
    }

    private func view(_ member: RaftCoreMember, nodeID: UInt64) -> MembershipView.Member {
        let id = member.id.rawValue
        var view = MembershipView.Member(
            id: id, address: member.address, role: configuration.role(member), priority: member.priority,
            incarnation: member.incarnation)
        view.isAlive = isWorking(member.id)
        view.site = sites[id]
        if view.role == .joining { view.replaces = member.replaces?.rawValue }
        if let known = progress.first(where: { $0.id == id }) {
            view.matchIndex = known.matchIndex
            view.lagEntries = lastIndex - min(lastIndex, known.matchIndex)
            view.lastContactMilliseconds = known.silentMilliseconds
        } else if leaderID == nodeID, id == nodeID {
            view.matchIndex = lastIndex
            view.lagEntries = 0
            view.lastContactMilliseconds = 0
        }
        return view
    }
}

extension Configuration {
    func role(_ member: RaftCoreMember) -> MemberRole {
        if voters.contains(member.id) { return .voter }
        if outgoing.contains(member.id) { return .outgoing }
        return member.isJoining ? .joining : .learner
    }
}
