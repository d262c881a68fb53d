/// Proposals: the leader appends them, followers forward them, and a node without a leader rejects them.
///
/// A proposal must never be appended twice, even if the message that forwards it is duplicated (bug 70 in
/// Tests/bug-catalogue.md). A rejection guarantees that nothing was appended. Without a rejection, the outcome
/// is unknown until the proposing node learns it from the entries it applies.
extension RaftCore {
    mutating func propose(_ proposals: [Proposal]) {
        guard !proposals.isEmpty else { return }
        if role == .leader {
            for refusal in appendProposals(proposals) { refuse(refusal.proposals, refusal.reason) }
        } else if let leader {
            forward(proposals, to: leader)
        } else {
            refuse(proposals.map(\.id), .noLeader)
        }
    }

    /// Appends proposals that were forwarded to this leader in this term, at most once each. Others are ignored rather
    /// than rejected, because a duplicate of the message may already have been appended. When the proposer applies an
    /// entry of a later term, it knows that its unapplied forwarded proposals will never commit.
    mutating func receiveForward(_ message: Message, _ request: ForwardRequest) {
        guard role == .leader, message.term == term, configuration.isMember(message.from) else { return }
        let fresh = request.proposals.filter { $0.id.origin == message.from && markSeen($0.id) }
        for refusal in appendProposals(fresh) { send(to: message.from, .forwardRefused(refusal)) }
    }

    private mutating func markSeen(_ id: ProposalID) -> Bool {
        for windowIndex in seenProposals.indices where seenProposals[windowIndex].origin == id.origin {
            return seenProposals[windowIndex].insert(id.nonce)
        }
        var window = SeenProposals(origin: id.origin)
        let isNew = window.insert(id.nonce)
        seenProposals.append(window)
        return isNew
    }

    mutating func refuse(_ proposals: [ProposalID], _ reason: RefusalReason) {
        if !proposals.isEmpty { outbox.append(.proposalsRefused(proposals: proposals, reason: reason)) }
    }

    /// Appends the proposals that are within the limits and returns the rest, grouped by rejection reason.
    private mutating func appendProposals(_ proposals: [Proposal]) -> [ForwardRefusal] {
        var refusals: [ForwardRefusal] = []
        let applyIsBehind = log.bytes(after: applied, through: commit) >= options.unappliedBytesMax
        var uncommitted = log.bytes(after: commit, through: log.lastIndex)
        for proposal in proposals {
            let cost = proposal.costBytes
            var reason: RefusalReason?
            if cost > options.entryBytesMax {
                reason = .tooLarge
            } else if transfer != nil {
                // The transfer target needs the complete log. The transfer's deadline bounds this pause (bug 40).
                reason = .transferring
            } else if proposal.kind == .membershipChange {
                reason = appendMembershipChange(proposal)
            } else if storageIsLow || !hasStorageQuorum(configuration) {
                reason = .diskFull
            } else if applyIsBehind || uncommitted + cost > options.uncommittedBytesMax {
                reason = .overloaded
            } else {
                uncommitted += cost
                appendAsLeader(kind: .command, proposal: proposal.id, payload: proposal.payload)
            }
            if let reason { RaftCore.add(proposal.id, reason, to: &refusals) }
        }
        return refusals
    }

    /// Whether a quorum of voters has enough disk space to commit new entries. Otherwise uncommitted commands would
    /// accumulate and block the next leader.
    func hasStorageQuorum(_ configuration: Configuration) -> Bool {
        configuration.hasQuorum { node in
            if node == nodeID { return !storageIsLow }
            for peerIndex in peers.indices where peers[peerIndex].peer == node { return !peers[peerIndex].storageIsLow }
            return true
        }
    }

    private static func add(_ id: ProposalID, _ reason: RefusalReason, to refusals: inout [ForwardRefusal]) {
        for index in refusals.indices where refusals[index].reason == reason {
            refusals[index].proposals.append(id)
            return
        }
        refusals.append(ForwardRefusal(proposals: [id], reason: reason))
    }

    /// Forwards proposals in batches of up to `appendBytesMax`. Oversized proposals are rejected here to save a round
    /// trip.
    private mutating func forward(_ proposals: [Proposal], to leader: NodeID) {
        var tooLarge: [ProposalID] = []
        var batch: [Proposal] = []
        var bytes = 0
        for proposal in proposals {
            let cost = proposal.costBytes
            if cost > options.entryBytesMax {
                tooLarge.append(proposal.id)
                continue
            }
            if !batch.isEmpty && bytes + cost > options.appendBytesMax {
                send(to: leader, .forward(ForwardRequest(proposals: batch)))
                batch.removeAll(keepingCapacity: true)
                bytes = 0
            }
            batch.append(proposal)
            bytes += cost
        }
        if !batch.isEmpty { send(to: leader, .forward(ForwardRequest(proposals: batch))) }
        refuse(tooLarge, .tooLarge)
    }
}
