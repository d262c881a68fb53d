/// The responses that agents received about each proposal, and the state that the final reads found.
///
/// A read is never required to reflect a decision that was acknowledged after the read was invoked.
struct GovernanceHistory {
    struct Approval {
        var call: Call
        var agent: String
        var status: GovernanceCall.Status?
        var memory: String? { call.output["memory"]?.stringValue }
    }
    struct Refusal {
        var call: Call
        /// Whether the error says only that the proposal is not open, rather than that it does not exist.
        var mayBeDecided: Bool
    }
    struct Proposal {
        /// The call that created the proposal; nil if only votes refer to it.
        var proposal: Call?
        /// The approvals that did not fail, in invocation order.
        var approvals: [Approval] = []
        /// The rejections that did not fail, in invocation order.
        var rejectionAttempts: [Call] = []
        /// Votes that found no open proposal.
        var refusals: [Refusal] = []
        var rejections: [Call] { rejectionAttempts.filter { $0.outcome == .ok } }
        /// The approvals whose response says that the proposal is approved or executed.
        var decisions: [Approval] { approvals.filter { $0.status?.isApproval == true } }
    }
    struct Final {
        var call: Call
        var entries: [String: GovernanceCall.Entry]
    }

    private(set) var proposals: [String: Proposal] = [:]
    private(set) var unknownProposals = 0
    private(set) var finals: [Final] = []

    mutating func add(_ read: GovernanceCall, _ result: inout CheckResult) {
        switch read.content {
        case .propose(let id?):
            if let other = proposals[id]?.proposal {
                result.addViolation("two proposals got the id \(id)", by: [other, read.call])
            }
            proposals[id, default: Proposal()].proposal = read.call
        case .propose(nil): unknownProposals += 1
        case .approve(let id, let agent, let status):
            proposals[id, default: Proposal()].approvals
                .append(Approval(call: read.call, agent: agent, status: status))
        case .reject(let id, _):
            proposals[id, default: Proposal()].rejectionAttempts.append(read.call)
        case .refused(let id, let mayBeDecided):
            proposals[id, default: Proposal()].refusals.append(Refusal(call: read.call, mayBeDecided: mayBeDecided))
        case .final(let entries): finals.append(Final(call: read.call, entries: entries))
        }
    }

    /// The sorted ids of all proposals that were created, voted on or found by a final read.
    var ids: [String] {
        finals.reduce(into: Set(proposals.keys)) { $0.formUnion($1.entries.keys) }.sorted()
    }

    /// Checks that the responses to the votes on a proposal are consistent with each other.
    func checkResponses(_ id: String, quorum: Int, _ result: inout CheckResult) {
        guard let proposal = proposals[id] else { return }
        if let decision = proposal.decisions.first, let rejection = proposal.rejections.first {
            result.addViolation("proposal \(id) was both approved and rejected", by: [decision.call, rejection])
        }
        for decision in proposal.decisions {
            let agents = Set(proposal.approvals.filter { $0.call.invoked < decision.call.completed }.map(\.agent))
            if agents.count < quorum {
                result.addViolation(
                    "proposal \(id) was approved after \(agents.count) different agents had voted, not \(quorum)",
                    by: [decision.call])
            }
        }
        let executions = proposal.decisions.filter { $0.memory != nil }
        if let first = executions.first, let other = executions.first(where: { $0.memory != first.memory }) {
            result.addViolation(
                "proposal \(id) was executed twice: it created two memories", by: [first.call, other.call])
        } else if let first = executions.first, let other = executions.dropFirst().first {
            // A second memory with the same title may have been merged into the first, leaving only one visible.
            result.addViolation(
                "proposal \(id) was executed twice: two votes each reported executing it", by: [first.call, other.call])
        }
        let ends = proposal.decisions.map(\.call) + proposal.rejections
        guard let end = ends.min(by: { $0.completed < $1.completed }) else { return }
        for vote in proposal.approvals where vote.status == .pending && vote.call.invoked > end.completed {
            result.addViolation("proposal \(id) was pending again after it was decided", by: [end, vote.call])
        }
    }

    /// Reports votes that were refused although the proposal existed and was open. Proposals are never removed.
    func checkRefusals(_ id: String, quorum: Int, _ result: inout CheckResult) {
        guard let proposal = proposals[id], let origin = proposal.proposal else { return }
        for refusal in proposal.refusals where origin.completed < refusal.call.invoked {
            let end = refusal.call.completed
            let voters = Set(proposal.approvals.filter { $0.call.invoked < end }.map(\.agent))
            let isUndecided = voters.count < quorum && proposal.rejectionAttempts.allSatisfy { $0.invoked > end }
            guard isUndecided || !refusal.mayBeDecided else { continue }
            result.addViolation(
                refusal.mayBeDecided
                    ? "a vote on proposal \(id) was refused as missing or already decided, but the proposal was neither"
                    : "a vote on proposal \(id) was refused as missing, although the proposal was acknowledged",
                by: [origin, refusal.call])
        }
    }

    /// Checks that the final read on every node reflects the acknowledged operations on a proposal.
    func checkFinalReads(_ id: String, quorum: Int, _ result: inout CheckResult) {
        // A proposal with an unknown outcome may exist although no call names it.
        let proposal = proposals[id] ?? Proposal()
        var terminal: (status: GovernanceCall.Status, call: Call)?
        for final in finals {
            guard let entry = final.entries[id] else {
                if let call = proposal.proposal, call.completed < final.call.invoked {
                    result.addViolation("proposal \(id) was acknowledged but is lost", by: [call, final.call])
                }
                continue
            }
            checkEntry(id, entry, proposal, final.call, quorum: quorum, &result)
            checkAcknowledged(id, entry, proposal, final.call, &result)
            if let terminal, terminal.status.isApproval != entry.status.isApproval,
                entry.status.isTerminal || terminal.call.completed < final.call.invoked
            {
                result.addViolation(
                    """
                    proposal \(id) is \(terminal.status.rawValue) in one final read and \(entry.status.rawValue) in \
                    another
                    """,
                    by: [terminal.call, final.call])
            }
            if entry.status.isTerminal { terminal = (entry.status, final.call) }
        }
    }

    /// Checks that an entry of a final read is self-consistent and backed by actual votes.
    private func checkEntry(
        _ id: String, _ entry: GovernanceCall.Entry, _ proposal: Proposal, _ final: Call, quorum: Int,
        _ result: inout CheckResult
    ) {
        let status = entry.status
        if entry.executed > 1 {
            result.addViolation("proposal \(id) was executed \(entry.executed) times", by: [final])
        } else if entry.executed == 1, !status.isApproval {
            result.addViolation("proposal \(id) was executed, but is \(status.rawValue)", by: [final])
        } else if entry.executed < 1, status == .executed {
            result.addViolation("proposal \(id) is reported as executed, but had no effect", by: [final])
        }
        if status.isApproval || entry.executed > 0, entry.approvals.count < quorum {
            result.addViolation(
                "proposal \(id) is \(status.rawValue) with \(entry.approvals.count) approvals instead of \(quorum)",
                by: [final])
        }
        if status == .rejected, !proposal.rejectionAttempts.contains(where: { $0.invoked < final.completed }) {
            result.addViolation("proposal \(id) is rejected, but no agent rejected it", by: [final])
        }
        let voters = Set(proposal.approvals.filter { $0.call.invoked < final.completed }.map(\.agent))
        for agent in entry.approvals.subtracting(voters).sorted() {
            result.addViolation("proposal \(id) has an approval by \(agent), who never approved it", by: [final])
        }
    }

    /// Checks that an entry reflects the votes that were acknowledged before the read was invoked.
    private func checkAcknowledged(
        _ id: String, _ entry: GovernanceCall.Entry, _ proposal: Proposal, _ final: Call,
        _ result: inout CheckResult
    ) {
        let status = entry.status
        if let rejection = proposal.rejections.first(where: { $0.completed < final.invoked }), status != .rejected {
            result.addViolation("proposal \(id) was rejected, but is \(status.rawValue)", by: [rejection, final])
        }
        for vote in proposal.approvals where vote.call.completed < final.invoked {
            let isKept = vote.status == .executed ? status == .executed : vote.status == .pending || status.isApproval
            if !isKept {
                result.addViolation(
                    "proposal \(id) was \(vote.status?.rawValue ?? ""), but is \(status.rawValue)",
                    by: [vote.call, final])
            } else if !entry.approvals.contains(vote.agent), status != .rejected {
                result.addViolation("the approval of \(id) by \(vote.agent) is lost", by: [vote.call, final])
            }
        }
    }

    /// Checks that the indeterminate `propose` calls can account for all unacknowledged proposals in the final reads.
    func checkUnexpectedProposals(_ result: inout CheckResult) {
        let known = Set(proposals.filter { $0.value.proposal != nil }.keys)
        let unexpected = finals.reduce(into: Set<String>()) { $0.formUnion($1.entries.keys) }.subtracting(known)
        if unexpected.count > unknownProposals {
            let examples = unexpected.sorted().prefix(5).joined(separator: ", ")
            result.addViolation(
                """
                \(unexpected.count) unacknowledged proposals exist, but only \(unknownProposals) have an unknown \
                outcome: \(examples)
                """,
                by: finals.map(\.call))
        }
    }
}
