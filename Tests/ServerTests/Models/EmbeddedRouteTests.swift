import Dispatch
import Foundation
import JSON
import Logging
import Synchronization
import Testing

@testable import API
@testable import HTTPServer
@testable import MnemeStore
@testable import Operations
@testable import Server
@testable import StateMachine
@testable import TestSupport

/// An embedder with one axis for each of three words. Text without those words maps to a fourth axis.
private struct AxisEmbedder: TextEmbedding {
    let model = VectorModel(tag: "axes", dimension: 16)
    func embed(_ text: String) -> [Float] {
        var vector = [Float](repeating: 0, count: 16)
        for (axis, word) in ["sea", "hill", "town"].enumerated() {
            vector[axis] = Float(text.components(separatedBy: word).count - 1)
        }
        if vector.allSatisfy({ $0 == 0 }) { vector[15] = 1 }
        let length = vector.reduce(0) { $0 + $1 * $1 }.squareRoot()
        return vector.map { $0 / length }
    }
}

/// The routes on a node with an embedder, how a node finds its model, and which requests wait for embedding.
@Suite struct EmbeddedRouteTests {
    private static func run(_ body: (MemoryAPI) async throws -> Void) async throws {
        let embedding = EmbeddingService(AxisEmbedder())
        let api = MemoryAPI(
            MemoryOperations(service: try LocalService(vectorModel: embedding.model), embedding: embedding))
        do {
            try await body(api)
        } catch {
            try await embedding.stop()
            throw error
        }
        try await embedding.stop()
    }

    @Test func `semantic search applies a filter before it takes the nearest memories`() async throws {
        try await Self.run { api in
            var node = try KeyedNode()
            node.api = api
            let near = (0..<70).map { "{'title':'sea \($0)','content':'c'}" }.joined(separator: ",")
            await node.expect(200, "POST memories/bulk", "[\(near)]", by: nil)
            await node.store(201, "seas and hills", in: "global", ",'metadata':{'user':'ann'}", by: nil)
            for ranking in ["default", "vector", "compat"] {
                let body = "{'context':'oversea','limit':1,'ranking':'\(ranking)','filter':{'user':'ann'}}"
                expectSame(await node.expect(200, "POST recall", body, by: nil).column(), ["seas and hills"])
            }
        }
    }

    @Test func `semantic search finds nothing outside the namespaces of a key`() async throws {
        try await Self.run { api in
            var node = try KeyedNode()
            node.api = api
            await node.expect(201, "POST " + KeyedNode.keys, KeyedNode.body("root", "admin:**"), by: nil)
            await node.grant("a", "read:ops")
            await node.store(201, "sea and hill", in: "ops", by: "root")
            for number in 0..<10 { await node.store(201, "sea \(number)", in: "vault", by: "root") }
            for ranking in ["default", "vector", "compat"] {
                expectSame(
                    await node.expect(200, "GET recall?context=sea&ranking=\(ranking)", by: "a").column(),
                    ["sea and hill"])
            }
            let check = await node.expect(200, "POST check_duplicate", "{'title':'sea','content':'c'}", by: "a")
            #expect(check["nearest"]?["namespace"] == "ops" && check["candidates_scanned"] == 1)
        }
    }

    @Test func `a record is found by meaning before its vectors are stored`() async throws {
        try await Self.run { api in
            var node = try KeyedNode()
            node.api = api
            let texts = [
                ("long", String(repeating: "The town. ", count: 100) + String(repeating: "Seas, seaside. ", count: 70)),
                ("short", "hill"),
            ]
            let steps = texts.map { "{'op':'put','space':['s'],'key':'\($0)','value':1,'text':'\($1)'}" }
            await node.expect(200, "POST /api/v2/write", "{'steps':[\(steps.joined(separator: ","))]}", by: nil)
            let read = await node.expect(
                200, "POST /api/v2/read", "{'reads':[{'prefix':[],'query':'overseas'}]}", by: nil)
            let page = read["results"]?.arrayValue?.first
            #expect(page?["mode"] == "hybrid" && page?["pending_vectors"] == 0)
            #expect(page?["records"]?.arrayValue?.map { $0["score"]?.doubleValue } == [0.5, 0])
            #expect(page?["records"]?.arrayValue?.first?["key"] == "long")
        }
    }

    private static func send(
        _ api: MemoryAPI, _ method: String, _ path: String, _ json: String = ""
    ) async -> APIResponse {
        await api.respond(
            to: APIRequest(
                method: method, path: path, rawQuery: nil,
                headers: APIHeaders(json.isEmpty ? [] : [("Content-Type", "application/json")]), body: Array(json.utf8),
                bodyExceedsLimit: false))
    }

    @Test func `health and capabilities report the embedder`() async throws {
        try await Self.run { api in
            #expect(await Self.send(api, "GET", "/api/v1/health").json["embedder_ready"] == true)
            let capabilities = await Self.send(api, "GET", "/api/v1/capabilities").json
            #expect(capabilities["tier"] == "semantic")
            for name in ["embedder_loaded", "hybrid_recall", "semantic_search", "keyword_search"] {
                #expect(capabilities["features"]?[name] == true, "\(name)")
            }
            #expect(capabilities["models"]?["embedding"] != "none" && capabilities["models"]?["embedding_dim"] == 16)
        }
    }

    @Test func `explain returns the parts of a score, and touch=false records no access`() async throws {
        try await Self.run { api in
            _ = await Self.send(api, "POST", "/api/v1/memories", #"{"title":"coast","content":"sea sea hill"}"#)
            let query = #"{"context":"the sea","explain":true,"touch":false}"#
            let response = await Self.send(api, "POST", "/api/v1/recall", query).json
            #expect(response["mode"] == "hybrid")
            let memory = response["memories"]?.arrayValue?.first
            let parts = memory?["explain"]
            #expect(parts?["cosine"]?.doubleValue == 0.894531, "2 / sqrt 5 in 16 bits")
            #expect(parts?["nearness"] == 1.0 && parts?["neighbours"] == 0.0)
            #expect(parts?["text_rank"]?.doubleValue != nil)
            let sum = ["words", "meaning", "neighbours", "standing"].compactMap { parts?[$0]?.doubleValue }.reduce(0, +)
            #expect(abs(sum - (memory?["score"]?.doubleValue ?? 0)) < 0.000_51, "the whole score is explained")
            let plain = await Self.send(api, "POST", "/api/v1/recall", #"{"context":"the sea","ranking":"vector"}"#)
                .json
            #expect(plain["memories"]?.arrayValue?.first?["explain"] == nil)
            #expect(plain["memories"]?.arrayValue?.first?["score"]?.doubleValue == 0.895)
            #expect(plain["memories"]?.arrayValue?.first?["access_count"] == 0)
        }
    }

    @Test func `the duplicate threshold is compared with the unrounded similarity`() async throws {
        try await Self.run { api in
            let made = await Self.send(
                api, "POST", "/api/v1/memories", #"{"title":"x","content":"sea sea hill","namespace":"n"}"#
            ).json
            func check(_ threshold: String) async -> JSONValue {
                await Self.send(
                    api, "POST", "/api/v1/check_duplicate",
                    #"{"title":"y","content":"sea sea sea hill hill","namespace":"n","threshold":\#(threshold)}"#
                ).json
            }
            // 8 / sqrt 65 = 0.99228, shown as 0.992.
            let near = await check("0.9922")
            #expect(near["is_duplicate"] == true && near["suggested_merge"] == made["id"])
            #expect(near["candidates_scanned"] == 1 && near["nearest"]?["id"] == made["id"])
            let similarity = try #require(near["nearest"]?["similarity"]?.doubleValue)
            #expect(abs(similarity - 0.992) < 1e-6)
            let far = await check("0.9925")
            #expect(far["is_duplicate"] == false && far["suggested_merge"] == .null)
            #expect(far["nearest"]?["id"] == made["id"])
            let other = await Self.send(
                api, "POST", "/api/v1/check_duplicate", #"{"title":"y","content":"sea","namespace":"empty"}"#
            ).json
            #expect(other["nearest"] == .null && other["candidates_scanned"] == 0)
        }
    }

    /// Writes carry no vectors, and this test runs no backlog job to add them later.
    @Test func `rows without a vector are embedded on demand, unless there are too many`() async throws {
        try await Self.run { api in
            func store(_ texts: [String]) async {
                let rows = texts.enumerated().map { #"{"title":"\#($0) \#(UUID().uuidString)","content":"\#($1)"}"# }
                let response = await Self.send(api, "POST", "/api/v1/memories/bulk", "[\(rows.joined(separator: ","))]")
                #expect(response.json["created"]?.integerValue == texts.count, "\(response.text)")
            }
            func found(_ context: String, _ more: String = "", by: String = "vector") async -> [JSONValue] {
                let query = #"{"context":"\#(context)","ranking":"\#(by)","limit":50,"explain":true\#(more)}"#
                return await Self.send(api, "POST", "/api/v1/recall", query).json["memories"]?.arrayValue ?? []
            }
            _ = await Self.send(api, "POST", "/api/v1/memories", #"{"title":"kept","content":"sea town"}"#)
            await store(["sea sea hill", "hill"])
            let hits = await found("sea")
            #expect(hits.map { $0["content"] } == ["sea sea hill", "sea town"])
            #expect(hits.first?["explain"]?["cosine"]?.doubleValue == 0.894531, "2 / sqrt 5 in 16 bits")
            #expect(await found("hill", #","tier":"long""#).isEmpty, "filters apply to these rows too")
            let duplicate = await Self.send(
                api, "POST", "/api/v1/check_duplicate", #"{"title":"x","content":"hill"}"#
            ).json
            #expect(duplicate["nearest"]?["similarity"] == 1.0 && duplicate["candidates_scanned"] == 3)

            await store((0..<UnembeddedRows.countMax - 2).map { _ in "town" })
            #expect(await found("sea").map { $0["content"] } == ["sea town"], "an import waits for the backlog")
            for hit in await found("hill", by: "keyword") {
                _ = await Self.send(api, "DELETE", "/api/v1/memories/\(hit["id"]?.stringValue ?? "")")
            }
            #expect(await found("town").count == UnembeddedRows.countMax - 1)
        }
    }

    @Test func `the vector report includes refused and unlinked vectors`() {
        let report = VectorReport(vectors: 7, rows: 9, unlinked: 2, bytes: 4_096, refused: 1, refusal: "no room")
        let document = NodeRoutes.document(report)
        #expect(
            document.text
                == #"{"count":7,"last_refusal":"no room","memories":9,"memory_bytes":4096,"passages":7,"#
                + #""refused":1,"unlinked":2}"#)
    }

    @Test func `a configured model must exist, but the default model may be absent`() throws {
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let home = FileManager.default.temporaryDirectory.appendingPathComponent("model-\(UUID().uuidString)")
        let defaultDirectory = home.appendingPathComponent(".cache/mneme/model")
        try FileManager.default.createDirectory(at: defaultDirectory, withIntermediateDirectories: true)
        defer {
            do { try FileManager.default.removeItem(at: home) } catch { Issue.record("\(error)") }
        }
        let environment = ["HOME": home.path]
        // The directory is empty, as after an interrupted setup.
        #expect(try ModelChoice.automatic.open(logger: logger, environment: environment) == nil)
        try Data("not a model".utf8).write(to: defaultDirectory.appendingPathComponent("model.safetensors"))
        #expect(throws: (any Error).self) { try ModelChoice.automatic.open(logger: logger, environment: environment) }
        let files = ModelChoice.automatic.files(logger: logger, environment: environment)
        #expect(files.tags().isEmpty, "a node must not report a truncated model to its cluster")
        let off = environment.merging(["MNEME_EMBEDDINGS": "off"]) { $1 }
        #expect(try ModelChoice.automatic.open(logger: logger, environment: off) == nil)
        let named = environment.merging(["MNEME_MODEL_DIR": home.path + "/none"]) { $1 }
        #expect(throws: (any Error).self) { try ModelChoice.automatic.open(logger: logger, environment: named) }
        #expect(throws: (any Error).self) {
            try ModelChoice.directory(home.path + "/none").open(logger: logger, environment: [:])
        }
        #expect(try ModelChoice.none.open(logger: logger, environment: named) == nil)
    }

    /// An embedder that blocks until the test signals `mayEnd`.
    private final class BlockingEmbedder: TextEmbedding {
        let model = VectorModel(tag: "held", dimension: 16)
        let began = DispatchSemaphore(value: 0)
        let mayEnd = DispatchSemaphore(value: 0)
        func embed(_ text: String) -> [Float] {
            began.signal()
            mayEnd.wait()
            return [1] + [Float](repeating: 0, count: 15)
        }
    }

    @Test func `writes do not wait for the model, and a query over the limit gets no vector`() async throws {
        let held = BlockingEmbedder()
        var options = EmbeddingService.Options()
        (options.threads, options.waitingQueriesMax) = (1, 2)
        let service = EmbeddingService(held, options: options)
        let waiting = (0..<2).map { number in Task { await service.query("question \(number)") != nil } }
        await service.untilWaiting(queries: 2)
        #expect(await service.query("one too many") == nil)
        let api = MemoryAPI(MemoryOperations(service: try LocalService(vectorModel: held.model), embedding: service))
        let made = await Self.send(api, "POST", "/api/v1/memories", #"{"title":"t","content":"c"}"#)
        let path = "/api/v1/memories/\(made.json["id"]?.stringValue ?? "")"
        let changed = await Self.send(api, "PUT", path, #"{"content":"d"}"#)
        #expect(made.status == 201 && changed.status == 200)
        for _ in waiting { held.mayEnd.signal() }
        for task in waiting { #expect(await task.value) }
        try await service.stop()
        #expect(await service.query("after the end") == nil)
    }

    @Test func `on-demand embedding covers all texts unless its deadline has passed`() async throws {
        let service = EmbeddingService(AxisEmbedder())
        let texts = (0..<21).map { "sea \($0)" }
        #expect(await Set(service.embedOnDemand(texts, until: .now + .seconds(600)).keys) == Set(texts))
        #expect(await service.embedOnDemand(texts, until: .now).isEmpty)
        try await service.stop()
    }
}
