/// Decides how many candidates of one recall the reranker reads.
///
/// Reranking is optional unless the request asks for it or the node was given a budget. It then needs a spare core,
/// and an order that is in doubt.
struct RerankingPlan {
    /// Candidates beyond those that are read. They can overtake those that the reranker rejects.
    private static let spareCandidates = 20
    /// The order is not in doubt if the first hit leads by this much. docs/internals/ranking.md gives the reason.
    private static let clearLead = 0.1

    let service: RerankingService
    let isOptional: Bool
    private let countMax: Int

    init(_ service: RerankingService, isRequested: Bool) {
        self.service = service
        isOptional = service.options.isOptional && !isRequested
        countMax = isOptional && !service.hasSpareCore ? 0 : service.options.candidatesMax
    }

    func candidateQuery(for query: RecallQuery) -> RecallQuery {
        var wide = query
        wide.isForReranking = true
        wide.mayBeReordered = true
        wide.budgetTokens = nil
        if countMax > 0 {
            wide.limit = max(query.limit, countMax + Self.spareCandidates)
            wide.wantsPassages = true
        }
        return wide
    }

    func countToRead(of hits: [RecallHit]) -> Int {
        let isInDoubt = hits.count > 1 && hits[0].score - hits[1].score < Self.clearLead
        return isOptional && !isInDoubt ? 0 : min(hits.count, countMax)
    }
}
