// The second stage of recall: a reranker scores the best candidates, and its output is added to their scores.
//
// The reranker sees only memories that are visible to the caller. docs/internals/ranking.md gives the formula.

import Embedding

/// The hits of a recall, after optional reranking.
public struct RecallResponse: Sendable {
    /// The effect of reranking on one hit.
    public struct Reranked: Hashable, Sendable {
        /// The model's output, or nil if the model did not score this memory.
        public var logit: Double?
        /// The amount added to the score.
        public var boost: Double
        /// The 1-based rank among the candidates before reranking.
        public var originalRank: Int
    }

    public var hits: [RecallHit] = []
    public var tokensUsed = 0
    /// The number of hits that were skipped because each alone exceeds the token budget.
    public var oversizedCount = 0
    /// If there are no hits, the number of memories below the namespace that the query did not reach.
    var countBelow = 0
    /// Whether vector search contributed to the result.
    public var isHybrid: Bool
    /// The number of candidates that the reranker scored, or nil if it was not used.
    public var rerankedCount: Int?
    /// The number of shards in reach that were not asked, because the shared index knows of no good match in them.
    /// Nil if all were asked.
    public var skippedShardCount: Int?
    /// Reranking details by memory id. Empty if the reranker was not used.
    public var reranked: [String: Reranked] = [:]

    init(_ found: RecallResult) {
        hits = found.hits
        tokensUsed = found.tokensUsed
        oversizedCount = found.oversizedCount
        countBelow = found.countBelow
        isHybrid = found.isHybrid
    }

    /// Combines the store's scores with the reranker's output, and selects the final hits.
    /// - Parameters:
    ///   - candidates: The store's hits, best first, retrieved without a token budget.
    ///   - logits: The reranker's output for the leading candidates.
    ///   - query: Supplies the limit and the token budget.
    init(_ candidates: RecallResult, logits: [Float], for query: RecallQuery) {
        // A corrupt model may return NaN or infinity, which would break sorting.
        let read = candidates.hits.indices.map { $0 < logits.count && logits[$0].isFinite ? Double(logits[$0]) : nil }
        let shares = Self.boosts(of: candidates.hits, logits: read)
        let sums = zip(candidates.hits, shares).map { $0.parts.sum + $1 }
        func score(_ index: Int) -> Double { sums[index] * candidates.hits[index].parts.nearness }
        // `nearness` is a multiplier for how close a memory's namespace is to the queried one. As without a reranker,
        // it only reorders the selected hits and does not affect which are selected.
        let chosen = sums.indices.sorted { (sums[$0], $1) > (sums[$1], $0) }.prefix(query.limit)
        let ranked = chosen.sorted { (score($0), $1) > (score($1), $0) }.map { index in
            var hit = candidates.hits[index]
            hit.score = score(index)
            return hit
        }
        self.init(RecallResult(selecting: ranked, successors: candidates.successors, for: query))
        isHybrid = candidates.isHybrid
        countBelow = candidates.countBelow
        rerankedCount = logits.count
        for index in chosen {
            reranked[candidates.hits[index].memory.id] = Reranked(
                logit: read[index], boost: shares[index], originalRank: index + 1)
        }
    }

    /// Returns the score boost of each hit. The model sees neither a hit's place in a conversation nor its date, so
    /// those parts of the score are added a second time to keep their weight.
    private static func boosts(of hits: [RecallHit], logits: [Double?]) -> [Double] {
        let known = logits.compactMap { $0 }.sorted()
        guard !known.isEmpty else { return hits.map { _ in 0 } }
        // An unread hit counts as a below-average one. With no boost, it would stay behind every hit that was read,
        // even behind those that the model rejects.
        let assumed = known[known.count / 3]
        return zip(hits, logits).map { hit, logit in
            let unseen = hit.parts.neighbours + (hit.parts.conversation ?? 0) + (hit.parts.time ?? 0)
            return boostPerLogit * max(0, (logit ?? assumed) - logitMin) + unseen
        }
    }

    /// The logit that earns no boost. The model gives slightly more than this to a text unrelated to the query.
    private static let logitMin = -12.0
    private static let boostPerLogit = 0.05
}

extension MemoryOperations {
    /// Returns how to rerank this query, or nil if it is not reranked.
    /// - Parameters:
    ///   - requested: The request's `rerank` option. Nil uses the node's setting.
    ///   - isPreferred: Whether to rerank if the node has no setting either.
    func rerankingPlan(
        for query: RecallQuery, requested: Bool?, isPreferred: Bool
    ) throws(OperationError) -> RerankingPlan? {
        if requested == true, query.ranking == .compat {
            throw .invalid("rerank cannot be combined with ranking=compat")
        }
        guard let reranking, query.limit > 0 else { return nil }
        let isLanguageSupported =
            reranking.multilingualName != nil
            || (Self.mayBeEnglish(query.context) && !(hasMultilingualModel && reranking.options.yieldsToMultilingual))
        let isDefault = reranking.options.isDefault ?? isPreferred
        return requested ?? (isDefault && query.ranking == .default && isLanguageSupported)
            ? RerankingPlan(reranking, isRequested: requested == true) : nil
    }

    var hasMultilingualModel: Bool { vectorModel.flatMap { KnownModel.tagged($0.tag) }?.isMultilingual == true }
    /// False also for a model whose languages are unknown.
    var hasEnglishModel: Bool { vectorModel.flatMap { KnownModel.tagged($0.tag) }?.isMultilingual == false }

    /// Returns whether at least half of the letters are ASCII. The default reranker supports only English, and its
    /// scores for other scripts are noise.
    private static func mayBeEnglish(_ text: String) -> Bool {
        let letters = text.unicodeScalars.prefix(1_000).filter(\.properties.isAlphabetic)
        return 2 * letters.count(where: \.isASCII) >= letters.count
    }

    /// Scores the best candidates with the reranker, within its time budget.
    /// - Parameter candidates: The hits of the plan's `candidateQuery`.
    func rerank(
        _ candidates: RecallResult, for query: RecallQuery, by plan: RerankingPlan, _ caller: Caller
    ) async throws(OperationError) -> RecallResponse {
        let hits = candidates.hits
        let count = plan.countToRead(of: hits)
        guard count > 0 else { return RecallResponse(candidates, logits: [], for: query) }
        let reranker = plan.service
        // Reserve half of the caller's remaining time for building the response.
        let budget = Duration.milliseconds(caller.milliseconds(atMost: 2 * reranker.options.budgetMilliseconds)) / 2
        let inOtherLanguage = hasMultilingualModel || !Self.mayBeEnglish(query.context)
        let condensed = reranker.options.isThorough || inOtherLanguage ? nil : CondensedText(for: query.context)
        let logits = await reranker.logits(
            count: count, for: query.context, inOtherLanguage: inOtherLanguage, within: budget,
            isOptional: plan.isOptional
        ) { position in
            let hit = hits[position]
            return condensed?.of(title: hit.memory.title, content: hit.snippet)
                ?? hit.passage.map { Passages.titled($0, title: hit.memory.title) }
                ?? EmbeddedText.of(title: hit.memory.title, content: hit.memory.content)
        }
        // The key may have been revoked during reranking.
        try authenticator.reauthenticate(caller)
        return RecallResponse(candidates, logits: logits, for: query)
    }
}
