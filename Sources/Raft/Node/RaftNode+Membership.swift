/// Membership changes and leadership transfer. These methods are thread-safe. The leader, which may be another node,
/// validates the requests.
extension RaftNode {
    /// Proposes `change` to the current leader. The result is `.applied` once the resulting configuration entry is
    /// applied on this node. For a change of voters that is the joint configuration, which the leader then completes
    /// automatically. `.refused` means that nothing changed. After `.unknown` the change may still happen, so check the
    /// configuration.
    ///
    /// - Parameter complete: runs exactly once, on any queue, within `timeoutNanoseconds` plus one tick.
    public func changeMembership(
        _ change: MembershipChange, timeoutNanoseconds: UInt64,
        _ complete: @escaping @Sendable (ProposalResult) -> Void
    ) {
        let isEncodable =
            (change.add.map(\.address) + change.relocate.map(\.address))
            .allSatisfy { $0.utf8.count <= Member.addressBytesMax }
            && [
                change.add.count, change.promote.count, change.remove.count, change.prioritise.count,
                change.relocate.count,
            ].allSatisfy { $0 <= Configuration.membersMax }
        guard isEncodable else { return complete(.refused(.invalidChange)) }
        let deadline = clock.monotonicNanoseconds() &+ timeoutNanoseconds
        propose(.membershipChange, change.encode(), deadlineNanoseconds: deadline, complete)
    }

    /// Whether the active configuration has exactly one member.
    public var isSoleMember: Bool { status.configuration.members.count == 1 }

    /// Requests a leadership transfer to `target`, or to the best voter if nil. It may not succeed, so check the
    /// status.
    public func transferLeadership(to target: NodeID?) {
        put(.input(.transferLeadership(target: target)))
    }

    /// Announces that the process will end. A leader starts to hand over, which the status shows.
    public func beginStopping() { put(.input(.stopping)) }

    /// Reports that disk space has become low or has recovered.
    public func storageLow(_ isLow: Bool) {
        put(.input(.storageLow(isLow)))
    }
}
