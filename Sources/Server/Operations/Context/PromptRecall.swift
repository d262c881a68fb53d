/// Recalls the memories for a user's prompt, which unlike a question may need none, and may have several subjects.
public struct PromptRecall: Sendable {
    /// Only this much of a prompt is searched.
    public static let promptBytesMax = 8_000
    private static let relevanceMin = 0.36
    /// A prompt of up to this size is first searched as one text.
    private static let wholeBytesMax = 450
    /// A longer one of up to this size gets a third search: for another sentence, or else for its whole text.
    private static let ordinaryBytesMax = 1_200
    /// The memories by whose words sentences are chosen. Looking up all words in the index would take too long.
    private static let sampleSize = 200

    private let operations: MemoryOperations
    private let caller: Caller

    public init(on operations: MemoryOperations, as caller: Caller) {
        self.operations = operations
        self.caller = caller
    }

    /// Returns up to `limit` current memories. A chat message comes with its question or its reply, which do not count.
    /// The reranker is not used, because it alone takes longer than a prompt may wait.
    /// - Parameter prompt: Without a `minScore`, only what clearly concerns it is returned.
    public func hits(for prompt: RecallQuery, limit: Int) async throws -> [RecallHit] {
        var groups: [[RecallHit]] = []
        for exchange in try await matches(for: prompt, limit: limit).map(\.exchange) {
            let known = Set(groups.joined().map(\.memory.id))
            let new = exchange.filter { !known.contains($0.memory.id) }
            let ids = Set(exchange.map(\.memory.id))
            // Apart from its chat, a message would read as the reply to another.
            if let shared = groups.firstIndex(where: { $0.contains { ids.contains($0.memory.id) } }) {
                groups[shared] = (groups[shared] + new).sorted {
                    ($0.memory.createdAt, $0.memory.version) < ($1.memory.createdAt, $1.memory.version)
                }
            } else {
                groups.append(new)
            }
        }
        return Array(groups.joined())
    }

    private func matches(for prompt: RecallQuery, limit: Int) async throws -> [RecallHit] {
        let text = prompt.context.cut(toBytes: Self.promptBytesMax)
        let size = text.utf8.count
        if size <= Self.wholeBytesMax {
            let hits = try await recall([(text, limit)], as: prompt)
            guard hits.isEmpty else { return hits }
        }
        let project = prompt.namespace ?? "global"
        async let sample = PromptSentences.words(
            of: operations.sample(ofProject: project, limit: Self.sampleSize, caller))
        let sentences = PromptSentences(text)
        guard sentences.count > (size > Self.wholeBytesMax ? 0 : 1) else { return [] }
        let isOrdinary = size > Self.wholeBytesMax && size <= Self.ordinaryBytesMax
        let chosen = sentences.chosen(by: try await sample, count: isOrdinary ? 3 : 1)
        var searches = chosen.map { (text: $0, limit: limit / chosen.count + 1) }
        if isOrdinary, chosen.count < 3 { searches.append((text, limit)) }
        return Array(try await recall(searches, as: prompt).prefix(limit))
    }

    /// Runs the searches concurrently, and returns their hits in the order of the searches, each memory once.
    private func recall(_ searches: [(text: String, limit: Int)], as prompt: RecallQuery) async throws -> [RecallHit] {
        guard let (text, limit) = searches.first else { return [] }
        async let others = recall(Array(searches.dropFirst()), as: prompt)
        var query = prompt
        query.context = text
        query.minScore = prompt.minScore ?? Self.relevanceMin
        query.isPrompt = true
        query.wantsPassages = true
        query.wantsLaterFacts = true
        query.wantsExchanges = true
        query.limit = 2 * limit
        let found = try await operations.recall(query, touches: false, reranks: false, caller).value
        let hits = Array(found.hits.filter(\.isCurrentFact).keepingBest(within: limit).prefix(limit))
        return try await hits + others.filter { other in !hits.contains { $0.memory.id == other.memory.id } }
    }
}
