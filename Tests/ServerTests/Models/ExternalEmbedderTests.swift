import Foundation
import HTTPServer
import Logging
import MnemeHTTPClient
import Posix
import Raft
import Testing
import Version

@testable import Operations
@testable import Server
@testable import TestSupport

/// One node's use of an embedding endpoint that refuses, limits, fails or changes.
@Suite struct ExternalEmbedderTests {
    private static let patience = Duration.seconds(30)

    private static func embedder(
        _ url: String, environment: [String: String] = [:], queryTime: Duration = patience,
        _ change: (inout ExternalModel) -> Void = { _ in }
    ) -> ExternalEmbedder {
        var model = ExternalModel(endpoint: url, name: "stand-in")
        (model.tag, model.answeredName, model.fingerprint) = ("stand-in@0", "stand-in", unit("") ?? [])
        change(&model)
        var logger = Logger(label: "test")
        logger.logLevel = .error
        return ExternalEmbedder(model, environment: environment, options: .init(queryTime: queryTime), logger: logger)
    }

    private static func unit(_ text: String) -> [Float]? { StandInEndpoint.vector(of: text).normalized }

    @Test(arguments: [true, false])
    func `vectors are normalized and ordered by index, and texts get their prefixes`(knowsBase64: Bool) async throws {
        try await StandInEndpoint.run { standIn, url in
            standIn.change { $0.knowsBase64 = knowsBase64 }
            let embedder = Self.embedder(url) { ($0.queryPrefix, $0.documentPrefix) = ("q: ", "d: ") }
            #expect(await embedder.documents(["boat", "apple"], until: nil) == ["boat", "apple"].map(Self.unit))
            #expect(await embedder.query("ship", isQuestion: true) == Self.unit("boat"))
            #expect(Set(standIn.inputs) == ["d: boat", "d: apple", "q: ship", EmbeddingEndpoint.fingerprintText])
            #expect(await Self.embedder(url).documents([""], until: nil) == [Self.unit("")])
        }
    }

    @Test(arguments: [200, 302, 400, 401, 403, 404, 424, 502, 503, 504])
    func `a refused text does not affect the others in its batch or the endpoint's health`(status: Int) async throws {
        try await StandInEndpoint.run { standIn, url in
            standIn.change { $0.poisonStatus = status }
            let embedder = Self.embedder(url)
            let texts = ["boat", "poison", "apple", String(repeating: "word ", count: 90) + "poison", "ship"]
            let expected = texts.map { $0.contains("poison") ? nil : Self.unit($0) }
            #expect(await embedder.documents(texts, until: nil) == expected)
            #expect(await embedder.query("poison", isQuestion: true) == nil)
            #expect(embedder.health.problem == nil && embedder.batchSize == 16)
        }
    }

    @Test(arguments: [429, 503])
    func `a text that is always throttled is a problem until it is set aside`(status: Int) async throws {
        try await StandInEndpoint.run { standIn, url in
            let response = APIResponse(status: status, headers: APIHeaders([("retry-after", "0")]))
            standIn.change { $0.fault = { $0.contains("ivy") ? response : nil } }
            let embedder = Self.embedder(url)
            for isRepeated in [false, true] {
                #expect(await embedder.documents(["boat", "ivy"], until: nil) == nil)
                await embedder.check(within: Self.patience)
                #expect(await embedder.query("boat", isQuestion: true) != nil)
                #expect((embedder.health.problem != nil) == isRepeated)
            }
            #expect(await embedder.documents(["boat", "ivy"], until: nil) == [Self.unit("boat"), nil])
            #expect(embedder.health.problem == nil)
        }
    }

    @Test func `queries that keep failing are a problem although checks succeed`() async throws {
        try await StandInEndpoint.run { standIn, url in
            standIn.change { $0.poisonStatus = 429 }
            let embedder = Self.embedder(url)
            for _ in 0..<2 {
                #expect(await embedder.query("poison", isQuestion: true) == nil)
                await embedder.check(within: Self.patience)
            }
            #expect(embedder.health.problem?.contains("429") == true && embedder.servesQueries)
            #expect(await embedder.query("boat", isQuestion: true) != nil)
            #expect(embedder.health.problem == nil)
        }
    }

    @Test(arguments: [400, 502])
    func `a gateway that serves only the cached fingerprint is down, and refuses no text`(status: Int) async throws {
        try await StandInEndpoint.run { standIn, url in
            let response = StandInEndpoint.error(status, "no backend")
            standIn.change { $0.fault = { $0 == [EmbeddingEndpoint.fingerprintText] ? nil : response } }
            let embedder = Self.embedder(url)
            #expect(await embedder.documents(["boat", "apple"], until: nil) == nil)
            await embedder.check(within: Self.patience)
            #expect(embedder.health.problem?.contains("no backend") == true)
            standIn.change { $0 = .init(textsMax: 1) }
            await embedder.check(within: Self.patience)
            #expect(embedder.health.problem == nil)
        }
    }

    @Test(arguments: [(refused: [1], requestsMax: 4), (refused: [1, 3], requestsMax: 100)])
    func `a passing failure leaves no lasting limit on batches`(refused: [Int], requestsMax: Int) async throws {
        try await StandInEndpoint.run { standIn, url in
            let response = StandInEndpoint.error(400, "the runner died")
            standIn.change {
                $0.fault = { [unowned standIn] _ in refused.contains(standIn.requestCount) ? response : nil }
            }
            let (embedder, texts) = (Self.embedder(url), ["boat", "ship", "apple"])
            repeat {
                try #require(await embedder.documents(texts, until: nil) == texts.map(Self.unit))
            } while embedder.batchSize == 1 && standIn.requestCount < requestsMax
            #expect(embedder.batchSize > 1)
        }
    }

    @Test func `after a refusal, batches stay smaller for a while`() {
        var batches = BatchSizing(dimension: 384)
        var refusalCount = 0
        for _ in 0..<100 {
            if batches.size > 40 {
                batches.failed()
                refusalCount += 1
            } else {
                batches.succeeded(count: batches.size, in: .milliseconds(10))
            }
        }
        #expect(refusalCount == 2)
    }

    @Test func `the endpoint is checked at the start and after a failure, by a named client`() async throws {
        try await StandInEndpoint.run { standIn, url in
            standIn.change { $0.poisonStatus = 429 }
            let embedder = Self.embedder(url)
            let monitor = Task { await embedder.monitor() }
            try await waitUntil("the first check") { embedder.health.hasAnswered }
            #expect(await embedder.query("poison", isQuestion: true) == nil)
            try await waitUntil("the recovery") { embedder.servesQueries }
            monitor.cancel()
            await monitor.value
            #expect(standIn.requests.withLock { Set($0.map(\.agent)) } == ["mneme/\(productVersion)"])
        }
    }

    @Test(arguments: [200, 400, 429])
    func `an error in a list is quoted, and its delay is observed`(status: Int) async throws {
        try await StandInEndpoint.run { standIn, url in
            let body = #"[{"error":{"message":"API key not valid","details":[{},{"retryDelay":"600.5s"}]}}]"#
            standIn.change { $0.fixed = .json(status, Array(body.utf8)) }
            let embedder = Self.embedder(url)
            for _ in 0..<2 { await embedder.check(within: Self.patience) }
            #expect(embedder.health.problem?.contains("(API key not valid)") == true)
            #expect(standIn.requestCount == 1)
        }
    }

    @Test func `equal indexes mean the order of the inputs`() throws {
        let body = #"{"data":[{"index":0,"embedding":[1,0]},{"index":0,"embedding":[0,1]}]}"#
        #expect(try EmbeddingEndpoint.answer(in: Array(body.utf8), count: 2).vectors == [[1, 0], [0, 1]])
    }

    @Test func `the refusal of an Azure deployment's URL names the one that works`() {
        let url = "https://example.org/openai/deployments/d/embeddings?api-version=2024-10-21"
        let error = #expect(throws: ModelAPIError.self) { try ModelAPIURL(url) }
        #expect(error?.description.contains("/openai/v1") == true)
    }

    @Test func `batches shrink to the endpoint's limit`() async throws {
        try await StandInEndpoint.run { standIn, url in
            let (embedder, texts) = (Self.embedder(url), (0..<40).map { "boat \($0)" })
            standIn.change { $0.textsMax = 5 }
            #expect(await embedder.documents(texts, until: nil) == texts.map(Self.unit))
            let before = standIn.requestCount
            #expect(await embedder.documents(texts, until: nil) == texts.map(Self.unit))
            #expect(standIn.requestCount - before == 10)
        }
    }

    @Test(arguments: [100, Int.max])
    func `the end of a long text counts, whether or not the endpoint rejects it`(bytesMax: Int) async throws {
        try await StandInEndpoint.run { standIn, url in
            standIn.change { $0.textBytesMax = bytesMax }
            let text = "apple " + String(repeating: "word ", count: 500) + "boat"
            let vector = try #require(await Self.embedder(url).documents([text], until: nil)?.first ?? nil)
            #expect(vector[1] > 0.01 && vector[2] > vector[1])
            #expect(standIn.inputs.allSatisfy { $0.utf8.count <= 1_024 })
        }
    }

    @Test func `pieces are within the limit and join to the text`() {
        var random = SplitMix64(seed: 48)
        for _ in 0..<300 {
            let parts = ["a", "é", "語", "😀", "e\u{301}", " ", "\n"].prefix(Int.random(in: 1...7, using: &random))
            let text = (0..<Int.random(in: 0...400, using: &random)).compactMap { _ in
                parts.randomElement(using: &random)
            }.joined()
            let bytesMax = Int.random(in: 16...200, using: &random)
            let pieces = TextPiece.split(text, bytesMax: bytesMax, favorsBeginning: true)
            #expect(pieces.flatMap(\.text.utf8) == Array(text.utf8))
            #expect(pieces.allSatisfy { $0.text.utf8.count <= bytesMax && $0.weight > 0 })
        }
    }

    @Test(arguments: ["dimensions", "different vector", "no longer name"])
    func `another model gives no vectors until the chosen one is back`(symptom: String) async throws {
        try await StandInEndpoint.run { standIn, url in
            let embedder = Self.embedder(url)
            standIn.change {
                if symptom == "dimensions" { $0.dimension = 38 }
                if symptom == "different vector" { $0.rotation = 3 }
                if symptom == "no longer name" { $0.name = "other" }
            }
            #expect(await embedder.documents(["boat"], until: nil) == nil)
            #expect(embedder.health.problem?.contains(symptom) == true && !embedder.servesBacklog)
            standIn.change { $0 = .init() }
            await embedder.check(within: Self.patience)
            #expect(await embedder.documents(["boat"], until: nil) == [Self.unit("boat")])
        }
    }

    @Test(arguments: [400, 403, 500, 503, 307])
    func `an endpoint that fails for every text refuses none`(status: Int) async throws {
        try await StandInEndpoint.run { standIn, url in
            var response = StandInEndpoint.error(status, "broken")
            response.headers = APIHeaders([("location", url + "/elsewhere")])
            standIn.change { [response] in $0.fixed = response }
            let embedder = Self.embedder(url)
            #expect(await embedder.documents(["boat", "apple"], until: nil) == nil)
            #expect(embedder.health.problem?.contains("\(status)") == true)
            #expect(standIn.requests.withLock { $0.allSatisfy { $0.path == "/v1/embeddings" } })
        }
    }

    @Test(arguments: ["600", "Fri, 01 Jan 2100 00:00:00 GMT"])
    func `nothing is sent during the pause that the endpoint asks for`(retryAfter: String) async throws {
        try await StandInEndpoint.run { standIn, url in
            standIn.change { $0.fixed = APIResponse(status: 429, headers: APIHeaders([("retry-after", retryAfter)])) }
            let embedder = Self.embedder(url)
            #expect(await embedder.documents(["boat"], until: nil) == nil)
            standIn.change { $0.fixed = nil }
            await embedder.check(within: Self.patience)
            #expect(await embedder.query("boat", isQuestion: true) == nil)
            #expect(standIn.requestCount == 1 && embedder.health.problem?.contains("rate limit") == true)
        }
    }

    @Test func `a query gives up on a slow endpoint, which the backlog may still use`() async throws {
        try await StandInEndpoint.run { standIn, url in
            standIn.change { $0.hangs = true }
            let embedder = Self.embedder(url, queryTime: .milliseconds(50))
            #expect(await embedder.query("boat", isQuestion: true) == nil)
            #expect(!embedder.servesQueries)
            standIn.change { $0.hangs = false }
            #expect(await embedder.documents(["boat"], until: nil) == [Self.unit("boat")])
        }
    }

    @Test func `remember marks a slow endpoint, so that later writers do not wait`() async throws {
        try await StandInEndpoint.run { standIn, url in
            standIn.change { $0.hangs = true }
            let embedder = Self.embedder(url, queryTime: .milliseconds(1_500))
            let embedding = EmbeddingService(embedder)
            let operations = MemoryOperations(service: try LocalService(), embedding: embedding)
            _ = try await operations.remember(RememberInput("boat", in: "n", source: "api"), Caller(permissions: .all))
            #expect(!embedder.servesQueries)
            try await embedding.stop()
        }
    }

    @Test func `the key goes only to the first named endpoint, and is never quoted`() async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-key-test")
        defer { #expect(throws: Never.self) { try directory.remove() } }
        let file = directory.path + "/key"
        try await StandInEndpoint.run { standIn, url in
            func sent(to named: String, key: String) async throws -> (key: String?, problem: String?) {
                try (key + "\n").write(toFile: file, atomically: true, encoding: .utf8)
                let environment = ["MNEME_EMBEDDING_ENDPOINT": named, "MNEME_EMBEDDING_KEY_FILE": file]
                let embedder = Self.embedder(url, environment: environment)
                await embedder.check(within: Self.patience)
                return (standIn.requests.withLock { $0.last?.authorization }, embedder.health.problem)
            }
            for named in ["", url + "/other", "\(url)/other,\(url)"] {
                #expect(try await sent(to: named, key: "sk-first-1234") == (nil, nil))
            }
            #expect(try await sent(to: url + "/embeddings", key: "sk-first-1234") == ("Bearer sk-first-1234", nil))
            for status in [400, 401] {
                standIn.change { $0.fixed = StandInEndpoint.error(status, "wrong: sk-second-5678, or sk-***5678") }
                let (key, problem) = try await sent(to: url, key: "sk-second-5678")
                #expect(key == "Bearer sk-second-5678" && problem?.contains("sk-") == false)
            }
            #expect(try await sent(to: url, key: "two words").problem?.contains("only the key") == true)
        }
    }

    @Test func `another machine needs the operator's permission`() throws {
        let (url, environment) = ("https://example.org/v1", ["MNEME_EMBEDDING_ENDPOINT": "https://example.org"])
        #expect(try EmbeddingEndpoint.access(to: url, environment).url.description == url)
        for (url, environment) in [(url, [:]), ("http://example.org/v1", environment)] {
            #expect(throws: ModelAPIError.self) { try EmbeddingEndpoint.access(to: url, environment) }
        }
    }

    @Test func `only loopback hosts count as this machine`() throws {
        for host in ["localhost", "LOCALHOST:1", "127.0.0.1:1", "127.9.9.9", "[::1]:1"] {
            #expect(try ModelAPIURL("http://\(host)").isLoopback)
        }
        for host in ["127.0.0.1.example.org", "localhost.example.org", "192.0.2.1", "[2001:db8::1]"] {
            #expect(try !ModelAPIURL("http://\(host)").isLoopback)
        }
    }

    @Test func `a URL is accepted in its usual forms, and one with a secret is refused without being quoted`() throws {
        for path in ["", "/", "/v1", "/v1/", "/v1/embeddings", "//v1/embeddings/"] {
            #expect(try ModelAPIURL(" HTTPS://Example.org:443" + path).description == "https://example.org/v1")
        }
        for text in ["http://u:secret@h/v1", "http://h/v1?key=secret", "ftp://secret", "secret", "http://h:secret"] {
            let error = #expect(throws: ModelAPIError.self) { try ModelAPIURL(text) }
            #expect(error?.description.contains("secret") == false)
        }
        var random = SplitMix64(seed: 49)
        let parts = ["/", "/v1", "/embeddings", ":80", ":", "h", "[::1]", " ", "é", "\r\n", "."]
        for _ in 0..<2_000 {
            let text = "http://" + (0..<4).compactMap { _ in parts.randomElement(using: &random) }.joined()
            // Many of these texts are not URLs.
            guard let url = try? ModelAPIURL(text) else { continue }
            #expect(try ModelAPIURL(url.description) == url, "\(text)")
        }
    }

    @Test(arguments: [
        "<html>", "{}", #"{"data":[{"embedding":[1]}]}"#, #"{"data":[{"embedding":[1]},{"embedding":[1,2]}]}"#,
        #"{"data":[{"index":0,"embedding":[1]},{"index":2,"embedding":[1]}]}"#,
        #"{"data":[{"embedding":[[1]]},{"embedding":[[1]]}]}"#, #"{"data":[{"embedding":"AAA="},{"embedding":""}]}"#,
    ])
    func `a malformed response gives no vectors`(body: String) {
        #expect(throws: EndpointFailure.self) { try EmbeddingEndpoint.answer(in: Array(body.utf8), count: 2) }
    }

    @Test func `a vector that is zero or not finite is a refusal of its text`() throws {
        let body = #"{"data":[{"embedding":[0,0]},{"embedding":[null,1]},{"embedding":[1e99,1]},{"embedding":[0,-4]}]}"#
        #expect(try EmbeddingEndpoint.answer(in: Array(body.utf8), count: 4).vectors == [nil, nil, nil, [0, -1]])
    }

    @Test func `a refused text is tried again after growing pauses, until it is accepted`() {
        var (retries, start) = (RefusalRetries(), ContinuousClock.now)
        for row: Int64 in [1, 2] { retries.record(row, isRefused: true, at: start) }
        let first = [9, 10].map { retries.takeDue(at: start + .seconds($0)) }
        start += .seconds(10)
        for row: Int64 in [1, 2] { retries.record(row, isRefused: row == 1, at: start) }
        let second = [99, 100].map { retries.takeDue(at: start + .seconds($0)) }
        #expect(first == [[], [1, 2]] && second == [[], [1]])
    }
}
