import Operations

/// Recalls the memories for a user's prompt, which unlike a question may need none, and may have several subjects.
enum PromptRecall {
    private static let relevanceMin = 0.36
    /// A prompt of up to this size is first searched as one text.
    private static let wholeBytesMax = 450
    /// A longer one of up to this size gets a third search: for another sentence, or else for its whole text.
    private static let ordinaryBytesMax = 1_200
    private static let promptBytesMax = 8_000
    /// The memories by whose words sentences are chosen. Looking up all words in the index would take too long.
    private static let sampleSize = 200

    /// Returns current memories. The reranker is not used, because it alone takes longer than a prompt may wait.
    static func hits(for prompt: RecallQuery, limit: Int, _ call: ToolCall) async throws -> [RecallHit] {
        let size = prompt.context.utf8.count
        guard size <= promptBytesMax else { throw CallFailure("a hook's query is limited to \(promptBytesMax) bytes") }
        var (hits, seen) = ([RecallHit](), Set<String>())
        func recall(_ text: String, limit: Int) async throws {
            var query = prompt
            (query.context, query.minScore, query.isPrompt) = (text, relevanceMin, true)
            let found = try await call.operations.recall(query, touches: true, reranks: false, call.caller).value
            hits += found.hits.filter { $0.supersededBy == nil }.prefix(limit).filter {
                seen.insert($0.memory.id).inserted
            }
        }
        if size <= wholeBytesMax { try await recall(prompt.context, limit: limit) }
        guard hits.isEmpty else { return hits }
        let sentences = PromptSentences(prompt.context)
        guard sentences.count > (size > wholeBytesMax ? 0 : 1) else { return [] }
        let sample = try await call.operations.current(
            inProject: prompt.namespace ?? "global", offset: 0, limit: sampleSize, filter: prompt.filter, call.caller)
        let isOrdinary = size > wholeBytesMax && size <= ordinaryBytesMax
        let chosen = sentences.chosen(by: sample.value, count: isOrdinary ? 3 : 1)
        for sentence in chosen { try await recall(sentence, limit: limit / chosen.count + 1) }
        if isOrdinary, chosen.count < 3 { try await recall(prompt.context, limit: limit) }
        return Array(hits.prefix(limit))
    }
}
