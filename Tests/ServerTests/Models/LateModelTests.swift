import Client
import ClusterTools
import Embedding
import Foundation
import JSON
import Logging
import Posix
import Synchronization
import Testing

@testable import Operations
@testable import Server
@testable import TestSupport

/// Models that are installed while a node runs.
@Suite struct LateModelTests {
    private final class Switch: Sendable {
        private let value = Atomic(false)
        var isOn: Bool { value.load(ordering: .acquiring) }
        func turnOn() { value.store(true, ordering: .releasing) }
    }

    private func withNode(_ files: ModelFiles, _ body: (MemoryClient) async throws -> Void) async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-late-model")
        var configuration = try ServeConfiguration(
            flags: ServeFlags(dataDirectory: directory.path + "/data", host: "127.0.0.1", port: 0), bootstrap: nil)
        configuration.listen = nil
        configuration.reranker.use = .off
        var logger = Logger(label: "late-model")
        logger.logLevel = .error
        let server = NodeServer(
            configuration: configuration, logger: logger, modelFiles: { _ in files }, openEmbedder: { _ in nil })
        let (stop, ports) = (AsyncStream.makeStream(of: Void.self), AsyncStream.makeStream(of: Int.self))
        let node = Task {
            defer { ports.continuation.finish() }
            return try await server.run(until: stop.stream) { ports.continuation.yield($0) }
        }
        for await port in ports.stream.prefix(1) {
            do { try await body(MemoryClient(endpoints: [Endpoint(host: "127.0.0.1", port: port)])) } catch {
                Issue.record(error)
            }
        }
        stop.continuation.finish()
        _ = try await node.value
        try directory.remove()
    }

    private func pending(_ client: MemoryClient) async throws -> Substring? {
        try await client.send(ClientRequest(method: "GET", target: "/metrics")).response.bodyText
            .split(separator: "\n").first { $0.hasPrefix("mneme_vectors_pending{") }?.split(separator: " ").last
    }

    @Test func `a node names the command that installs a model, then loads it and embeds its backlog`() async throws {
        let (fetch, tag) = (Switch(), HashingEmbedder().model.tag)
        let files = ModelFiles(
            tags: { fetch.isOn ? [tag] : [] }, open: { _ in HashingEmbedder() }, defaultTag: { fetch.isOn ? tag : nil })
        try await withNode(files) { client in
            _ = try await client.document(
                "POST", "/api/v1/memories", body: JSONObject([("title", "Deploys"), ("content", "on Tuesdays")]))
            func recall(_ query: String) async throws -> JSONValue {
                try await client.document("GET", "/api/v1/recall?context=\(query)")
            }
            let hint = try #require(try await recall("weekday")["hint"]?.stringValue)
            #expect(hint.contains("`mneme model fetch`"))
            #expect(try await client.document("GET", "/cluster/v1/status")["model"]?["hint"] == .string(hint))
            for query in ["Tuesdays", "weekday&ranking=keyword", "weekday&ranking=compat"] {
                #expect(try await recall(query)["hint"] == nil)
            }
            let call: JSONValue = [
                "jsonrpc": "2.0", "id": 1, "method": "tools/call",
                "params": ["name": "memory_recall", "arguments": ["context": "weekday"]],
            ]
            #expect(try await client.document("POST", "/mcp", body: call.objectValue).text.contains(hint))
            #expect(try await pending(client) == "1")

            fetch.turnOn()
            let found = try await recall("weekday")
            #expect(found["mode"] == "hybrid" && found["hint"] == nil)
            let deadline = ContinuousClock.now + .seconds(60)
            while try await pending(client) != "0" {
                try #require(ContinuousClock.now < deadline, "the backlog was not embedded")
                try await Task.sleep(for: .milliseconds(20))
            }
            let metrics = try await client.send(ClientRequest(method: "GET", target: "/metrics")).response.bodyText
            #expect(metrics.contains("\nai_memory_hnsw_size 1\n"))
        }
    }

    @Test func `a node whose embeddings are off gives no hint`() {
        let models = NodeModels(own: nil, files: ModelFiles(isOff: true), logger: Logger(label: "test"))
        #expect(models.hint(for: .init(), isPersonal: true) == nil)
    }

    @Test func `a reranker that is installed later is loaded once`() async throws {
        let fetch = Switch()
        let reranker = try NodeReranker {
            NodeReranker.Installed(hasEmbedder: true, rerankers: fetch.isOn ? [.defaultReranker] : [])
        } open: {
            $0.rerankers.isEmpty ? nil : RerankingService(SilentReranker())
        }
        try await reranker.refresh()
        #expect(reranker.service == nil)
        fetch.turnOn()
        try await reranker.refresh()
        let loaded = try #require(reranker.service)
        try await reranker.refresh()
        #expect(reranker.service === loaded)
        try await loaded.stop()
    }

    @Test func `a model in a system folder is found, and the user's own copy wins`() throws {
        let root = try TemporaryDirectory(prefix: "mneme-folders")
        let folders = ModelFolders(environment: ["HOME": root.path, "XDG_DATA_DIRS": "/none:\(root.path)/share"])
        #expect(folders.installed(.defaultEmbedder) == nil)
        for folder in ["share", ".cache"].map({ "\(root.path)/\($0)/mneme/model" }) {
            try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
            try Data().write(to: URL(filePath: folder + "/model.safetensors"))
            #expect(folders.installed(.defaultEmbedder) == folder)
            #expect(folders.folder(of: .defaultEmbedder) == root.path + "/.cache/mneme/model")
        }
        try root.remove()
    }
}

private struct SilentReranker: TextReranking {
    let name = "silent"
    func logit(of text: String, for question: String) -> Float { 0 }
}
