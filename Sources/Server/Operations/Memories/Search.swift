// List, search and recall. The store does the ranking; these operations apply limits and embed the query.

/// The stored memory that is most similar to a text, and the threshold at which it counts as a duplicate.
public struct DuplicateCheck: Sendable {
    public var nearest: NearestResult.Found?
    /// The minimum cosine similarity of a duplicate. Single precision, to match the responses of v0.6.3.
    public var threshold: Float
    public var isDuplicate: Bool { nearest.map { Float($0.cosine) >= threshold } ?? false }
}

extension MemoryOperations {
    /// The UTC offsets that a recall accepts. All time zones are within 14 hours of UTC.
    public static let utcOffsetsMinutes = -840...840
    private static let recallLimitMax = 50
    static let subtreeWithoutNamespace = "subtree requires a namespace"
    private static let duplicateThresholdDefault = 0.85
    private static let duplicateThresholdMin = 0.5

    /// Returns one page of the memories that match the filters. The page size is capped at `PageLimits.rowsMax`.
    /// - Parameter counts: Whether to set the page's `total`.
    public func list(
        _ requested: ListQuery, counts: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<Page<Memory>> {
        try check(requested.author.flatMap(Validation.agentID), of: "author")
        try check(requested.agentID.flatMap(Validation.agentID), of: "agent_id filter")
        if requested.reachesSubtree, requested.namespace == nil { throw .invalid(Self.subtreeWithoutNamespace) }
        var query = requested
        query.limit = min(query.limit, PageLimits.rowsMax)
        return try await read(within: ShardReach(query.namespace, orBelow: query.reachesSubtree), caller) {
            [query] (caller) throws(OperationError) in
            try await pagedQuery("list", caller, limit: query.limit) { (reader, now) throws(StoreError) in
                var page = try reader.page(reader.select(query, now: now.text), limit: query.limit)
                if counts { page?.total = try ListTotal(of: query, reader, now: now.text) }
                if page?.count == 0 { page?.hint = try reader.hint(forEmpty: query, now: now.text) }
                return page
            }
        } acrossShards: { () throws(OperationError) in
            try await gatherList(query, counts: counts, caller)
        }
    }

    /// Returns one page of the memories that contain all words of the query.
    public func search(_ requested: SearchQuery, _ caller: Caller) async throws(OperationError) -> Stamped<Page<Memory>>
    {
        if Validation.isBlank(requested.text) { throw .invalid("query is required") }
        try check(requested.agentID.flatMap(Validation.agentID), of: "agent_id filter")
        try check(requested.asAgent.flatMap(Validation.namespace), of: "as_agent")
        if requested.reachesSubtree, requested.namespace == nil { throw .invalid(Self.subtreeWithoutNamespace) }
        var query = requested
        query.limit = min(query.limit, PageLimits.rowsMax)
        return try await read(within: ShardReach(query.namespace, orBelow: query.reachesSubtree), caller) {
            [query] (caller) throws(OperationError) in
            try await pagedQuery("search", caller, limit: query.limit) { (reader, now) throws(StoreError) in
                var page = try reader.page(reader.select(query, now: now.text), limit: query.limit)
                if page?.count == 0, query.limit > 0, !query.reachesSubtree {
                    let count = try reader.count(below: query.namespace, asAgent: query.asAgent, now: now.text)
                    page?.hint = Self.hint(countBelow: count)
                }
                return page
            }
        } acrossShards: { () throws(OperationError) in
            try await gatherSearch(query, caller)
        }
    }

    /// Tells a caller with an empty result that there are memories below its namespace. Nil if there are none.
    static func hint(countBelow count: Int) -> String? {
        guard count > 0 else { return nil }
        return "\(count) \(count == 1 ? "memory is" : "memories are") below this namespace; "
            + "use the option subtree to look there too"
    }

    /// Returns the memories most relevant to a query.
    /// - Parameters:
    ///   - touches: Whether to count the recall as an access of each hit. That update is proposed asynchronously and
    ///     never delays the response.
    ///   - recentContext: Recent conversation text. Its vector is blended into the query vector.
    ///   - reranks: Whether to rerank the best candidates, if a reranker is loaded. Nil uses the node's setting.
    ///   - prefersReranking: Whether to rerank if neither the request nor the node has a setting.
    public func recall(
        _ requested: RecallQuery, touches: Bool, recentContext: String? = nil, reranks: Bool? = nil,
        prefersReranking: Bool = false, _ caller: Caller
    ) async throws(OperationError) -> Stamped<RecallResponse> {
        try caller.authorize(.read)
        if Validation.isBlank(requested.context) { throw .invalid("context is required") }
        try check(requested.asAgent.flatMap(Validation.namespace), of: "as_agent")
        if requested.budgetTokens == 0 { throw .invalid("budget_tokens must be >= 1") }
        if requested.tags.count > Validation.tagsMax { throw .invalid("tags are limited to \(Validation.tagsMax)") }
        if requested.reach == .subtree, requested.namespace == nil { throw .invalid(Self.subtreeWithoutNamespace) }
        if let minScore = requested.minScore {
            guard (0...1).contains(minScore) else {
                throw .invalid("min_score must be 0 to 1; \(RecallQuery.usualMinScore) suits the default model")
            }
            if requested.ranking == .compat { throw .invalid("min_score cannot be combined with ranking=compat") }
        }
        if requested.wantsLaterFacts == true, requested.ranking == .compat {
            throw .invalid("later_facts cannot be combined with ranking=compat")
        }
        guard Self.utcOffsetsMinutes.contains(requested.utcOffsetMinutes) else {
            let first = Self.utcOffsetsMinutes.lowerBound
            let last = Self.utcOffsetsMinutes.upperBound
            throw .invalid("utc_offset_minutes must be \(first) to \(last), such as -480 for 8 hours behind UTC")
        }
        let caller = try reading(after: requested.writtenShards, caller)
        var query = requested
        query.limit = min(query.limit, Self.recallLimitMax)
        let reranker = reranking
        reranker?.beginRecall()
        defer { reranker?.endRecall() }
        let plan = try rerankingPlan(for: query, requested: reranks, isPreferred: prefersReranking)
        let wide = plan?.candidateQuery(for: query) ?? query
        let (found, skipped) = try await withModel { (embedding) throws(OperationError) in
            try await candidates(wide, recentContext: recentContext, by: embedding, caller)
        }
        var result = RecallResponse(found.value)
        if let plan { result = try await rerank(found.value, for: query, by: plan, caller) }
        if skipped > 0 { result.skippedShardCount = skipped }
        if touches { countAccess(of: result.hits, by: requested, caller) }
        return found.with(result)
    }

    /// Counts an access of the hits of a recall that were shown.
    public func countAccess(of hits: [RecallHit], by requested: RecallQuery, _ caller: Caller) {
        // Recalling a message marks it as read, so only its recipient's recall may count as an access.
        let inbox = caller.viewing(from: requested.asAgent).ownInbox(naming: requested.namespace)
        // A superseded memory is not accessed, or it could be promoted and outlive its correction.
        let used = hits.filter { $0.supersededBy == nil }.map(\.memory)
            .filter { !MessageRow.isInbox($0.namespace) || $0.namespace == inbox }
        if !used.isEmpty { touch(used, caller) }
    }

    /// Returns a caller whose reads see every write that these shards have acknowledged.
    private func reading(after shards: [String], _ caller: Caller) throws(OperationError) -> Caller {
        guard !shards.isEmpty else { return caller }
        if let unknown = Set(shards).subtracting(service.fleet()?.shards.map(\.name) ?? []).min() {
            throw .invalid("after names '\(Validation.shortened(unknown))', which is not a shard of this fleet")
        }
        var caller = caller
        if caller.consistency.isStale { caller.consistency = .linearizable }
        return caller
    }

    /// - Returns: Also the number of shards that the shared index ruled out.
    private func candidates(
        _ requested: RecallQuery, recentContext: String?, by embedding: EmbeddingService?, _ caller: Caller
    ) async throws(OperationError) -> (found: Stamped<RecallResult>, skipped: Int) {
        try await read(within: ShardReach(requested), caller) { (caller) throws(OperationError) in
            let query = try await embedded(requested, recentContext: recentContext, by: embedding)
            let reach = RecallReach(query, readable: caller.readableNamespaces)
            let judge = await options.judge(for: query)
            let found = try await semanticQuery("recall", by: embedding, caller, reach: reach) {
                (reader, late, now) throws(StoreError) in
                var query = query
                query.late = late
                return try reader.recall(query, judge: judge, now: now.text)
            }
            return (found, 0)
        } acrossShards: { () throws(OperationError) in
            let query = try await embedded(requested, recentContext: recentContext, by: embedding)
            return try await gatherRecall(query, by: embedding, caller)
        }
    }

    private func embedded(
        _ requested: RecallQuery, recentContext: String?, by embedding: EmbeddingService?
    ) async throws(OperationError) -> RecallQuery {
        var query = requested
        query.isMultilingual = embedding?.isMultilingual ?? false
        query.isModelEnglish = hasEnglishModel
        query.isModelCentred = embedding?.external?.model.isCentred == true ? true : nil
        let isQuestion = query.isMemoryText != true
        query.vector = query.ranking == .keyword ? nil : await embedding?.query(query.context, isQuestion: isQuestion)
        if let question = query.vector, let text = recentContext?.nonBlank, let recent = await embedding?.query(text) {
            query.vector = Self.blend(question, recent)
        }
        if query.vector == nil, query.ranking == .vector {
            let reason = embedding?.unavailability ?? "no embedder is loaded"
            throw OperationError(.noEmbedder("ranking=vector needs an embedder: \(reason)"))
        }
        return query
    }

    /// Returns the normalized weighted sum of two unit vectors. The weights differ, so the sum is never zero.
    static func blend(_ question: [Float], _ recent: [Float]) -> [Float] {
        let sum: [Float] = zip(question, recent).map { (own: Float, other: Float) in 0.7 * own + 0.3 * other }
        let squares: Float = sum.reduce(0) { $0 + $1 * $1 }
        return sum.map { $0 / squares.squareRoot() }
    }

    /// Finds the memory that is semantically closest to a text that has not been stored yet.
    public func checkDuplicate(
        title: String, content: String, namespace: String?, threshold: Double?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<DuplicateCheck> {
        try caller.authorize(.read)
        let namespace = namespace?.nonBlank
        try check(Validation.title(title), of: "title")
        try check(Validation.content(content), of: "content")
        try check(namespace.flatMap(Validation.namespace), of: "namespace")
        let text = EmbeddedText.of(title: title, content: content)
        let found = try await withModel { (embedding) throws(OperationError) in
            try await nearest(to: text, in: namespace, by: embedding, caller)
        }
        let threshold = max(threshold ?? Self.duplicateThresholdDefault, Self.duplicateThresholdMin)
        var best = found.value.found
        // Identical texts score exactly 1. The stored vector may come from different CPU kernels, whose results differ
        // in the third digit.
        if best?.memory.title == title, best?.memory.content == content { best?.cosine = 1 }
        return found.with(DuplicateCheck(nearest: best, threshold: Float(threshold)))
    }

    private func nearest(
        to text: String, in namespace: String?, by embedding: EmbeddingService?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<NearestResult> {
        try await read(within: ShardReach(namespace, orBelow: false), caller) {
            (caller) throws(OperationError) in
            let vector = try await self.vector(ofMemory: text, by: embedding)
            return try await semanticQuery("check_duplicate", by: embedding, caller) {
                (reader, late, now) throws(StoreError) in
                try reader.nearest(vector, late: late, namespace: namespace, now: now.text)
            }
        } acrossShards: { () throws(OperationError) in
            let vector = QueryVector(try await self.vector(ofMemory: text, by: embedding), by: embedding)
            return try await gatherNearest(to: vector, in: namespace, caller)
        }
    }

    private func vector(ofMemory text: String, by embedding: EmbeddingService?) async throws(OperationError) -> [Float]
    {
        guard let embedding else {
            throw OperationError(
                .noEmbedder("memory_check_duplicate needs an embedder, and none is loaded"), cause: .embedderNotLoaded)
        }
        guard let vector = await embedding.query(text, isQuestion: false) else {
            let reason = embedding.unavailability
            throw OperationError(.noEmbedder("memory_check_duplicate: embedder failed to encode input: \(reason)"))
        }
        return vector
    }

    /// Returns the store's statistics as of the current time.
    public func stats(_ caller: Caller) async throws(OperationError) -> Stamped<StoreStats> {
        try await read(within: .subtree(nil), caller) { (caller) throws(OperationError) in
            try await query("stats", caller) { (reader, now) throws(StoreError) in try reader.stats(now: now.text) }
        } acrossShards: { () throws(OperationError) in
            try await merge(gather(StatsCall(), within: .subtree(nil), caller), StoreStats.init(adding:))
        }
    }
}

extension StoreReader {
    /// Returns the hint for a list that found nothing, if this is its first page.
    func hint(forEmpty query: ListQuery, now: String) throws(StoreError) -> String? {
        let isFirst = query.offset == 0 && query.after == nil && query.afterTime == nil
        guard query.limit > 0, isFirst, !query.reachesSubtree else { return nil }
        return MemoryOperations.hint(countBelow: try count(below: query.namespace, now: now))
    }
}
