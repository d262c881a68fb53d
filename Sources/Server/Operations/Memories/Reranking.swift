// The second step of a recall: the reranker reads the best candidates, and what it makes of each is added to its score.
//
// It sees only what the store has already found visible to the caller. docs/ranking.md gives the formula.

import Embedding

/// What a recall answers.
public struct RecallAnswer: Sendable {
    /// What the reranker did to one memory.
    public struct Reranked: Hashable, Sendable {
        /// The model's output; nil: the memory was not read.
        public var logit: Double?
        /// What that, its speaker and the turn before it added to the parts of the score.
        public var share: Double
        /// Where it stood among the candidates before, from 1.
        public var placeBefore: Int
    }

    public var hits: [RecallHit] = []
    public var tokensUsed = 0
    /// Whether vectors had a part in it.
    public var isHybrid: Bool
    /// How many candidates the reranker read; nil: it was not asked.
    public var readCount: Int?
    /// By the id of each hit; empty if the reranker was not asked.
    public var reranked: [String: Reranked] = [:]

    init(_ found: RecallResult) {
        hits = found.hits
        tokensUsed = found.tokensUsed
        isHybrid = found.isHybrid
    }

    /// - Parameters:
    ///   - candidates: what the store found, best first, without a token budget.
    ///   - logits: by position in `candidates`.
    ///   - byNamed: for each of `candidates`, whether the question names its speaker.
    ///   - query: its limit and its token budget are kept.
    init(_ candidates: RecallResult, logits: [Int: Float], byNamed: [Bool], for query: RecallQuery) {
        isHybrid = candidates.isHybrid
        readCount = logits.count
        // A damaged model may answer with what is no number, and then nothing could be sorted.
        let read = candidates.hits.indices.map { logits[$0].flatMap { $0.isFinite ? Double($0) : nil } }
        let shares = Self.shares(of: candidates.hits, logits: read, byNamed: byNamed)
        let sums = zip(candidates.hits, shares).map { $0.parts.sum + $1 }
        func score(_ index: Int) -> Double { sums[index] * candidates.hits[index].parts.nearness }
        // As without a reranker, nearness orders what was chosen and admits nothing new.
        let chosen = sums.indices.sorted { (sums[$0], $1) > (sums[$1], $0) }.prefix(query.limit)
        for index in chosen.sorted(by: { (score($0), $1) > (score($1), $0) }) {
            var hit = candidates.hits[index]
            let cost = (hit.memory.title.utf8.count + hit.memory.content.utf8.count) / 4
            if let budget = query.budgetTokens, tokensUsed + cost > budget { break }
            tokensUsed += cost
            hit.score = (score(index) * 1_000).rounded() / 1_000
            hits.append(hit)
            reranked[hit.memory.id] = Reranked(logit: read[index], share: shares[index], placeBefore: index + 1)
        }
    }

    /// Never negative, so that running out of time costs a candidate that was read nothing. The model sees neither
    /// what stands beside a memory nor when it was made, so what it has from these counts once more.
    private static func shares(of hits: [RecallHit], logits: [Double?], byNamed: [Bool]) -> [Double] {
        let own = zip(hits, logits).map { hit, logit -> Double in
            guard let logit else { return 0 }
            return sharePerLogit * max(0, logit - logitMin) + hit.parts.neighbours + (hit.parts.time ?? 0)
        }
        guard logits.contains(where: { $0 != nil }) else { return own }
        let sums = zip(hits, own).map { $0.parts.sum + $1 }
        let places = Dictionary(hits.indices.map { (hits[$0].memory.id, $0) }) { first, _ in first }
        return hits.indices.map { place in
            var share = own[place] + (byNamed[place] ? speakerShare : 0)
            if let turn = hits[place].follows.flatMap({ places[$0] }),
                Turns.isReply(hits[place].memory, to: hits[turn].memory)
            {
                share += replyShare * max(0, sums[turn] - sums[place])
            }
            return share
        }
    }

    /// For a turn by somebody whom the question names.
    fileprivate static let speakerShare = 0.15
    /// A reply makes up this part of what it lies behind the turn that asked.
    private static let replyShare = 0.6
    /// The model gives a little more than this to a text that has nothing to do with the question.
    private static let logitMin = -12.0
    private static let sharePerLogit = 0.05
}

extension RecallHit.Parts {
    /// The score before nearness and rounding.
    fileprivate var sum: Double { words + meaning + neighbours + (time ?? 0) + standing }
}

extension MemoryOperations {
    /// Candidates beyond those that can be read: their speaker or the turn before them may bring them in.
    static let spareCandidates = 20

    /// The reranker, if it is to read for this query.
    /// - Parameter asked: what the request says; nil leaves it to the node.
    func reranker(for query: RecallQuery, asked: Bool?) throws(OperationError) -> RerankingService? {
        if asked == true, query.ranking == .compat { throw .invalid("rerank does not go with ranking=compat") }
        guard let reranking, query.limit > 0 else { return nil }
        let isLegible =
            reranking.multilingualName != nil
            || (Self.mayBeEnglish(query.context) && !(hasMultilingualModel && reranking.options.yieldsToMultilingual))
        return asked ?? (reranking.options.isDefault && query.ranking == .default && isLegible) ? reranking : nil
    }

    var hasMultilingualModel: Bool { vectorModel.flatMap { KnownModel.tagged($0.tag) }?.isMultilingual == true }

    /// The usual reranker knows English only, and makes noise of other scripts.
    private static func mayBeEnglish(_ text: String) -> Bool {
        let letters = text.unicodeScalars.prefix(1_000).filter(\.properties.isAlphabetic)
        return 2 * letters.count(where: \.isASCII) >= letters.count
    }

    /// - Parameter candidates: found with a limit of at least the reranker's `candidatesMax`, and no token budget.
    func rerank(
        _ candidates: RecallResult, for query: RecallQuery, by reranker: RerankingService, _ caller: Caller
    ) async throws(OperationError) -> RecallAnswer {
        let hits = candidates.hits
        let byNamed = Turns.areByNamed(hits.map(\.memory), in: query.context)
        let promise = zip(hits, byNamed).map { $0.parts.sum + ($1 ? RecallAnswer.speakerShare : 0) }
        let best = hits.indices.sorted { (promise[$0], $1) > (promise[$1], $0) }
            .prefix(reranker.options.candidatesMax)
        let texts = best.map { hits[$0] }.map { hit in
            hit.passage.map { Passages.titled($0, title: hit.memory.title) }
                ?? EmbeddedText.of(title: hit.memory.title, content: hit.memory.content)
        }
        // Half of the time that the caller has left is kept for the answer.
        let budget = Duration.milliseconds(caller.milliseconds(atMost: 2 * reranker.options.budgetMilliseconds)) / 2
        let inOtherLanguage = hasMultilingualModel || !Self.mayBeEnglish(query.context)
        let logits =
            texts.isEmpty
            ? []
            : await reranker.logits(of: texts, for: query.context, inOtherLanguage: inOtherLanguage, within: budget)
        // The key may have been revoked meanwhile.
        try readmit(caller)
        return RecallAnswer(
            candidates, logits: Dictionary(uniqueKeysWithValues: zip(best, logits)), byNamed: byNamed, for: query)
    }
}
