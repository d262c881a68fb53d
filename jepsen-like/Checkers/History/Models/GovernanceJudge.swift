/// Checks proposals that need the approval of several agents. `GovernanceCall` describes the format of the calls.
///
/// Each proposal ends in at most one state, so it is never both approved and rejected. It is executed at most once, and
/// only after enough distinct agents approved it. Every acknowledged operation is visible on every node at the end, and
/// an acknowledged proposal is visible to later votes. An unacknowledged outcome is never required.
public enum GovernanceJudge {
    /// Checks the votes on every proposal against each other and against the final reads.
    /// - Parameters:
    ///   - calls: the calls in invocation order.
    ///   - quorum: the number of distinct agents that must approve.
    ///   - nodes: the number of nodes that need a final read. With fewer, the result is unknown.
    public static func judge(_ calls: [Call], quorum: Int, nodes: Int = 1) -> Judgement {
        var result = Judgement("governance")
        var history = GovernanceHistory()
        for call in calls {
            do throws(HistoryError) {
                if let read = try GovernanceCall(call) { history.take(read, &result) }
            } catch {
                result.violated(error.description, by: [call])
            }
        }
        for id in history.ids {
            history.judgeAnswers(id, quorum: quorum, &result)
            history.judgeRefusals(id, quorum: quorum, &result)
            history.judgeEnd(id, quorum: quorum, &result)
        }
        history.judgeStrangers(&result)

        let acknowledged = history.proposals.values.filter { $0.proposal != nil }
        let readNodes = Set(history.finals.map { $0.call.node ?? "" }).count
        result.need(acknowledged.count, "acknowledged proposal")
        result.need(history.finals.count, "final read")
        result.need(acknowledged.count { $0.decisions.first != nil }, "acknowledged approval that decided a proposal")
        if !history.finals.isEmpty, readNodes < nodes {
            result.doubt("only \(readNodes) of \(nodes) nodes were read at the end")
        }
        result.fact("proposals", acknowledged.count)
        result.fact("unknown_proposals", history.unknownProposals)
        result.fact("approved", acknowledged.count { !$0.decisions.isEmpty })
        result.fact("rejected", acknowledged.count { !$0.rejections.isEmpty })
        result.fact("votes", acknowledged.reduce(0) { $0 + $1.approvals.count })
        result.fact("final_reads", history.finals.count)
        result.fact("nodes_read", readNodes)
        return result
    }
}
