import JSON

/// Recall at k, mean reciprocal rank and latency over a group of queries.
struct Score: Sendable {
    var queryCount = 0
    /// The sum of per-query recall for each cutoff k. `recall(at:)` divides it by the number of queries.
    private var recallSums: [Int: Double] = [:]
    private var reciprocalRankSum = 0.0
    private var nanoseconds: [Int64] = []

    static let cutoffs = [1, 5, 10, 20]

    mutating func add(_ query: EvalQuery, _ reply: RecallNode.Reply) {
        queryCount += 1
        let relevant = Set(query.relevant)
        for depth in Score.cutoffs {
            let found = relevant.intersection(reply.ids.prefix(depth)).count
            recallSums[depth, default: 0] += Double(found) / Double(relevant.count)
        }
        if let first = reply.ids.firstIndex(where: { relevant.contains($0) }) {
            reciprocalRankSum += 1 / Double(first + 1)
        }
        nanoseconds.append(reply.nanoseconds)
    }

    /// Returns the mean recall at k: the fraction of a query's relevant memories among the top `depth` results.
    func recall(at depth: Int) -> Double { queryCount == 0 ? 0 : (recallSums[depth] ?? 0) / Double(queryCount) }

    /// The mean of 1 / rank of the first relevant result. A query with none in the top 20 contributes 0.
    var meanReciprocalRank: Double { queryCount == 0 ? 0 : reciprocalRankSum / Double(queryCount) }

    /// Returns the latency quantile in milliseconds. For example, a `share` of 0.95 gives the 95th percentile.
    func latency(share: Double) -> Double {
        let sorted = nanoseconds.sorted()
        guard !sorted.isEmpty else { return 0 }
        let index = min(sorted.count - 1, Int((Double(sorted.count) * share).rounded(.up)) - 1)
        return Double(sorted[max(0, index)]) / 1_000_000
    }

    var json: JSONObject {
        var object = JSONObject()
        object["questions"] = .integer(Int64(queryCount))
        for depth in Score.cutoffs { object["recall_at_\(depth)"] = .double(recall(at: depth)) }
        object["mrr"] = .double(meanReciprocalRank)
        object["latency_p50_ms"] = .double(latency(share: 0.5))
        object["latency_p95_ms"] = .double(latency(share: 0.95))
        return object
    }
}

/// The scores from running every query once in one mode.
struct ModeResult: Sendable {
    var mode: RecallMode
    var total = Score()
    var byKind: [QueryKind: Score] = [:]
    /// The scores of each kind for whole-store queries only. These are harder, which the overall average would hide.
    var byKindWholeStore: [QueryKind: Score] = [:]
    /// The scores of whole-store queries. `withinNamespace` covers the remaining queries.
    var wholeStore = Score()
    var withinNamespace = Score()
    /// The combined scores of all queries about conversations.
    var conversations = Score()
    var byLanguage: [String: Score] = [:]
    /// The queries with no relevant result in the top 10, each with the id of its top result.
    var misses: [(question: EvalQuery, first: String?)] = []
    /// The other queries, each with its relevant results in the top 10.
    var answered: [(question: EvalQuery, answers: [String])] = []
    /// For each reranked query, the number of candidates that the reranker read.
    var rerankedCounts: [Int] = []
    /// The CPU time of the node for all queries, if the evaluation has started the node.
    var cpuSeconds: Double?

    var cpuMillisecondsPerQuery: Double? { cpuSeconds.map { 1_000 * $0 / Double(max(1, total.queryCount)) } }
    var meanRerankedCount: Double { Double(rerankedCounts.reduce(0, +)) / Double(max(1, rerankedCounts.count)) }

    mutating func add(_ query: EvalQuery, _ reply: RecallNode.Reply) {
        total.add(query, reply)
        byKind[query.kind, default: Score()].add(query, reply)
        if query.kind.isAboutConversation { conversations.add(query, reply) }
        if let language = query.language { byLanguage[language, default: Score()].add(query, reply) }
        let answers = reply.ids.prefix(10).filter(query.relevant.contains)
        if answers.isEmpty { misses.append((query, reply.ids.first)) } else { answered.append((query, answers)) }
        if let count = reply.rerankedCount { rerankedCounts.append(count) }
        if query.namespace == nil {
            wholeStore.add(query, reply)
            byKindWholeStore[query.kind, default: Score()].add(query, reply)
        } else {
            withinNamespace.add(query, reply)
        }
    }

    var json: JSONObject {
        var kinds = JSONObject()
        for (kind, score) in byKind { kinds[kind.rawValue] = .object(score.json) }
        var object = JSONObject()
        object["total"] = .object(total.json)
        object["candidates_read"] = .double(meanRerankedCount)
        object["cpu_ms"] = cpuMillisecondsPerQuery.map(JSONValue.double)
        object["by_kind"] = .object(kinds)
        var languages = JSONObject()
        for (language, score) in byLanguage { languages[language] = .object(score.json) }
        object["by_language"] = .object(languages)
        object["conversations"] = .object(conversations.json)
        object["whole_store"] = .object(wholeStore.json)
        object["within_namespace"] = .object(withinNamespace.json)
        return object
    }
}

/// Runs all queries against a node, one mode at a time.
///
/// Averages are comparable only if they are taken over the same queries.
struct Measurement: Sendable {
    let node: RecallNode
    let queries: [EvalQuery]
    /// The process of the node, if the evaluation has started it.
    let served: ServedNode?
    private static let warmUp = 20

    func measure(_ mode: RecallMode) async throws -> ModeResult {
        for query in queries.prefix(Measurement.warmUp) {
            _ = try await node.recall(query, mode: mode, touches: false)
        }
        var result = ModeResult(mode: mode)
        let cpuBefore = try served?.cpuSeconds()
        for query in queries {
            try Task.checkCancellation()
            result.add(query, try await node.recall(query, mode: mode, touches: false))
        }
        if let cpuBefore { result.cpuSeconds = try served.map { try $0.cpuSeconds() - cpuBefore } }
        return result
    }

    /// Runs every query once with access tracking on, so that the store changes as it would under an agent's use.
    func simulateUse(_ mode: RecallMode) async throws {
        for query in queries {
            try Task.checkCancellation()
            _ = try await node.recall(query, mode: mode, touches: true)
        }
    }
}
