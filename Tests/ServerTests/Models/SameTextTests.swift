import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// An embedder that returns the same vector for every text.
private struct ConstantEmbedder: TextEmbedding {
    let model = VectorModel(tag: "level", dimension: 16)
    func embed(_ text: String) -> [Float] { [1] + repeatElement(0, count: 15) }
}

/// A text is a duplicate of itself, even if its stored vector was computed with different kernels.
@Suite struct SameTextTests {
    @Test func `identical text has a cosine of 1 even if its stored vector differs slightly`() async throws {
        let (model, embedding) = (ConstantEmbedder().model, EmbeddingService(ConstantEmbedder()))
        let service = try LocalService(vectorModel: model)
        let store = StoreCommand(
            id: "a", tier: .long, namespace: "n", title: "x", content: "sea", tags: [], priority: 5, confidence: 1,
            source: "api", at: "2026-01-01T00:00:00+00:00", expiresAt: nil, metadata: "{}")
        var envelope = CommandEnvelope(timeNanoseconds: 1, command: .store(store))
        let stored: [Float] = [0.96, 0.28] + repeatElement(0, count: 14)
        let entry = TextVectors.Entry(text: TextDigest("x sea"), vector: VectorBytes.bytes(stored))
        envelope.vectors = TextVectors(model: model.tag, entries: [entry])
        _ = try await service.submit(envelope, timeoutMilliseconds: 10_000)
        let operations = MemoryOperations(service: service, embedding: embedding)
        func check(_ title: String) async throws -> DuplicateCheck {
            try await operations.checkDuplicate(
                title: title, content: "sea", namespace: nil, threshold: 1, Caller(permissions: .all)
            ).value
        }
        let (same, other) = (try await check("x"), try await check("y"))
        #expect(same.isDuplicate && same.nearest?.cosine == 1)
        #expect(!other.isDuplicate && abs((other.nearest?.cosine ?? 0) - 0.96) < 0.01)
        try await embedding.stop()
    }
}
