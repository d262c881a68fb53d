/// Passes local and forwarded proposals to the core. Runs only on the core queue.
extension RaftNode {
    /// Whether the leader has several uncommitted entries. Further proposals then wait, at most for the next tick, so that
    /// they share one sync and one exchange of messages on every node.
    var isGathering: Bool { options.holdsUnawaitedWork && leadsOtherVoters && core.commit.next < core.log.lastIndex }

    private var leadsOtherVoters: Bool { core.role == .leader && core.configuration.voters.count > 1 }

    func stepWithProposals() {
        for var message in exchange(&forwards, with: []) {
            guard case .forward(let request) = message.body else { continue }
            message.body = .forward(ForwardRequest(proposals: withoutLarge(request.proposals, forward: message)))
            inputs.append(.message(message))
        }
        submit(withoutLarge(exchange(&proposals, with: []), forward: nil))
        if !largeProposals.isEmpty { submitLargeProposals() }
    }

    /// Steps the core with the pending inputs and these local proposals.
    func submit(_ proposals: [Proposal]) {
        if !proposals.isEmpty { inputs.append(.propose(proposals)) }
        stepCore()
        // Record the term before flushing, so that no result can arrive first.
        if !proposals.isEmpty { waiters.markSubmitted(proposals, term: core.currentTerm) }
    }

    private func withoutLarge(_ proposals: [Proposal], forward: RaftMessage?) -> [Proposal] {
        guard leadsOtherVoters else { return proposals }
        return largeProposals.hold(largeOf: proposals, forward: forward, nowNanoseconds: clock.monotonicNanoseconds())
    }

    private func submitLargeProposals() {
        let applied = leadsOtherVoters ? pacedIndex : nil
        while let next = largeProposals.next(applied: applied, nowNanoseconds: clock.monotonicNanoseconds()) {
            let before = core.log.lastIndex
            if var message = next.forward {
                message.body = .forward(ForwardRequest(proposals: [next.proposal]))
                step(.message(message))
            } else {
                submit([next.proposal])
            }
            if core.log.lastIndex > before { largeProposals.recordAppend(of: next, at: core.log.lastIndex) }
        }
    }
}
