// What a writer is told about the memories that resemble its text. It can judge whether they are still true.

import JSON
import NIOCore
import NIOPosix

extension MemoryOperations {
    /// One model's vectors of a text, one for each passage.
    typealias EmbeddedPassages = (model: String, vectors: [[Float]])

    /// The memories that are nearest to a text. One of them may be that text itself.
    struct Nearest {
        fileprivate static let countMax = relatedMax + 1

        fileprivate let memories: [Memory]

        func others(than id: String) -> [Memory] { Array(memories.filter { $0.id != id }.prefix(relatedMax)) }
    }

    private static let relatedMax = 3
    /// The limits of the first search, and of a second one if too few of its hits qualify.
    private static let relatedLimits = [5, 20]
    private static let relatedRelevanceMin = 0.25
    private static let copyRelevanceMin = 0.75
    /// The longest that a write waits for its vectors, and then for its related memories.
    private static let waitMillisecondsMax = 1_500

    /// Embeds a text that is about to be remembered. The search for related memories finds the result in the cache.
    /// - Returns: Nil if there is no model, or if it fails or is slow. A text with many passages gets no vectors here,
    ///   so that its writer does not wait for them.
    func embedBeforeWriting(_ input: CreateInput, _ caller: Caller) async -> EmbeddedPassages? {
        guard let embedding else { return nil }
        let passages = Passages(title: input.title, content: input.content)
        let isForBacklog = passages.count > Passages.earlierVectorsMax
        let texts = isForBacklog ? [input.content] : passages.textsWithoutFirstTitle
        let start = ContinuousClock.now
        let found = await withTimeLimit(of: caller) { deadline in
            await embedding.embedOnDemand(texts, until: deadline)
        }
        let vectors = texts.compactMap { found?[$0] }
        if vectors.count == texts.count { return (embedding.model.tag, isForBacklog ? [] : vectors) }
        embedding.external?.noteFailure(toEmbed: input.content, after: .now - start)
        return nil
    }

    /// Finds the current memories of a project that are nearest to a text which is being stored. The caller must have
    /// passed a read barrier.
    /// - Parameter isEmbedded: If false, only words are compared, so that the writer does not wait for the model again.
    func related(to input: CreateInput, isEmbedded: Bool, _ caller: Caller) async -> Nearest {
        var query = Self.query(for: input.content, in: input.namespace, atLeast: Self.relatedRelevanceMin, caller)
        if !isEmbedded { query.ranking = .keyword }
        let details = FactDetails(metadata: input.metadata.objectValue ?? JSONObject(), tags: [])
        return await nearest(query, details, replacement: input.content, caller)
    }

    /// Returns the current memories that say nearly the same as one that was just corrected.
    func copies(of old: Memory, correctedBy new: Memory, _ caller: Caller) async -> [Memory] {
        let query = Self.query(for: old.content, in: old.namespace, atLeast: Self.copyRelevanceMin, caller)
        return await nearest(query, FactDetails(old), replacement: new.content, caller).others(than: new.id)
    }

    /// Runs a recall that only adds to another answer, and so never fails or forwards the request.
    /// - Returns: The current hits, or none if the caller may not read, or the model or a shard is slow.
    public func supplementaryHits(_ query: RecallQuery, _ caller: Caller) async -> [RecallHit] {
        await withTimeLimit(of: caller) { _ in try await self.availableHits(query, caller) }?.filter(\.isCurrentFact)
            ?? []
    }

    /// Recalls from the shards that answer.
    private func availableHits(_ query: RecallQuery, _ caller: Caller) async throws(OperationError) -> [RecallHit] {
        var reader = caller.afterBarrier
        reader.routing.acceptsPartial = true
        reader.routing.missingShards = MissingShards()
        return try await recall(query, touches: false, reranks: false, reader).value.hits
    }

    /// Runs optional work for at most half of the time that the caller has left.
    /// - Returns: Nil if the work fails or takes longer.
    private func withTimeLimit<Value: Sendable>(
        of caller: Caller, _ work: @escaping @Sendable (_ deadline: ContinuousClock.Instant) async throws -> Value
    ) async -> Value? {
        let limit = Duration.milliseconds(caller.milliseconds(atMost: 2 * Self.waitMillisecondsMax)) / 2
        let deadline = ContinuousClock.now + limit
        // A task group would wait for the model, which cannot be cancelled.
        let (results, result) = AsyncStream<Value>.makeStream()
        // The work and its timer stay on the request's event loop, because each other thread would have to be woken.
        #if compiler(>=6.3)
        let executor = withUnsafeCurrentTask { $0?.unownedTaskExecutor?.asTaskExecutor() }
        #else
        // Swift 6.2 cannot name a task's executor, so only the timer stays.
        let executor: (any TaskExecutor)? = nil
        #endif
        let loop = MultiThreadedEventLoopGroup.currentEventLoop ?? MultiThreadedEventLoopGroup.singleton.next()
        let worker = Task(executorPreference: executor) {
            defer { result.finish() }
            result.yield(try await work(deadline))
        }
        let timer = loop.scheduleTask(in: TimeAmount(limit)) { result.finish() }
        defer {
            worker.cancel()
            timer.cancel()
        }
        return await results.first { _ in true }
    }

    private static func query(
        for text: String, in namespace: String, atLeast relevance: Double, _ caller: Caller
    ) -> RecallQuery {
        var query = RecallQuery(context: text, namespace: namespace, asAgent: caller.asAgent)
        query.reach = .project
        query.minScore = relevance
        query.isMemoryText = true
        return query
    }

    /// Returns memories that a new one could correct. Those whose metadata contradicts may be about another user.
    private func nearest(
        _ query: RecallQuery, _ details: FactDetails, replacement: String, _ caller: Caller
    ) async -> Nearest {
        let found = await withTimeLimit(of: caller) { _ in
            var query = query
            var others: [Memory] = []
            for limit in Self.relatedLimits {
                query.limit = limit
                let hits = try await self.availableHits(query, caller)
                others = hits.filter(\.isCurrentFact).map(\.memory)
                others.removeAll { other in
                    details.contradicts(FactDetails(other)) || other.isImportedTextLost(byCorrection: replacement)
                }
                if others.count >= Nearest.countMax || hits.count < limit { break }
            }
            return others
        }
        return Nearest(memories: found ?? [])
    }
}

extension Memory {
    /// Whether this is a part of a note or conversation, of which a correction would leave little.
    public func isImportedTextLost(byCorrection text: String) -> Bool {
        isMined && TextWarnings.dropsMost(of: content, for: text)
    }
}

extension RecallHit {
    /// Whether the hit is one to show to an agent.
    public var isCurrentFact: Bool { supersededBy == nil && !memory.isPlaceholder }
}
