// The facts that may have replaced a hit, but have no `supersedes` link to it.
//
// Nothing is stored, so the guess covers old data, uses only rows that the caller may see, and needs no other shard.

extension StoreReader {
    private static let laterFactsPerHitMax = 3

    /// Gives hits their later facts. Those of a superseded hit go to its successor.
    func addLaterFacts(
        to hits: inout [RecallHit], _ successors: inout [String: RecallHit], _ query: RecallQuery, _ view: RecallView,
        judge: (any FactJudging)?, now: String
    ) throws(StoreError) {
        let judgedCount = judge == nil || query.vector == nil ? 0 : query.judgedHitCount
        let examined = hits.prefix(query.wantsLaterFacts == true ? hits.count : judgedCount)
            .map { successors[$0.memory.id] ?? $0 }
        guard examined.contains(where: { Fact.isFact($0.memory) }) else { return }
        let finder = try FactFinder(among: hits + successors.values, of: query, self, view, now: now)
        var similar = SimilarFacts(finder)
        for (position, hit) in examined.enumerated() {
            let matchedID = hits[position].memory.id
            guard hit.supersededBy == nil || successors[matchedID] != nil, let fact = try finder.fact(of: hit) else {
                continue
            }
            var leading: [Fact] = []
            var following: [Fact] = []
            if let judge, position < judgedCount,
                let found = try ReplacingFacts(finder: finder, judge: judge).find(for: fact, hit.memory)
            {
                leading = found.replacing
                following = found.possible.map { [$0] } ?? []
                if query.wantsLaterFacts == nil, leading.isEmpty {
                    following += try similar.following(fact).prefix(1)
                }
            }
            if query.wantsLaterFacts == true {
                leading += try similar.restatements(correctedBy: fact, hit.memory)
                following += try similar.following(fact)
            }
            let later = try laterFacts(leading: leading, following: following)
            if successors[matchedID] == nil {
                hits[position].laterFacts = later
            } else {
                successors[matchedID]?.laterFacts = later
            }
        }
    }

    /// Returns each fact once: the leading ones, newest first, and then the others in their order.
    private func laterFacts(leading: [Fact], following: [Fact]) throws(StoreError) -> [RecallHit.LaterFact] {
        var seen = Set<Int64>()
        let all = leading.sorted { $0.isLater(than: $1) } + following
        return try all.filter { seen.insert($0.row).inserted }.prefix(Self.laterFactsPerHitMax)
            .map { (fact) throws(StoreError) in
                RecallHit.LaterFact(memory: try memory(row: fact.row), leads: leading.contains { $0.row == fact.row })
            }
    }
}

extension RecallQuery {
    private static let judgedHitsMax = 3

    /// The number of best hits whose later facts the judge reads. A prompt may have several subjects.
    public var judgedHitCount: Int {
        guard wantsLaterFacts != false, isMemoryText != true else { return 0 }
        if wantsLaterFacts == nil, ranking != .default { return 0 }
        return isPrompt == true || mayBeReordered == true ? Self.judgedHitsMax : 1
    }
}

extension RecallResult {
    /// Puts the later facts of each hit next to it, with its score, unless they rank higher by themselves.
    static func placingLaterFacts(in ranked: [RecallHit]) -> [RecallHit] {
        guard ranked.contains(where: { $0.laterFacts != nil }) else { return ranked }
        let own = Dictionary(ranked.map { ($0.memory.id, $0) }) { first, _ in first }
        var placed = Set<String>()
        return ranked.flatMap { hit -> [RecallHit] in
            let later = hit.laterFacts ?? []
            let newest = later.first(where: \.leads)?.memory.id
            var group = later.map { fact in
                var added = own[fact.memory.id] ?? RecallHit(memory: fact.memory, score: 0)
                let relevance = [added.parts.relevance, hit.parts.relevance].compactMap { $0 }.max()
                added.score = hit.score
                added.parts = hit.parts
                added.parts.relevance = relevance
                added.followedBy = added.laterFacts?.first(where: \.leads)?.memory.id
                if fact.leads, fact.memory.id != newest { added.followedBy = newest }
                added.precedesHit = fact.leads && !hit.parts.isFromPeriod ? true : nil
                return added
            }
            var hit = hit
            hit.followedBy = newest
            // A question about a period asks for what was true then.
            group.insert(hit, at: hit.parts.isFromPeriod ? 0 : later.count(where: \.leads))
            return group.filter { placed.insert($0.memory.id).inserted }
        }
    }
}

extension [RecallHit] {
    /// Returns the hits in the order for an answer that has room for `count`. If later facts would take that room from the
    /// best hit, it goes before them.
    public func keepingBest(within count: Int) -> [RecallHit] {
        guard let best = firstIndex(where: { $0.precedesHit == nil }), best >= count else { return self }
        var hits = self
        hits.insert(hits.remove(at: best), at: 0)
        return hits
    }
}
