// Whoever asks right after a write finds the memory by meaning too. No write waits for its vector, so the question
// computes those that the leader's backlog has not brought yet.

/// An answer that may first want vectors.
protocol AnswerByMeaning: Sendable {
    var wantedTexts: [String] { get }
}
extension RecallResult: AnswerByMeaning {}
extension NearestResult: AnswerByMeaning {}

extension MemoryOperations {
    /// A question waits no longer than this for the vectors of what was just written.
    private static let lateLimit = Duration.seconds(2)
    /// While others write without end, each time of asking may want some more.
    private static let lateRoundsMax = 4

    /// Runs `body` with the model that answers. If the cluster has switched meanwhile, that model's vectors may have
    /// been on their way out, so it runs once more with the new one.
    func withModel<Answer>(
        _ body: (EmbeddingService?) async throws(OperationError) -> Answer
    ) async throws(OperationError) -> Answer {
        let first = embedding
        do {
            let answer = try await body(first)
            if embedding === first { return answer }
        } catch {
            guard case .noEmbedder = error.reason, embedding !== first else { throw error }
        }
        return try await body(embedding)
    }

    /// Asks by meaning, and again with the vectors that the store lacks.
    /// - Parameter embedding: has made the vector of the question.
    func queryByMeaning<Answer: AnswerByMeaning>(
        _ name: String, by embedding: EmbeddingService?, _ caller: Caller,
        _ body: @escaping @Sendable (StoreReader, LateVectors, Moment) throws(StoreError) -> Answer
    ) async throws(OperationError) -> Stamped<Answer> {
        let (stamp, now) = (try await barrier(caller.consistency, caller), now())
        func ask(_ late: LateVectors) async throws(OperationError) -> Stamped<Answer> {
            try await read(name, caller, after: stamp) { (reader) throws(StoreError) in try body(reader, late, now) }
        }
        var late = LateVectors()
        guard let embedding else { return try await ask(late) }
        let deadline = ContinuousClock.now + Self.lateLimit
        late.model = embedding.model.tag
        late.areFinal = false
        for _ in 0..<Self.lateRoundsMax {
            let answer = try await ask(late)
            let wanted = answer.value.wantedTexts
            guard !wanted.isEmpty else { return answer }
            late.vectors.merge(await embedding.late(wanted, until: deadline)) { $1 }
            // Counting would not do, because two memories may hold the same text.
            if wanted.contains(where: { late.vectors[$0] == nil }) { break }
        }
        late.areFinal = true
        return try await ask(late)
    }
}
