import JSON
import Logging
import MnemeHTTPClient
import MnemeStore
import NIOCore
import NIOPosix
import TestFiles
import Testing

@testable import HTTPServer
@testable import Server
@testable import TestSupport

/// A real node below `FeatureLevel.min` serves no read and no write, and serves once it has raised the level.
struct GateTests {
    /// The routes and tools that answer these requests without reading a row or proposing a command.
    private static let independentOfStore: Set<String> = [
        "GET /livez", "GET /readyz", "GET /api/v1/health", "GET /cluster/v1/status",
        "GET /metrics", "GET /api/v1/metrics", "GET /cluster/v1/metrics",
        "GET /cluster/v1/members", "POST /cluster/v1/transfer", "GET /cluster/v1/model", "GET /cluster/v1/digests",
        "GET /api/v1/capabilities", "memory_capabilities", "GET /api/v2/openapi.json", "POST /mcp",
        "GET /api/v2/whoami", "GET /cluster/v1/keys", "DELETE /cluster/v1/keys/{id}",
        "POST /cluster/v1/keys/{id}/rotate", "GET /cluster/v1/backup",
        "DELETE /cluster/v1/members/{id}", "POST /cluster/v1/members/{id}/promote", "POST /cluster/v1/change",
        // This node is in no fleet, and has no model.
        "GET /fleet/v1/status", "POST /fleet/v1/shards", "POST /fleet/v1/shards/{name}/replace",
        "DELETE /fleet/v1/shards/{name}",
        "GET /api/v2/shards", "POST /api/v2/owners", "POST /api/v1/check_duplicate", "memory_check_duplicate",
        "memory_expand_query", "memory_auto_tag", "memory_detect_contradiction",
    ]

    @Test(arguments: [UInt16(0), 2, 16])
    func `every route and tool is refused unless it needs no store`(level: UInt16) async throws {
        let directory = try TestDirectory()
        try await Self.withNode(in: directory, levels: level...level) { node in
            try await waitUntil("the node leads at level \(level)") {
                let members = await node.call("GET /cluster/v1/members", by: nil).json
                let status = await node.call("GET /cluster/v1/status", by: nil).json
                return members["feature_level"] == .integer(Int64(level)) && status["role"] == "leader"
                    && status["applied_index"] == status["last_index"]
            }
            let before = await node.expect(200, "GET /cluster/v1/status", by: nil)
            let reason = level == 0 ? "not caught up" : "has feature level \(level)"
            let impatient = node.with("X-Max-Wait-Ms", "2")
            for entry in try PermissionTableTests.entries() {
                let response = await PermissionTableTests.call(entry, impatient, by: nil)
                #expect(response.status != 500, "\(entry.name): \(response.text)")
                // The command line of 0.7.0 takes these words for a store that has no records.
                #expect(!response.text.contains("needs feature level"), "\(entry.name)")
                if Self.independentOfStore.contains(entry.name) { continue }
                // MCP reports a failure in its result. On a busy machine, the read barrier may time out first.
                let isRefused =
                    response.status == 503 || [reason, "within 2 ms"].contains { response.text.contains($0) }
                #expect(isRefused, "\(entry.name): \(response.status) \(response.text)")
            }
            let stale = await impatient.with("X-Consistency", "stale").expect(503, "GET memories", by: nil)
            #expect(stale.text.contains(reason))
            await node.expect(200, "GET /api/v1/health", by: nil)
            await node.expect(200, "GET /metrics", by: nil)
            let after = await node.expect(200, "GET /cluster/v1/status", by: nil)
            let lastIndex = try #require(before["last_index"]?.integerValue)
            #expect(after["last_index"]?.integerValue == lastIndex)

            await node.expect(200, "GET /livez", by: nil)
            let readiness = await node.expect(503, "GET /readyz?allow_busy=true", by: nil)
            #expect(readiness["reason"] == (level == 0 ? "catching_up" : "upgrading"))
            if level > 0 { #expect(after["health"]?["state"] == "unavailable") }
        }
        try await Self.withNode(in: directory, levels: FeatureLevel.min...FeatureLevel.max) { node in
            await node.expect(201, "POST /api/v2/remember", "{'content':'We deploy on Fridays'}", by: nil)
            #expect(await node.expect(200, "GET recall?context=deploy", by: nil)["count"] == 1)
            await node.expect(200, "GET /readyz", by: nil)
        }
    }

    private static func withNode(
        in directory: TestDirectory, levels: ClosedRange<UInt16>, _ body: (KeyedNode) async throws -> Void
    ) async throws {
        let flags = ServeFlags(dataDirectory: directory.path + "/data", host: "127.0.0.1", port: 0)
        var configuration = try ServeConfiguration(flags: flags, bootstrap: nil)
        configuration.listen = nil
        configuration.reranker.use = .off
        configuration.featureLevels = levels
        var logger = Logger(label: "gate")
        logger.logLevel = .error
        let server = NodeServer(configuration: configuration, logger: logger, openEmbedder: { _ in nil })
        let stop = AsyncStream.makeStream(of: Void.self)
        let ports = AsyncStream.makeStream(of: Int.self)
        let running = Task {
            defer { ports.continuation.finish() }
            return try await server.run(until: stop.stream) { ports.continuation.yield($0) }
        }
        for await port in ports.stream.prefix(1) {
            var node = try KeyedNode()
            node.remote = { await send($0, to: port) }
            do { try await body(node) } catch { Issue.record(error) }
        }
        stop.continuation.finish()
        _ = try await running.value
    }

    private static func send(_ request: APIRequest, to port: Int) async -> APIResponse {
        let target = request.path + (request.rawQuery.map { "?" + $0 } ?? "")
        var bytes = ByteBuffer(string: "\(request.method) \(target) HTTP/1.1\r\nhost: 127.0.0.1:\(port)\r\n")
        for field in request.headers.fields { bytes.writeString("\(field.name): \(field.value)\r\n") }
        bytes.writeString("content-length: \(request.body.count)\r\nconnection: close\r\n\r\n")
        bytes.writeBytes(request.body)
        let connection = KeptConnection(
            to: Endpoint(host: "127.0.0.1", port: port), security: nil, responseBytesMax: 1 << 20,
            on: MultiThreadedEventLoopGroup.singleton.next())
        do {
            let response = try await connection.exchange(bytes, timeoutMilliseconds: 30_000)
            return APIResponse(status: response.status, body: Array(buffer: response.body))
        } catch {
            Issue.record(error, "\(request.method) \(target)")
            return APIResponse(status: 0)
        }
    }
}
