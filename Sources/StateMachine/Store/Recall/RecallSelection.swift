// The last steps of a recall: successors take the places of superseded hits, and the limit and the budget apply.
//
// The store finds the successors in the snapshot of the hits. They are placed only when the order is final, because a
// reranker must score the text that matched, not a correction that may share no word with the query.

extension StoreReader {
    /// Marks the superseded hits.
    /// - Returns: by the id of a superseded hit, its latest successor that passes the filters of the query.
    func markSuperseded(
        _ hits: inout [RecallHit], _ query: RecallQuery, now: String
    ) throws(StoreError) -> [String: RecallHit] {
        let ids = hits.map(\.memory.id)
        if plansForFewRows, !index.mayBeSuperseded(anyOf: ids, at: appliedIndex) { return [:] }
        let linked = try SuccessorChains.positionsOfTargets(among: ids, database)
        guard !linked.isEmpty else { return [:] }
        let visibility = visibilityScope(from: query.asAgent)
        var chains = try SuccessorChains(database, visibility: visibility, now: now)
        var single = query
        single.limit = 1
        var successors: [String: RecallHit] = [:]
        for position in linked {
            let chain = try chains.chain(after: hits[position].memory)
            guard let current = chain.last else { continue }
            hits[position].supersededBy = current.id
            let latestFirst = chain.reversed().map { RecallCandidate(row: $0.row, score: 0) }
            guard var successor = try verified(latestFirst, single, now: now).hits.first else { continue }
            successor.supersededBy = try chains.chain(after: successor.memory).last?.id
            successors[hits[position].memory.id] = successor
        }
        return successors
    }
}

extension RecallHit {
    /// The approximate size of the cells that every row of a table has, such as the id, the score and the author.
    private static let tableRowBytes = 100

    fileprivate var tokens: Int { (memory.title.utf8.count + memory.content.utf8.count) / 4 }

    fileprivate func tableTokens(withSnippet: Bool) -> Int {
        let cells = [memory.title, memory.namespace, withSnippet ? snippet : ""] + memory.tags
        return cells.reduce(Self.tableRowBytes) { $0 + $1.utf8.count } / 4
    }
}

extension RecallResult {
    /// The fraction of its score that a hit keeps when a successor takes its place.
    private static let supersededFactor = 0.5

    /// Places the successors, takes the hits that the limit and the token budget allow, and rounds their scores.
    /// - Parameter ranked: The matches, best first.
    public init(selecting ranked: [RecallHit], successors: [String: RecallHit], for query: RecallQuery) {
        var placed = Self.placing(successors, in: ranked)
        if !query.isForReranking {
            placed = Self.placingLaterFacts(in: placed)
            if query.omitsSuperseded == true { placed.removeAll { $0.supersededBy != nil } }
        }
        self.init(taking: placed, for: query)
        if !hits.isEmpty, hits.allSatisfy({ $0.precedesHit == true }) {
            self = RecallResult(taking: placed.keepingBest(within: 0), for: query)
        }
    }

    private init(taking placed: [RecallHit], for query: RecallQuery) {
        self.init(hits: [], tokensUsed: 0)
        for var hit in placed.prefix(Int(StoreReader.limit(query.limit))) {
            var cost = hit.tokens
            if let budget = query.budgetTokens, query.ranking != .compat {
                if query.isForTable {
                    cost = min(cost, hit.tableTokens(withSnippet: query.wantsPassages))
                } else if query.wantsPassages, tokensUsed + cost > budget, let passage = hit.passage {
                    hit.memory.content = passage
                    hit.isContentTruncated = true
                    cost = hit.tokens
                }
            }
            if let budget = query.budgetTokens, tokensUsed + cost > budget {
                guard cost > budget, query.ranking != .compat else { break }
                oversizedCount += 1
                continue
            }
            tokensUsed += cost
            hit.score = (hit.score * 1_000).rounded(.toNearestOrAwayFromZero) / 1_000
            hits.append(hit)
        }
    }

    /// Gives each successor the score of the best hit that it supersedes, unless its own score is better.
    private static func placing(_ successors: [String: RecallHit], in ranked: [RecallHit]) -> [RecallHit] {
        guard !successors.isEmpty else { return ranked }
        var hits: [RecallHit] = []
        var placed = Set<String>()
        for var hit in ranked {
            if var successor = successors[hit.memory.id] {
                successor.score = hit.score
                successor.parts = hit.parts
                successor.supersedes = hit.memory.id
                if placed.insert(successor.memory.id).inserted { hits.append(successor) }
                hit.score *= supersededFactor
                hit.parts.superseded = supersededFactor
            }
            if placed.insert(hit.memory.id).inserted { hits.append(hit) }
        }
        return hits.indices.sorted { (hits[$0].score, $1) > (hits[$1].score, $0) }.map { hits[$0] }
    }
}
