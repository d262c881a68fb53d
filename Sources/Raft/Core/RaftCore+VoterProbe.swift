/// A requested change of voters that the leader holds back until a quorum of both the old and the new voters has stored
/// an entry that was appended after the request. Nothing else shows that the disk of an idle member works.
///
/// The change is lost with the leadership, like an entry that reached no other node.
struct VoterProbe: Sendable {
    var proposal: Proposal
    var next: Configuration
    var index: LogIndex
}

extension RaftCore {
    mutating func startVoterProbe(for proposal: Proposal, leadingTo next: Configuration) {
        // Unlike a command, a no-op is accepted by members whose disks are nearly full.
        appendAsLeader(kind: .noop, proposal: .none, payload: [])
        voterProbe = VoterProbe(proposal: proposal, next: next, index: log.lastIndex)
    }

    /// Appends the held change once its probe is stored, or refuses it once too few voters are working.
    mutating func advanceVoterProbe() {
        guard let probe = voterProbe else { return }
        let isStored = probe.next.hasQuorum { node in
            if node == nodeID { return durableIndex >= probe.index }
            return indexOfPeer(node).map { peers[$0].match >= probe.index } ?? false
        }
        guard isStored || !hasWorkingQuorum(probe.next) else { return }
        voterProbe = nil
        let refusal = isStored ? appendMembershipChange(probe.proposal, isProbed: true) : .quorumUnreachable
        guard let refusal else { return }
        let id = probe.proposal.id
        if id.origin == nodeID {
            refuse([id], refusal)
        } else {
            send(to: id.origin, .forwardRefused(ForwardRefusal(proposals: [id], reason: refusal)))
        }
    }
}
