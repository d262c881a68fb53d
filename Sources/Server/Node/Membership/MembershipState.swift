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

    func view(clusterName: String, nodeID: UInt64) -> MembershipView {
        MembershipView(
            clusterName: clusterName, nodeID: nodeID, term: term, leaderID: leaderID, isJoint: configuration.isJoint,
            nextFreeID: configuration.nextFreeID.rawValue, featureLevel: configuration.featureLevel,
            members: configuration.members.map { view($0, nodeID: nodeID) }, identity: configuration.identity)
    }

    private func view(_ member: RaftCoreMember, nodeID: UInt64) -> MembershipView.Member {
        let id = member.id.rawValue
        var view = MembershipView.Member(
            id: id, address: member.address, role: configuration.role(member), priority: member.priority,
            incarnation: member.incarnation)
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
