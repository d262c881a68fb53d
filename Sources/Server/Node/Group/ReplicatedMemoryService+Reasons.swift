import Raft
import Service

/// The messages that tell a client why its request was not served.
extension ReplicatedMemoryService {
    func diskFullReason() -> String {
        if let space = node.gauges.current.storage, space.refusal != nil {
            return "this node's disk \(space.problem): new writes are refused until it accepts files again"
        }
        let here = node.gauges.current.storage.map { " (this node's: \($0.summary))" } ?? ""
        return
            """
            the leader's disk, or too many of the other nodes' disks, are nearly full: new writes are refused until \
            space is freed\(here). Removals are refused too. If this lasts, enlarge the volumes that \
            `mneme cluster status` shows as low, or stop all nodes and restore the leader's directory onto a larger \
            disk with `mneme restore --from DIR --data-dir NEW`
            """
    }

    /// Explains why a read timed out. A full disk can be the cause: a read waits for entries, and a node that is low on
    /// disk space neither accepts nor applies them.
    func readTimeoutReason(within milliseconds: Int?) -> String {
        let status = node.status
        let limit = milliseconds.map { " within \($0) ms" } ?? ""
        let late = "the read was not served" + limit
        let isBehind = (status.role == .follower && status.leader != nil) || status.applied < status.commit
        if isBehind, let space = node.gauges.current.storage, space.isLow {
            return "\(late): this node cannot catch up while its disk \(space.problem); try another node"
        }
        if status.commit < status.lastTermStart,
            let full = status.peers.first(where: { $0.storageIsLow && !$0.isLearner && $0.match < status.lastTermStart }
            )
        {
            return "\(late): no majority has caught up with this leader, and the disk of node \(full.peer.rawValue) "
                + "is nearly full"
        }
        let isHeard = status.silentMembers?.contains(status.nodeID) == false
        if status.isFarBehind || status.applied < status.commit
            || (status.role == .follower && isHeard && health.state != .unavailable)
        {
            let symptom = status.stall.map { ": it \($0.symptom)" } ?? ""
            return "\(late), because this node is behind\(symptom); try another node"
        }
        return "no majority confirmed the read" + limit
    }

    func noLeaderReason() -> String {
        let status = node.status
        if let stall = status.stall { return "no leader is known, and this node \(stall.symptom)" }
        if status.role == .leader { return "this node is the leader but has lost contact with a majority" }
        let configuration = status.configuration
        guard !configuration.isNone else {
            return "node \(context.nodeID) is joining a cluster and has not heard from the leader yet"
        }
        // Until the log records the incarnations (data directory IDs) of a majority, an election needs every member's
        // vote.
        guard configuration.hasQuorum(of: { configuration.member($0)?.incarnation != 0 }) else {
            let initialMembers = configuration.members.map { "\($0.id.rawValue)=\($0.address)" }.joined(separator: ", ")
            return
                """
                no leader is known yet: a new cluster starts only when all its initial members are running and can \
                reach each other; a majority is not enough. The initial members are \(initialMembers)
                """
        }
        let voters = configuration.voters.count
        return
            """
            no leader is known in term \(status.term.rawValue): node \(context.nodeID) is \(status.role.rawValue), and \
            an election needs \(voters / 2 + 1) of \(voters) voters that can reach each other
            """
    }
}
