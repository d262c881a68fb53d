// Code shared by search and recall: the SQL conditions, the score weights, and turning candidates into a result.
//
// The formulas are those of ai-memory v0.6.3, with `id` as the final sort key. Nothing here reads a clock; the time is
// passed in as `now`.

/// A row that is being considered for a recall result, with its score so far.
struct RecallCandidate {
    var row: Int64
    var score: Double
    var parts = RecallHit.Parts()
    /// The preceding row in its namespace. Set only for `wantsSequence`.
    var previous: Int64?
}

extension StoreReader {
    /// `ScoreUpperBound` is an upper bound on this and `recency`, and must be updated whenever they change.
    static let weights = """
        memories.priority * 0.5 + min(\(AccessCounts.countSQL), 50) * 0.1 + memories.confidence * 2.0
        """
    static let tierBonus = "CASE memories.tier WHEN 2 THEN 3.0 WHEN 1 THEN 1.0 ELSE 0.0 END"
    /// NULL for a row whose `updated_at` is not a timestamp, or is exactly ten days after `now`.
    static let recency = "1.0 / (1.0 + (? - julianday(memories.updated_at)) * 0.1)"

    /// Returns the live rows that contain all words of the text, best first. Rows whose score is NULL come last.
    public func search(_ query: SearchQuery, now: String) throws(StoreError) -> [Memory] {
        try memories(try rowNumbers(query, now: now))
    }

    func rowNumbers(_ query: SearchQuery, now: String) throws(StoreError) -> [Int64] {
        try matches(query, now: now).map(\.row)
    }

    func matches(_ query: SearchQuery, now: String) throws(StoreError) -> [ScoredMatch] {
        var parts = QueryParts()
        parts.requireLive(now: now)
        parts.requireNamespace(query.namespace.map(storedSpelling), orBelow: query.reachesSubtree)
        parts.requireFields(
            tier: query.tier, minPriority: query.minPriority, since: query.since, until: query.until, tag: query.tag,
            agentID: query.agentID)
        var wanted = RecallQuery(
            context: query.text, namespace: query.namespace.map(storedSpelling), limit: query.limit,
            tags: query.tag.map { [$0] } ?? [], since: query.since, until: query.until,
            asAgent: viewingNamespace ?? query.asAgent.map(storedSpelling))
        wanted.reach = query.reachesSubtree ? .subtree : .exact
        wanted.namespaces = namespaces
        wanted.hidingFleet = hidingFleet
        parts.requireVisible(from: visibilityScope(from: wanted.asAgent))
        parts.requireMetadata(query.filter)
        let match = fullTextQuery(query.text, join: .all)
        return try bestMatches(match, parts, wanted: wanted, by: .search, now: now)
    }

    /// Completes a query with what this reader may see.
    private func restricted(_ requested: RecallQuery) -> RecallQuery {
        var query = requested
        query.namespace = query.namespace.map(storedSpelling)
        query.namespaces = namespaces
        query.hidingFleet = hidingFleet
        query.asAgent = viewingNamespace ?? query.asAgent.map(storedSpelling)
        return query
    }

    /// Restricts a query, and returns the view in which to look for its candidates.
    /// - Returns: also the texts that the caller must embed first.
    func prepare(_ query: inout RecallQuery, now: String) throws(StoreError) -> (RecallView, wantedTexts: [String]) {
        query = restricted(query)
        if query.ranking == .keyword { query.vector = nil }
        let late = query.vector == nil ? LateVectors() : query.late
        let (view, wantedTexts) = try view(late, for: query, hasPassages: query.ranking != .compat, now: now)
        // If another shard has vectors, this one must use the same formula, or its scores would not be comparable.
        if view.vectors == nil, basis?.isHybrid != true { query.vector = nil }
        // The in-memory indexes know no metadata. Only the keyword search of `compat` does without them.
        guard wantedTexts.isEmpty, query.filter != nil, query.ranking != .compat || query.vector != nil else {
            return (view, wantedTexts)
        }
        return (try exactView(view, for: query, now: now), [])
    }

    /// The best live rows that pass every condition, in order, as many as the limit and the token budget allow.
    /// - Parameter judge: Without one, a changed fact keeps its place.
    public func recall(
        _ query: RecallQuery, judge: (any FactJudging)? = nil, now: String
    ) throws(StoreError) -> RecallResult {
        try withImages(for: restricted(query)).result(of: query, judge: judge, now: now)
    }

    private func result(
        of query: RecallQuery, judge: (any FactJudging)?, now: String
    ) throws(StoreError) -> RecallResult {
        var query = query
        let (view, wantedTexts) = try prepare(&query, now: now)
        if !wantedTexts.isEmpty {
            var result = RecallResult(hits: [], tokensUsed: 0)
            result.wantedTexts = wantedTexts
            return result
        }
        var hits =
            if query.ranking == .compat {
                try compatHits(query, view, now: now)
            } else if let minScore = query.minScore {
                try relevantHits(query, atLeast: minScore, view, now: now)
            } else {
                try defaultHits(query, view, now: now)
            }
        hits = StoreReader.boosted(hits, for: query)
        var successors = query.ranking == .compat ? [:] : try markSuperseded(&hits, query, now: now)
        try addLaterFacts(to: &hits, &successors, query, view, judge: judge, now: now)
        if query.wantsExchanges == true { try addExchanges(to: &hits, query, view, now: now) }
        if query.wantsPassages {
            let superseded = successors.keys.sorted()
            hits += superseded.compactMap { successors[$0] }
            try addPassages(to: &hits, query, view)
            for id in superseded.reversed() { successors[id] = hits.popLast() }
        }
        try view.requireReadableVectors()
        var result = RecallResult(selecting: hits, successors: query.isForReranking ? [:] : successors, for: query)
        if query.isForReranking { result.successors = successors }
        result.isHybrid = query.vector != nil
        if hits.isEmpty, query.limit > 0, query.reach == .ancestors {
            result.countBelow = try count(below: query.namespace, asAgent: query.asAgent, now: now)
        }
        return result
    }

    /// Returns all SQL conditions that a row must meet for this recall.
    func conditions(of query: RecallQuery, now: String) -> QueryParts {
        var parts = QueryParts()
        parts.requireLive(now: now)
        if let namespace = query.namespace {
            switch query.reach {
            case .ancestors where NamespacePath.isHierarchical(namespace):
                parts.requireNamespace(among: NamespacePath.ancestors(namespace))
            case .ancestors, .exact, .subtree:
                parts.requireNamespace(namespace, orBelow: query.reach == .subtree)
            case .project:
                parts.requireNamespace(within: NamespaceRange.visible(fromProject: namespace, shared: query.shared))
            }
        }
        parts.requireFields(
            tier: query.tier, minPriority: nil, since: query.since, until: query.until, tag: nil, agentID: nil)
        for tag in query.tags {
            parts.requireTag(tag)
        }
        parts.requireVisible(from: visibilityScope(from: query.asAgent))
        parts.requireMetadata(query.filter)
        return parts
    }

    /// Returns a view in which the filter passes only rows that SQL also passes. It costs one lookup per row that the
    /// in-memory filter passes.
    func exactView(_ view: RecallView, for query: RecallQuery, now: String) throws(StoreError) -> RecallView {
        var parts = conditions(of: query, now: now)
        parts.require("memories.row = ?")
        let statement = try database.statement("SELECT 1 FROM memories \(parts.whereClause)")
        var filter = RowFilter(query, now: now, directory: view.directory)
        if let possible = try rows(possiblyMatching: query.filter, insteadOf: filter.namespaceRows(view.directory)) {
            filter.possibleRows = possible
        }
        var candidates = [Int64]()
        view.eachPassing(filter) { candidates.append($0) }
        try statement.bind(parts.arguments)
        var passing = [Int64]()
        for row in candidates {
            defer { statement.reset() }
            try statement.bind(Int32(parts.arguments.count + 1), row)
            if try statement.step() { passing.append(row) }
        }
        var exact = view
        exact.directory.hideAll(but: passing)
        return exact
    }

    /// Hits, the row of each, and the number of candidates that were rejected.
    typealias VerifiedHits = (hits: [RecallHit], rows: [Int64], refused: Int)

    /// Loads the candidates that exist in this snapshot and meet the SQL conditions. This is needed because the
    /// in-memory indexes are approximate and may be slightly ahead of or behind the snapshot.
    func verified(
        _ candidates: [RecallCandidate], _ query: RecallQuery, now: String
    ) throws(StoreError) -> VerifiedHits {
        let load = try loader(for: query, now: now)
        let limit = Int(StoreReader.limit(query.limit))
        var hits: [RecallHit] = []
        var refused = 0
        var ids: [Int64: String] = [:]
        var passed: [RecallCandidate] = []
        hits.reserveCapacity(min(limit, candidates.count))
        passed.reserveCapacity(min(limit, candidates.count))
        for candidate in candidates where hits.count < limit {
            guard let memory = try load(candidate.row) else {
                refused += 1
                continue
            }
            hits.append(RecallHit(memory: memory, score: candidate.score, parts: candidate.parts))
            if query.wantsSequence { ids[candidate.row] = memory.id }
            passed.append(candidate)
        }
        for offset in hits.indices { hits[offset].follows = passed[offset].previous.flatMap { ids[$0] } }
        if hits.haveDescendingScores { return (hits, passed.map(\.row), refused) }
        let order = hits.indices.sorted { left, right in
            if hits[left].score != hits[right].score { return hits[left].score > hits[right].score }
            return hits[left].memory.id.utf8.lexicographicallyPrecedes(hits[right].memory.id.utf8)
        }
        return (order.map { hits[$0] }, order.map { passed[$0].row }, refused)
    }

    /// Returns a function that loads a row if it meets the conditions of the query.
    private func loader(
        for query: RecallQuery, now: String
    ) throws(StoreError) -> (Int64) throws(StoreError) -> Memory? {
        if images != nil, query.hasOnlyConditionsOfPlace {
            return { imagedMemory(row: $0, matching: query, now: now) }
        }
        var parts = conditions(of: query, now: now)
        parts.require("memories.row = ?")
        let statement = try database.statement("SELECT \(MemoryRow.columns) FROM memories \(parts.whereClause)")
        try statement.bind(parts.arguments)
        let rowParameter = Int32(parts.arguments.count + 1)
        return { (row) throws(StoreError) in
            defer { statement.reset() }
            try statement.bind(rowParameter, row)
            return try statement.step() ? MemoryRow(statement).memory : nil
        }
    }

    /// `score / (1 + 0.3 d)` for a memory d levels above the queried namespace; equal scores keep their order.
    static func boosted(_ matches: [RecallHit], for query: RecallQuery) -> [RecallHit] {
        guard query.reach == .ancestors, let namespace = query.namespace, NamespacePath.isHierarchical(namespace)
        else { return matches }
        var hits = matches
        let depth = NamespacePath.depth(namespace)
        for index in hits.indices {
            let distance = depth - NamespacePath.depth(hits[index].memory.namespace)
            guard distance > 0 else { continue }
            hits[index].parts.nearness = 1.0 / (1.0 + 0.3 * Double(distance))
            hits[index].score *= hits[index].parts.nearness
        }
        if hits.haveDescendingScores { return hits }
        return hits.indices.sorted { (hits[$0].score, $1) > (hits[$1].score, $0) }.map { hits[$0] }
    }

    /// Converts a timestamp with SQLite's `julianday`, so that both times in an age calculation are rounded the same
    /// way.
    func julianDay(_ now: String) throws(StoreError) -> Double {
        let found = try database.row("SELECT julianday(?1)", [.text(now)]) { $0.value(0) }
        guard case .double(let day)? = found else {
            throw StoreError(doing: "rank memories", message: "`now` is not a timestamp: \(now)")
        }
        return day
    }
}

extension [RecallHit] {
    /// Whether each hit scores less than the one before it. Sorting would then only copy them.
    fileprivate var haveDescendingScores: Bool {
        indices.dropFirst().allSatisfy { self[$0].score < self[$0 - 1].score }
    }
}
