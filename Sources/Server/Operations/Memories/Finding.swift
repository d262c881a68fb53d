// Listing, searching and recalling. The store ranks; here are the limits and the vector of the question.

public struct DuplicateCheck: Sendable {
    public var nearest: NearestResult.Found?
    /// It has single precision, as v0.6.3 answers it.
    public var threshold: Float
    public var isDuplicate: Bool { nearest.map { Float($0.cosine) >= threshold } ?? false }
}

extension MemoryOperations {
    private static let recallLimitMax = 50
    private static let duplicateThresholdDefault = 0.85
    private static let duplicateThresholdMin = 0.5

    public func list(_ asked: ListQuery, _ caller: Caller) async throws(OperationError) -> Stamped<Page<Memory>> {
        try check(asked.agentID.flatMap(Validation.agentID), of: "agent_id filter")
        var query = asked
        query.limit = min(query.limit, PageLimits.rowsMax)
        return try await pagedQuery("list", caller) { [query] (reader, now) throws(StoreError) in
            try reader.page(reader.select(query, now: now.text), limit: query.limit)
        }
    }

    public func search(_ asked: SearchQuery, _ caller: Caller) async throws(OperationError) -> Stamped<Page<Memory>> {
        if Validation.isBlank(asked.text) { throw .invalid("query is required") }
        try check(asked.agentID.flatMap(Validation.agentID), of: "agent_id filter")
        try check(asked.asAgent.flatMap(Validation.namespace), of: "as_agent")
        var query = asked
        query.limit = min(query.limit, PageLimits.rowsMax)
        return try await pagedQuery("search", caller) { [query] (reader, now) throws(StoreError) in
            try reader.page(reader.select(query, now: now.text), limit: query.limit)
        }
    }

    /// - Parameter touches: being recalled counts as a use. That is proposed afterwards, and never delays the answer.
    /// - Parameter recentContext: what was talked about just before. It bends the meaning that is looked for.
    /// - Parameter reranks: whether the reranker, if there is one, reads the best candidates; nil leaves it to the node.
    public func recall(
        _ asked: RecallQuery, touches: Bool, recentContext: String? = nil, reranks: Bool? = nil, _ caller: Caller
    ) async throws(OperationError) -> Stamped<RecallAnswer> {
        try caller.require(.read)
        if Validation.isBlank(asked.context) { throw .invalid("context is required") }
        try check(asked.asAgent.flatMap(Validation.namespace), of: "as_agent")
        if asked.budgetTokens == 0 { throw .invalid("budget_tokens must be >= 1") }
        if asked.tags.count > Validation.tagsMax { throw .invalid("tags are limited to \(Validation.tagsMax)") }
        if asked.reach == .subtree, asked.namespace == nil { throw .invalid("subtree needs a namespace") }
        var query = asked
        query.limit = min(query.limit, Self.recallLimitMax)
        let reranker = try reranker(for: query, asked: reranks)
        var wide = query
        if let reranker {
            wide.limit = max(query.limit, reranker.options.candidatesMax + Self.spareCandidates)
            wide.budgetTokens = nil
            wide.wantsSequence = true
            wide.wantsPassages = true
        }
        let found = try await withModel { (embedding) throws(OperationError) in
            try await candidates(wide, recentContext: recentContext, by: embedding, caller)
        }
        var answer = RecallAnswer(found.value)
        if let reranker { answer = try await rerank(found.value, for: query, by: reranker, caller) }
        // Being recalled marks a message as read, which only its receiver can do.
        let inbox = caller.looking(from: asked.asAgent).ownInbox(naming: asked.namespace)
        let used = answer.hits.map(\.memory).filter { !MessageRow.isInbox($0.namespace) || $0.namespace == inbox }
        if touches, !used.isEmpty { service.enqueueTouch(ids: used.map(\.id), by: recaller(caller)) }
        return found.with(answer)
    }

    private func candidates(
        _ asked: RecallQuery, recentContext: String?, by embedding: EmbeddingService?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<RecallResult> {
        var query = asked
        query.isMultilingual = embedding?.model.tag.contains("multilingual") ?? false
        query.vector = query.ranking == .keyword ? nil : await embedding?.query(query.context)
        if let question = query.vector, let text = recentContext?.nonBlank, let recent = await embedding?.query(text) {
            query.vector = Self.blend(question, recent)
        }
        if query.vector == nil, query.ranking == .vector {
            let reason = embedding == nil ? "no embedder is loaded" : "too many questions wait for the embedder"
            throw OperationError(.noEmbedder("ranking=vector needs an embedder: \(reason)"))
        }
        return try await queryByMeaning("recall", by: embedding, caller) {
            [query] (reader, late, now) throws(StoreError) in
            var query = query
            query.late = late
            return try reader.recall(query, now: now.text)
        }
    }

    /// Both have unit length and their shares differ, so the sum is never zero.
    static func blend(_ question: [Float], _ recent: [Float]) -> [Float] {
        let sum: [Float] = zip(question, recent).map { (own: Float, other: Float) in 0.7 * own + 0.3 * other }
        let squares: Float = sum.reduce(0) { $0 + $1 * $1 }
        return sum.map { $0 / squares.squareRoot() }
    }

    /// Finds the memory whose meaning is nearest to a text that is not stored yet.
    public func checkDuplicate(
        title: String, content: String, namespace: String?, threshold: Double?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<DuplicateCheck> {
        try caller.require(.read)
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
        // The stored vector may come from other kernels, whose vector of the same text differs in the third digit.
        if best?.memory.title == title, best?.memory.content == content { best?.cosine = 1 }
        return found.with(DuplicateCheck(nearest: best, threshold: Float(threshold)))
    }

    private func nearest(
        to text: String, in namespace: String?, by embedding: EmbeddingService?, _ caller: Caller
    ) async throws(OperationError) -> Stamped<NearestResult> {
        guard let embedding else {
            throw OperationError(
                .noEmbedder("memory_check_duplicate needs an embedder, and none is loaded"), cause: .embedderNotLoaded)
        }
        guard let vector = await embedding.query(text, isQuestion: false) else {
            throw OperationError(
                .noEmbedder("memory_check_duplicate: embedder failed to encode input: too much is waiting for it"))
        }
        return try await queryByMeaning("check_duplicate", by: embedding, caller) {
            (reader, late, now) throws(StoreError) in
            try reader.nearest(vector, late: late, namespace: namespace, now: now.text)
        }
    }

    public func stats(_ caller: Caller) async throws(OperationError) -> Stamped<StoreStats> {
        try await query("stats", caller) { (reader, now) throws(StoreError) in try reader.stats(now: now.text) }
    }
}
