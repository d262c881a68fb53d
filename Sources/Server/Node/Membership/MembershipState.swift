import Raft
import Service
import StateMachine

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
    var sites = Sites()

    var health: ClusterHealth {
        var health = availability
        health.zoneWarning = NodeSite.zoneWarning(voters: configuration.voters.map { sites[$0.rawValue] })
        return health
    }

    private var availability: ClusterHealth {
        let voters = configuration.voters
        guard leaderID != nil else { return ClusterHealth(.unavailable, voters: voters.count) }
        guard let silent = silent?.filter(configuration.isMember), !voters.isEmpty else {
            return ClusterHealth(.unknown, voters: voters.count)
        }
        func alive(_ set: [NodeID]) -> Int { set.count { !silent.contains($0) } }
        func spare(_ set: [NodeID]) -> Int { set.isEmpty ? .max : alive(set) - (set.count / 2 + 1) }
        // During a joint change, both the old and the new voters need a majority.
        let tolerated = min(spare(voters), spare(configuration.outgoing))
        guard tolerated >= 0 else { return ClusterHealth(.unavailable, voters: voters.count) }
        return ClusterHealth(
            silent.isEmpty ? .healthy : .degraded, voters: voters.count, silent: silent.map(\.rawValue),
            margin: .init(votersAlive: alive(voters), failuresTolerated: tolerated))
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
        view.isAlive = silent.map { !$0.contains(member.id) }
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
