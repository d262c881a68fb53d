import Testing

@testable import API
@testable import HTTPServer
@testable import TestSupport

/// Responses that depend on the store or on the caller must not be cached.
struct CacheControlTests {
    private func cacheControl(port: Int, _ request: String) async throws -> [String] {
        let responses = try await RawClient.exchange(port: port, responses: 1, [request])
        return try #require(responses.first).headers.filter { $0.name == "cache-control" }.map(\.value)
    }

    @Test(arguments: [false, true])
    func `every route forbids caching, for success and for errors`(isClosed: Bool) async throws {
        let api = isClosed ? try await KeyedNode.withRootKey().api : try KeyedNode().api
        try await withListener(handler: { await api.respond(to: $0) }) { port, _ in
            let others = ["POST /mcp", "GET /unknown", "PATCH /api/v1/memories", "OPTIONS /api/v1/memories"]
            for label in Route.all.map(\.label) + others {
                let line = label.filter { $0 != "{" && $0 != "}" }
                for key in isClosed ? ["", "X-API-Key: mneme_root\r\n"] : [""] {
                    let found = try await cacheControl(port: port, "\(line) HTTP/1.1\r\nHost: x\r\n\(key)\r\n")
                    #expect(found == ["no-store"], "\(line)")
                }
            }
            expectSame(try await cacheControl(port: port, "GET /api/v1/memories HTTP/1.1\r\n\r\n"), ["no-store"])
            expectSame(try await cacheControl(port: port, "GET /console/ HTTP/1.1\r\nHost: x\r\n\r\n"), ["no-cache"])
        }
    }

    @Test func `a streamed response forbids caching`() async throws {
        let handler: HTTPServer.Handler = { _ in
            var response = APIResponse(status: 200)
            response.stream = { try await $0.write([0x41]) }
            return response
        }
        try await withListener(handler: handler) { port, _ in
            expectSame(try await cacheControl(port: port, "GET / HTTP/1.1\r\nHost: x\r\n\r\n"), ["no-store"])
        }
    }
}
