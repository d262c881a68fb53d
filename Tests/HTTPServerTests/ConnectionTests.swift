import Foundation
import NIOCore
import Synchronization
import Testing

@testable import HTTPServer
@testable import TestSupport

/// Clients that disconnect, stall, send garbage or do not read, and responses that are streams or files.
@Suite(.serialized) struct ConnectionTests {
    private static let get = "GET / HTTP/1.1\r\nHost: x\r\n\r\n"
    private static let megabyte = [UInt8](repeating: UInt8(ascii: "x"), count: 1 << 20)
    private static let plain: HTTPServer.Handler = { _ in .text(200, "done") }

    private static func streaming(_ stream: @escaping @Sendable (BodyWriter) async throws -> Void) -> HTTPServer.Handler
    {
        { _ in
            var response = APIResponse(status: 200)
            response.stream = stream
            return response
        }
    }

    @Test func `a client that half-closes its connection still gets complete responses`() async throws {
        let (released, release) = AsyncStream.makeStream(of: Void.self)
        let handler: HTTPServer.Handler = { _ in
            for await _ in released {}
            return .text(200, "done")
        }
        try await withListener(handler: handler) { port, _ in
            let client = try await PausedClient(port: port, Self.get + Self.get)
            try await client.channel.close(mode: .output).get()
            // Once the listener has responded to a later client, it has seen the first client's end of input.
            _ = try await RawClient.exchange(port: port, responses: 1, ["garbage\r\n\r\n"])
            release.finish()
            let responses = try await client.readToEnd().components(separatedBy: "done")
            #expect(responses.map { $0.prefix(17) } == [responses[0].prefix(17), responses[0].prefix(17), ""])
            #expect(responses[0].hasPrefix("HTTP/1.1 200 OK\r\n"))
        }
    }

    @Test(arguments: [false, true])
    func `a body above the limit is received only if its head is allowed one`(isChunked: Bool) async throws {
        var options = HTTPServerOptions()
        options.bodyBytesMax = 4
        options.allowsLargeBody = { $0.path == "/large" }
        let body =
            isChunked ? "Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n" : "Content-Length: 5\r\n\r\nhello"
        let tooLarge = "Content-Length: \(APIRequest.largeBodyBytesMax + 1)\r\n\r\n"
        let requests = [("/large", body), ("/other", body), ("/large", tooLarge)].map {
            "POST \($0) HTTP/1.1\r\nHost: x\r\n\($1)"
        }
        let handler: HTTPServer.Handler = { .text($0.bodyExceedsLimit ? 413 : 200, "\($0.body.count)") }
        try await withListener(options: options, handler: handler) { port, _ in
            let responses = try await RawClient.exchange(port: port, responses: 3, requests)
            #expect(responses.map { "\($0.status) \($0.body)" } == ["200 5", "413 0", "413 0"])
        }
    }

    @Test func `a handler can see that its client has disconnected`() async throws {
        let (released, release) = AsyncStream.makeStream(of: Void.self)
        let seen = Mutex<ClientPresence?>(nil)
        let handler: HTTPServer.Handler = { request in
            seen.withLock { $0 = request.client }
            for await _ in released {}
            return APIResponse(status: 204)
        }
        try await withListener(handler: handler) { port, _ in
            let client = try await PausedClient(port: port)
            defer { release.finish() }
            try await waitUntil("the request arrives") { seen.withLock { $0?.hasLeft == false } }
            client.disconnect()
            try await waitUntil("the client is known to be gone") { seen.withLock { $0?.hasLeft == true } }
        }
    }

    @Test(arguments: [
        "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        "Content-Length: 1\r\nContent-Length: 2\r\n\r\nab",
        "Content-Length: -1\r\n\r\n", "Transfer-Encoding: chunked\r\n\r\nzz\r\n", "Transfer-Encoding: gzip\r\n\r\n",
    ])
    func `ambiguous framing returns 400 after earlier responses and closes the connection`(
        rest: String
    ) async throws {
        try await withListener(handler: Self.plain) { port, _ in
            let bytes = Self.get + "POST / HTTP/1.1\r\nHost: x\r\n" + rest + Self.get
            let responses = try await RawClient.exchange(port: port, responses: 3, [bytes])
            #expect(responses.map(\.status) == [200, 400])
        }
    }

    @Test func `a long pipeline gets all responses in order, across the server's pauses`() async throws {
        try await withListener(handler: { .text(200, $0.path) }) { port, _ in
            let paths = (0..<100).map { "/\($0)" }
            let requests = paths.map { "GET \($0) HTTP/1.1\r\nHost: x\r\n\r\n" }.joined()
            let responses = try await RawClient.exchange(port: port, responses: paths.count, [requests])
            #expect(responses.map(\.body) == paths)
        }
    }

    @Test func `a request with an Upgrade header is served, and the connection is then closed`() async throws {
        try await withListener(handler: { .json(200, $0.body) }) { port, _ in
            let offer =
                "POST / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: h2c\r\nContent-Length: 2\r\n\r\n{}"
            let responses = try await RawClient.exchange(port: port, responses: 2, [offer])
            #expect(responses.map(\.body) == ["{}"] && responses.first?.header("connection") == "close")
        }
    }

    @Test func `a line break in a response header value cannot inject another header`() async throws {
        try await withListener(handler: { _ in APIResponse(status: 200, headers: APIHeaders([("a", "1\r\nb: 2")])) }) {
            port, _ in
            let response = try #require(try await RawClient.exchange(port: port, responses: 1, [Self.get]).first)
            #expect(response.header("a") == "1  b: 2" && response.header("b") == nil)
        }
    }

    @Test(arguments: [
        ("GET / HTTP/1.1", false, "2\r\nab\r\n1\r\nc\r\n0\r\n\r\n"), ("GET / HTTP/1.1", true, "2\r\nab\r\n1\r\nc\r\n"),
        ("GET / HTTP/1.0", false, "abc"), ("HEAD / HTTP/1.1", false, ""),
    ])
    func `a stream's framing matches the request, and a failed stream has no final chunk`(
        line: String, fails: Bool, body: String
    ) async throws {
        let handler = Self.streaming { writer in
            for chunk in ["ab", "", "c"] { try await writer.write(Array(chunk.utf8)) }
            if fails { throw CancellationError() }
        }
        try await withListener(handler: handler) { port, _ in
            let text = try await PausedClient(port: port, line + "\r\nHost: x\r\nConnection: close\r\n\r\n").readToEnd()
            #expect(text.splitOnce("\r\n\r\n")?.after == body)
        }
    }

    @Test func `a stream respects backpressure, and a client that never reads is disconnected`() async throws {
        var options = HTTPServerOptions()
        options.sendTimeoutSeconds = 1
        let progress = Mutex((megabytes: 0, hasEnded: false))
        let handler = Self.streaming { writer in
            defer { progress.withLock { $0.hasEnded = true } }
            for _ in 0..<500 {
                try await writer.write(Self.megabyte)
                progress.withLock { $0.megabytes += 1 }
            }
        }
        try await withListener(options: options, handler: handler) { port, server in
            let client = try await PausedClient(port: port)
            defer { client.disconnect() }
            try await waitUntil("the stream ends") { progress.withLock { $0.hasEnded } }
            #expect(progress.withLock { $0.megabytes } < 64)
            try await waitUntil("nothing is left") { try await server.load() == (0, 0) }
        }
    }

    @Test(arguments: [false, true])
    func `unread responses use bounded memory and are dropped once they have stalled`(
        isStalled: Bool
    ) async throws {
        var options = HTTPServerOptions()
        (options.heldBytesMax, options.stallMilliseconds) = (100 << 20, isStalled ? 0 : 600_000)
        let large = [UInt8](repeating: UInt8(ascii: "x"), count: 64 << 20)
        try await withListener(options: options, handler: { _ in APIResponse(status: 200, body: large) }) {
            port, server in
            let silent = try await PausedClient(port: port)
            defer { silent.disconnect() }
            try await waitUntil("the first response is buffered") { try await server.load().heldBytes > large.count }
            try await waitUntil("the second client is served or refused") {
                let text = try await PausedClient(port: port).readToEnd()
                return isStalled ? text.utf8.count > large.count : text.hasPrefix("HTTP/1.1 503")
            }
            let isWhole = try await silent.readToEnd().utf8.count > large.count
            #expect(isWhole == !isStalled)
        }
    }

    @Test func `idle or incomplete connections leak nothing and do not delay a stop`() async throws {
        try await withListener(handler: Self.plain) { port, server in
            for round in 0..<200 {
                try await PausedClient(port: port, String(Self.get.prefix(round % 20))).disconnect()
            }
            let silent = try await PausedClient(port: port, "")
            _ = try await PausedClient(port: port).readToEnd()
            try await waitUntil("only the silent one is left") { try await server.load().connections == 1 }
            async let stopped: Void = server.stop()
            #expect(try await silent.readToEnd().isEmpty)
            try await stopped
        }
    }

    @Test func `cancelling the listener while clients connect closes all connections`() async throws {
        for _ in 0..<20 {
            let (ports, bound) = AsyncStream.makeStream(of: Int.self)
            let server = HTTPServer(host: "127.0.0.1", port: 0, onBound: { bound.yield($0) }, handler: Self.plain)
            let running = Task { try await server.run() }
            let port = try #require(await ports.first { _ in true })
            var clients: [PausedClient] = []
            for _ in 0..<10 { clients.append(try await PausedClient(port: port, Self.get)) }
            running.cancel()
            try await running.value
            for client in clients { _ = try await client.readToEnd() }
        }
    }

    @Test func `a static file has a content type and an ETag, and no other path reaches it`() async throws {
        let files = StaticFiles(["/console/index.html": Array("<p>".utf8)])
        try await withListener(handler: { files.respond(to: $0) ?? APIResponse(status: 404) }) { port, _ in
            func fetch(_ line: String, _ header: String = "") async throws -> RawClient.Response {
                try #require(
                    try await RawClient.exchange(
                        port: port, responses: 1, ["\(line) HTTP/1.1\r\nHost: x\r\n\(header)\r\n"]
                    ).first)
            }
            let page = try await fetch("GET /console/")
            #expect(page.body == "<p>" && page.header("content-type") == "text/html; charset=utf-8")
            #expect(try await fetch("GET /console/", "If-None-Match: W/\(page.header("etag") ?? "")\r\n").status == 304)
            #expect(try await fetch("GET /console/", "If-None-Match: \"other\"\r\n").status == 200)
            #expect(try await fetch("GET /console/../console/index.html").status == 404)
            #expect(try await fetch("PUT /console/").status == 405)
        }
    }
}
