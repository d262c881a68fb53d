// Read-your-writes for semantic queries. Writes do not wait for their vectors, so a query computes any vectors that the
// leader's background job has not stored yet.

/// A query result that may list texts whose vectors are missing.
protocol SemanticQueryResult: Sendable {
    var wantedTexts: [String] { get }
}
extension RecallResult: SemanticQueryResult {}
extension NearestResult: SemanticQueryResult {}

extension MemoryOperations {
    /// The maximum time that a query spends computing the vectors of recent writes.
    private static let onDemandTimeLimit = Duration.seconds(2)
    /// The maximum number of embedding rounds. Under continuous writes, every round may find more missing vectors.
    private static let onDemandRoundsMax = 4

    /// Runs `body` with the active embedding model. If the cluster switched models in the meantime, the old vectors may
    /// have been partly deleted, so `body` runs again with the new model.
    func withModel<Value>(
        _ body: (EmbeddingService?) async throws(OperationError) -> Value
    ) async throws(OperationError) -> Value {
        if embedding == nil { await options.waitForNewModel() }
        let first = embedding
        do {
            let result = try await body(first)
            if embedding === first { return result }
        } catch {
            guard case .noEmbedder = error.reason, embedding !== first else { throw error }
        }
        return try await body(embedding)
    }

    /// Runs a semantic query. If the store lacks vectors, computes them and runs the query again.
    /// - Parameter embedding: The service that produced the query vector.
    func semanticQuery<Value: SemanticQueryResult>(
        _ name: String, by embedding: EmbeddingService?, _ caller: Caller, reach: RecallReach? = nil,
        _ body: @escaping @Sendable (StoreReader, LateVectors, Moment) throws(StoreError) -> Value
    ) async throws(OperationError) -> Stamped<Value> {
        let stamp = try await barrier(caller.consistency, caller)
        let now = now()
        func runQuery(_ late: LateVectors) async throws(OperationError) -> Stamped<Value> {
            try await read(name, caller, after: stamp, reach: reach) { (reader) throws(StoreError) in
                try body(reader, late, now)
            }
        }
        var late = LateVectors()
        guard let embedding else { return try await runQuery(late) }
        let deadline = ContinuousClock.now + Self.onDemandTimeLimit
        late.model = embedding.model.tag
        late.areFinal = false
        for _ in 0..<Self.onDemandRoundsMax {
            let result = try await runQuery(late)
            let wanted = result.value.wantedTexts
            guard !wanted.isEmpty else { return result }
            late.vectors.merge(await embedding.embedOnDemand(wanted, until: deadline)) { $1 }
            // Stop if the deadline left a text unembedded. Comparing counts would not work, because memories can share
            // a text.
            if wanted.contains(where: { late.vectors[$0] == nil }) { break }
        }
        late.areFinal = true
        return try await runQuery(late)
    }
}
