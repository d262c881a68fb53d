// What a writer is told about the memories that resemble its text. It can judge whether they are still true.

import JSON

extension MemoryOperations {
    private static let relatedMax = 3
    private static let relatedCandidates = 20
    private static let relatedRelevanceMin = 0.25
    private static let copyRelevanceMin = 0.75
    private static let relatedQueryLength = 600
    /// The longest that a finished write waits for its related memories.
    private static let relatedMillisecondsMax = 1_500

    /// Returns the current memories of a project that are nearest to a text which was just stored as `id`.
    /// - Parameter metadata: That of the text.
    public func related(
        to text: String, storedAs id: String, in namespace: String, metadata: JSONValue = [:], _ caller: Caller
    ) async -> [Memory] {
        let details = FactDetails(metadata: metadata.objectValue ?? JSONObject(), tags: [])
        return await nearest(to: text, details, in: namespace, atLeast: Self.relatedRelevanceMin, except: id, caller)
    }

    /// Returns the current memories that say nearly the same as one that was just corrected by `id`.
    func copies(of old: Memory, correctedBy id: String, _ caller: Caller) async -> [Memory] {
        await nearest(
            to: old.content, FactDetails(old), in: old.namespace, atLeast: Self.copyRelevanceMin, except: id, caller)
    }

    /// Runs a recall that only adds to another answer, and so never fails or forwards the request.
    /// - Returns: The current hits, or none if the caller may not read, or the model or a shard is slow.
    public func supplementaryHits(_ query: RecallQuery, _ caller: Caller) async -> [RecallHit] {
        var reader = caller.afterBarrier
        (reader.routing.acceptsPartial, reader.routing.missingShards) = (true, MissingShards())
        let patience = Duration.milliseconds(caller.milliseconds(atMost: 2 * Self.relatedMillisecondsMax)) / 2
        // A task group would wait for the model, which cannot be cancelled.
        let (results, result) = AsyncStream<[RecallHit]>.makeStream()
        let search = Task { [reader] in
            defer { result.finish() }
            result.yield(try await recall(query, touches: false, reranks: false, reader).value.hits)
        }
        let timer = Task {
            try await Task.sleep(for: patience)
            result.finish()
        }
        defer { for task in [search, timer] { task.cancel() } }
        return await results.first { _ in true }?.filter(\.isCurrentFact) ?? []
    }

    /// Leaves out the memories whose metadata contradicts, because they may be about another user.
    private func nearest(
        to text: String, _ details: FactDetails, in namespace: String, atLeast relevance: Double, except id: String,
        _ caller: Caller
    ) async -> [Memory] {
        var query = RecallQuery(
            context: String(text.prefix(Self.relatedQueryLength)), namespace: namespace, limit: Self.relatedCandidates,
            asAgent: caller.asAgent)
        (query.reach, query.minScore) = (.project, relevance)
        // The other parts of the score favour what was stored just before the text.
        return await supplementaryHits(query, caller)
            .filter { $0.memory.id != id && !details.contradicts(FactDetails($0.memory)) }
            .sorted { $0.parts.words + $0.parts.meaning > $1.parts.words + $1.parts.meaning }
            .prefix(Self.relatedMax).map(\.memory)
    }
}

extension RecallHit {
    /// Whether the hit is one to show to an agent.
    public var isCurrentFact: Bool { supersededBy == nil && !memory.isPlaceholder }
}
