/// Checks proposals that need the approval of several agents. `GovernanceCall` describes the format of the calls.
///
/// Each proposal ends in at most one state, so it is never both approved and rejected. It is executed at most once, and
/// only after enough distinct agents approved it. Every acknowledged operation is visible on every node at the end, and
/// an acknowledged proposal is visible to later votes. An unacknowledged outcome is never required.
public enum GovernanceChecker {
    /// Checks the votes on every proposal against each other and against the final reads.
    /// - Parameters:
    ///   - calls: the calls in invocation order.
    ///   - quorum: the number of distinct agents that must approve.
    ///   - nodes: the number of nodes that need a final read. With fewer, the result is unknown.
    public static func check(_ calls: [Call], quorum: Int, nodes: Int = 1) -> CheckResult {
        var result = CheckResult("governance")
        var history = GovernanceHistory()
        for call in calls {
            do throws(HistoryError) {
                if let read = try GovernanceCall(call) { history.add(read, &result) }
            } catch {
                result.addViolation(error.description, by: [call])
            }
        }
        for id in history.ids {
            history.checkResponses(id, quorum: quorum, &result)
            history.checkRefusals(id, quorum: quorum, &result)
            history.checkFinalReads(id, quorum: quorum, &result)
        }
        history.checkUnexpectedProposals(&result)

        let acknowledged = history.proposals.values.filter { $0.proposal != nil }
        let readNodes = Set(history.finals.map { $0.call.node ?? "" }).count
        result.requireAny(acknowledged.count, "acknowledged proposal")
        result.requireAny(history.finals.count, "final read")
        result.requireAny(
            acknowledged.count { $0.decisions.first != nil }, "acknowledged approval that decided a proposal")
        if !history.finals.isEmpty, readNodes < nodes {
            result.markUnknown("only \(readNodes) of \(nodes) nodes were read at the end")
        }
        result.addStatistic("proposals", acknowledged.count)
        result.addStatistic("unknown_proposals", history.unknownProposals)
        result.addStatistic("approved", acknowledged.count { !$0.decisions.isEmpty })
        result.addStatistic("rejected", acknowledged.count { !$0.rejections.isEmpty })
        result.addStatistic("votes", acknowledged.reduce(0) { $0 + $1.approvals.count })
        result.addStatistic("final_reads", history.finals.count)
        result.addStatistic("nodes_read", readNodes)
        return result
    }
}
