import Client
import ClusterTools
import Dispatch
import JSON
import MnemeStore
import Synchronization
import Testing

@testable import Operations
@testable import TestSupport

/// Records the texts that it embeds. While `gate` is entered, it blocks.
private final class RecordingEmbedder: TextEmbedding {
    let model = HashingEmbedder().model
    let texts = Mutex<[String]>([])
    let gate = DispatchGroup()

    func embed(_ text: String) -> [Float] {
        _ = gate.wait(timeout: .now() + 60)
        texts.withLock { $0.append(text) }
        return HashingEmbedder().embed(text)
    }
}

/// What `remember` costs the embedding model and the store.
@Suite(.timeLimit(.minutes(2))) struct RememberEmbeddingTests {
    private let embedder = RecordingEmbedder()
    private let caller = Caller(permissions: .all)

    private func withOperations(_ body: (MemoryOperations, LocalService) async throws -> Void) async throws {
        let embedding = EmbeddingService(embedder)
        let service = try LocalService(vectorModel: embedder.model)
        try await body(MemoryOperations(service: service, embedding: embedding), service)
        try await embedding.stop()
    }

    @discardableResult
    private func remember(
        _ text: String, findsRelated: Bool = true, _ operations: MemoryOperations
    ) async throws -> Remembered? {
        var fact = RememberInput(text, in: "n", source: "api")
        fact.findsRelated = findsRelated
        let result = try await operations.remember(fact, caller)
        guard case .done(let memory) = result.value else { return nil }
        return memory
    }

    @Test func `each passage is embedded once in a cluster, whichever node receives the text`() async throws {
        let details: [JSONObject] = [JSONObject(), JSONObject([("tags", ["a"])])]
        let lengths = [3, 30, 400]
        try await InProcessCluster.run(embedder: embedder) { [embedder] endpoints in
            let poller = ClusterPoller(endpoints: endpoints)
            _ = try await poller.wait(for: "the model", within: .seconds(60)) { statuses in
                statuses.allSatisfy { $0.report?.document["vectors"]?["count"] == 0 }
            }
            embedder.texts.withLock { $0 = [] }
            var count = 0
            var passageCount = 0
            for endpoint in endpoints {
                let client = MemoryClient(endpoints: [endpoint], options: ClientOptions())
                for (length, body) in lengths.flatMap({ length in details.map { (length, $0) } }) {
                    count += 1
                    let text = (0..<length).map { "w\(count)x\($0)" }.joined(separator: " ")
                    passageCount += Passages(title: "", content: text).embeddedTexts.count
                    var body = body
                    body["content"] = .string(text)
                    _ = try await client.document("POST", "/api/v2/remember", body: body)
                }
            }
            _ = try await poller.wait(for: "the vectors", within: .seconds(60)) { [count, passageCount] statuses in
                statuses.allSatisfy {
                    let vectors = $0.report?.document["vectors"]
                    return vectors?["count"] == .count(count) && vectors?["passages"] == .count(passageCount)
                }
            }
            #expect(embedder.texts.withLock { $0.count } == passageCount)
        }
    }

    @Test func `the search for related memories and the stored memory share a vector`() async throws {
        try await withOperations { operations, service in
            let texts = ["We deploy on Tuesdays", "We deploy on Fridays"]
            let first = try await remember(texts[0], operations)
            #expect(try await remember(texts[1], operations)?.related.map(\.id) == [first?.id ?? ""])
            #expect(embedder.texts.withLock { $0 } == texts)
            #expect(service.submitted.count { $0.vectors != nil } == 2)
        }
    }

    /// The texts are too long for the search for another spelling, which would pass a barrier too.
    @Test func `related memories are searched during the write, and include those that the node lacked`() async throws {
        let service = try LocalService()
        let text = String(repeating: "We deploy on Tuesdays. ", count: 50)
        let first = try await remember(text, MemoryOperations(service: service))
        let readCount = service.readCount.load(ordering: .relaxed)
        service.delayProposal {
            await #expect(throws: Never.self) {
                _ = try await waitUntil("the search") { service.readCount.load(ordering: .relaxed) > readCount }
            }
        }
        let behind = MemoryOperations(service: LaggingNode(ahead: service, before: try LocalService()))
        #expect(try await remember(text + "Always.", behind)?.related.map(\.id) == [first?.id ?? ""])
    }

    @Test func `a text is stored while the model hangs, and is related by its words`() async throws {
        try await withOperations { operations, _ in
            let first = try await remember("We deploy on Tuesdays", operations)
            embedder.gate.enter()
            defer { embedder.gate.leave() }
            let second = try await remember("We deploy on Fridays", operations)
            #expect(second?.isNew == true)
            #expect(second?.related.map(\.id) == [first?.id ?? ""])
        }
    }

    @Test func `a refused text does not reach the model`() async throws {
        try await withOperations { operations, _ in
            await #expect(throws: OperationError.self) {
                var fact = RememberInput("We deploy on Tuesdays", in: "n", source: "api")
                fact.ttlSeconds = -1
                _ = try await operations.remember(fact, caller)
            }
            #expect(embedder.texts.withLock { $0.isEmpty })
        }
    }

    @Test func `a title that its writer chose is embedded, and a derived one is not`() async throws {
        try await withOperations { operations, service in
            let text = String(repeating: "We deploy on Tuesdays. ", count: 5) + "Always."
            let id = try #require(try await remember(text, findsRelated: false, operations)).id
            #expect(embedder.texts.withLock { $0.isEmpty })
            func embedded() async throws -> [String]? {
                try await service.read { (reader) throws(StoreError) in try reader.embeddedRow(1)?.texts }
            }
            #expect(try await embedded() == [text])
            let update = UpdateCommand(id: id, title: "Releases", at: "2030-01-01T00:00:00+00:00")
            _ = try await service.submit(
                CommandEnvelope(timeNanoseconds: 1, command: .update(update)), timeoutMilliseconds: 10_000)
            #expect(try await embedded() == ["Releases " + text])
        }
    }
}
