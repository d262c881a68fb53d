import Client
import ClusterTools
import Dispatch
import JSON
import Logging
import MnemeStore
import Synchronization
import Testing

@testable import Operations
@testable import Server
@testable import TestSupport

/// An embedder that treats "boat" and "ship" as synonyms and reads only the first 1,000 characters. It blocks until
/// `open()` is called.
private final class SynonymEmbedder: TextEmbedding {
    let model = VectorModel(tag: "synonyms", dimension: 2)
    private let gate = DispatchGroup()

    init() { gate.enter() }
    func open() { gate.leave() }

    func embed(_ text: String) -> [Float] {
        _ = gate.wait(timeout: .now() + 60)
        return text.prefix(1_000).split(separator: " ").contains { $0 == "boat" || $0 == "ship" } ? [1, 0] : [0, 1]
    }
}

/// Changes the embedding model of a running cluster.
@Suite struct ClusterModelTests {
    private static func status(
        _ endpoints: [Client.Endpoint], _ what: String, until isReached: @escaping @Sendable (JSONValue) -> Bool
    ) async throws {
        _ = try await ClusterPoller(endpoints: endpoints).wait(for: what, within: .seconds(60)) { statuses in
            statuses.allSatisfy { $0.report.map { isReached($0.document) } ?? false }
        }
    }

    @Test func `a model change waits for files and vectors, switches, and drops the old vectors`() async throws {
        let (synonyms, isFetched) = (SynonymEmbedder(), Fetched())
        let files: @Sendable (UInt64) -> ModelFiles = { node in
            ModelFiles(
                tags: { node != 3 || isFetched.value.load(ordering: .acquiring) ? ["synonyms"] : [] },
                open: { _ in synonyms })
        }
        try await InProcessCluster.run(files: files) { endpoints in
            let client = MemoryClient(endpoints: endpoints, options: ClientOptions())
            let end = String(repeating: "Nothing much was said. ", count: 100) + "We sold the boat today."
            for (title, content) in [("minutes", end), ("other", "green apples")] {
                let body = JSONObject([("title", .string(title)), ("content", .string(content))])
                _ = try await client.document("POST", "/api/v1/memories", body: body)
            }
            let put: JSONValue = ["op": "put", "space": ["s"], "key": "k", "value": 1, "text": "a boat"]
            _ = try await client.document("POST", "/api/v2/write", body: JSONObject([("steps", [put])]))
            try await Self.status(endpoints, "the nodes' model reports") { status in
                status["model"]?["nodes"]?.arrayValue?.allSatisfy { $0["loaded"] == ["hashed-words-32"] } == true
            }
            func use() async throws(ClientError) -> JSONValue {
                try await client.document("PUT", "/cluster/v1/model", body: JSONObject([("name", "synonyms")]))
            }
            func recall(_ words: String) async throws -> JSONValue? {
                try await client.document("GET", "/api/v1/recall?ranking=vector&snippet=true&context=\(words)")[
                    "memories"]?.arrayValue?.first
            }
            let refusal = await #expect(throws: ClientError.self) { try await use() }
            #expect("\(refusal as Any)".contains("node 3 lacks the model synonyms"))
            isFetched.value.store(true, ordering: .releasing)
            try await Self.status(endpoints, "the fetch") { status in
                status["model"]?["nodes"]?.arrayValue?.allSatisfy { $0["files"]?.arrayValue?.count == 2 } == true
            }
            #expect(try await use()["state"] == "under way")
            try await Self.status(endpoints, "the change") { $0["model"]?["next_vectors"]?["count"] == 0 }
            #expect(try await recall("green+apples")?["snippet"] == "green apples", "the old model still serves")

            synonyms.open()
            try await Self.status(endpoints, "the switch") { status in
                status["model"]?["answering"] == "synonyms" && status["vectors"]?["passages"] == 5
            }
            #expect(try await recall("ship")?["snippet"]?.stringValue?.hasSuffix("the boat today.") == true)
            #expect(try await use()["state"] == "done")
            let reads = JSONObject([("reads", [["space": ["s"], "query": "ship"]])])
            let page = try await client.document("POST", "/api/v2/read", body: reads)["results"]?.arrayValue?.first
            #expect(page?["records"]?.arrayValue?.first?["score"]?.doubleValue == 0.5)
            let deadline = ContinuousClock.now + .seconds(60)
            while try await client.document("GET", "/cluster/v1/digests/passages")["rows"]?.arrayValue?.count != 3 {
                try #require(ContinuousClock.now < deadline, "the old vectors were not removed")
                try await Task.sleep(for: .milliseconds(20))
            }
        }
    }

    @Test(arguments: [
        (["synonyms"], "synonyms"), (["synonyms", "hashed-words-32"], "hashed-words-32"), ([], "hashed-words-32"),
    ])
    func `a store keeps the default model that produced its vectors`(stored: [String], expected: String) async throws {
        let previous = SynonymEmbedder()
        previous.open()
        let files = ModelFiles(tags: { ["synonyms"] }, open: { _ in previous }, previousDefaultTags: ["synonyms"])
        let models = NodeModels(own: HashingEmbedder(), files: files, logger: Logger(label: "test"))
        #expect(models.begin(ModelState(), stored: stored).map(\.tag) == [expected])
        try await models.release(allBut: [])
    }
}

private final class Fetched: Sendable {
    let value = Atomic(false)
}
