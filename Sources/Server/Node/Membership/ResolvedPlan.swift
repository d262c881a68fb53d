import Raft
import Service

/// A `MembershipPlan` translated into a `MembershipChange` for one specific configuration.
///
/// Resolving a plan only validates it and assigns IDs. `MembershipService` proposes the change and waits for it.
struct ResolvedPlan: Hashable, Sendable {
    var change: MembershipChange
    /// The IDs of the added nodes, in the order of the plan.
    var addedIDs: [UInt64]
    /// Whether the plan repeats an earlier one: its node is already a member under this ID, but has not connected yet.
    var isRepetition = false
}

extension MembershipPlan {
    /// - Throws: `ClusterRefusal.notFound` or `.conflict`, with a message for the user.
    func resolved(in configuration: Configuration) throws(ClusterRefusal) -> ResolvedPlan {
        if let known = repetition(in: configuration) {
            return ResolvedPlan(change: MembershipChange(), addedIDs: [known], isRepetition: true)
        }
        try checkNamed(in: configuration)
        try checkReachable(in: configuration)
        var next = max(configuration.nextFreeID.rawValue, (add.compactMap(\.id).max() ?? 0) + 1)
        // Automatically assigned IDs start above all explicitly requested ones.
        var ids: [UInt64] = []
        for addition in add {
            if let id = addition.id {
                ids.append(id)
            } else {
                ids.append(next)
                next += 1
            }
        }
        let members = zip(add, ids).map { addition, id in
            RaftCoreMember(
                id: NodeID(id), address: addition.address, priority: addition.priority,
                isJoining: !addition.isLearner, replaces: addition.replaces.map { NodeID($0) })
        }
        let change = MembershipChange(
            add: members, promote: promote.map { NodeID($0) }, remove: remove.map { NodeID($0) },
            prioritise: priorities.map { MembershipChange.Priority(id: NodeID($0.id), priority: $0.priority) })
        return ResolvedPlan(change: change, addedIDs: ids)
    }

    /// Detects a repeated join. A node that was added but stopped before saving its ID asks to join again. It gets the
    /// same ID, provided that no node has ever connected under that ID.
    private func repetition(in configuration: Configuration) -> UInt64? {
        guard add.count == 1, remove.isEmpty, promote.isEmpty, priorities.isEmpty, let wanted = add.first
        else { return nil }
        let known = configuration.members.first { member in
            member.address == wanted.address && member.incarnation == 0 && !configuration.isVoter(member.id)
                && member.isJoining != wanted.isLearner && member.replaces?.rawValue == wanted.replaces
                && (wanted.id ?? member.id.rawValue) == member.id.rawValue
        }
        return known?.id.rawValue
    }

    private func checkNamed(in configuration: Configuration) throws(ClusterRefusal) {
        let named = remove + promote + priorities.map(\.id) + add.compactMap(\.replaces)
        for id in named where !configuration.isMember(NodeID(id)) {
            throw .notFound(
                configuration.wasRemoved(NodeID(id))
                    ? "node \(id) is no longer a member: it was removed" : "node \(id) is not a member")
        }
        let leaving = remove + add.compactMap(\.replaces)
        for addition in add {
            for member in configuration.members
            where member.address == addition.address && !leaving.contains(member.id.rawValue) {
                throw .conflict(
                    """
                    address: node \(member.id.rawValue) already uses \(addition.address); remove it in the same \
                    change, or specify it as the node to replace
                    """
                )
            }
        }
    }

    /// Checks that a sole member has an address. One of several has none only while it is absent after a group move.
    private func checkReachable(in configuration: Configuration) throws(ClusterRefusal) {
        guard !add.isEmpty, configuration.members.count == 1 else { return }
        for member in configuration.members where member.address.isEmpty {
            throw .conflict(
                """
                node \(member.id.rawValue) was bootstrapped without a Raft address, so other nodes cannot join it; \
                start a single-node cluster with --raft-port or --peer if it needs to grow later
                """
            )
        }
    }
}
