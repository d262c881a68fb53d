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
        if size <= wholeBytesMax {
            let hits = try await recall([(prompt.context, limit)], as: prompt, call)
            guard hits.isEmpty else { return hits }
        }
        let project = prompt.namespace ?? "global"
        async let sample = PromptSentences.words(
            of: call.operations.sample(ofProject: project, limit: sampleSize, call.caller))
        let sentences = PromptSentences(prompt.context)
        guard sentences.count > (size > wholeBytesMax ? 0 : 1) else { return [] }
        let isOrdinary = size > wholeBytesMax && size <= ordinaryBytesMax
        let chosen = sentences.chosen(by: try await sample, count: isOrdinary ? 3 : 1)
        var searches = chosen.map { (text: $0, limit: limit / chosen.count + 1) }
        if isOrdinary, chosen.count < 3 { searches.append((prompt.context, limit)) }
        return Array(try await recall(searches, as: prompt, call).prefix(limit))
    }

    /// Runs the searches concurrently, and returns their hits in the order of the searches, each memory once.
    private static func recall(
        _ searches: [(text: String, limit: Int)], as prompt: RecallQuery, _ call: ToolCall
    ) async throws -> [RecallHit] {
        guard let (text, limit) = searches.first else { return [] }
        async let others = recall(Array(searches.dropFirst()), as: prompt, call)
        var query = prompt
        query.context = text
        query.minScore = relevanceMin
        query.isPrompt = true
        query.limit = 2 * limit
        let found = try await call.operations.recall(query, touches: false, reranks: false, call.caller).value
        let hits = Array(found.hits.filter(\.isCurrentFact).keepingBest(within: limit).prefix(limit))
        return try await hits + others.filter { other in !hits.contains { $0.memory.id == other.memory.id } }
    }
}
