// Tests the HTTP listener over real sockets: framing, limits, keep-alive, shutdown, and a port that is in use.

import Foundation
import JSON
import Synchronization
import Testing

@testable import HTTPServer
@testable import TestSupport

#if canImport(Glibc)
import Glibc
#elseif canImport(Musl)
import Musl
#else
import Darwin
#endif

@Suite("HTTP server")
struct HTTPServerTests {
    private func withAPIServer(_ body: (Int, APIFixture) async throws -> Void) async throws {
        let fixture = try APIFixture()
        let api = fixture.api
        try await withListener(handler: { await api.respond(to: $0) }) { port, _ in try await body(port, fixture) }
    }

    @Test("requests on a keep-alive connection get responses in order, with length and date")
    func keepAlive() async throws {
        try await withAPIServer { port, _ in
            let create = #"{"title":"über","content":"c"}"#
            let responses = try await RawClient.exchange(
                port: port, responses: 3,
                [
                    "POST /api/v1/memories HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
                        + "Content-Length: \(create.utf8.count)\r\nX-Agent-Id: alice\r\n\r\n\(create)",
                    "GET /api/v1/memories?limit=1 HTTP/1.1\r\nhost: x\r\n\r\n",
                    "GET /nothing HTTP/1.1\r\nHost: x\r\n\r\n",
                ])
            #expect(responses.map(\.status) == [201, 200, 404])
            #expect(responses[0].header("content-type") == "application/json")
            #expect(responses[0].header("etag") == "\"2\"")
            #expect(responses[0].header("vary")?.hasPrefix("origin") == true)
            #expect(responses[0].header("date")?.hasSuffix(" GMT") == true)
            #expect(responses[0].body.contains(#""title":"über""#))
            #expect(responses[1].body.hasPrefix(#"{"count":1,"memories":[{"#))
            #expect(responses[2].header("content-length") == "0")
        }
    }

    @Test("pipelined requests get responses in order")
    func pipelining() async throws {
        try await withAPIServer { port, _ in
            let one = "GET /api/v1/health HTTP/1.1\r\nHost: x\r\n\r\n"
            let two = "GET /api/v1/capabilities HTTP/1.1\r\nHost: x\r\n\r\n"
            let responses = try await RawClient.exchange(port: port, responses: 2, [one + two])
            #expect(responses.count == 2)
            #expect(responses[0].body.contains("ai-memory"))
            #expect(responses[1].body.contains("schema_version"))
        }
    }

    @Test("a chunked body is reassembled")
    func chunked() async throws {
        try await withAPIServer { port, _ in
            let head =
                "POST /api/v1/memories HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
                + "Transfer-Encoding: chunked\r\n\r\n"
            let responses = try await RawClient.exchange(
                port: port, responses: 1,
                [head, "a\r\n{\"title\":\"\r\n", "13\r\nt\",\"content\":\"c\"}  \r\n", "0\r\n\r\n"])
            #expect(responses[0].status == 201, "\(responses[0].body)")
        }
    }

    @Test("a declared length over the limit returns 413 before the body is sent")
    func declaredTooLarge() async throws {
        try await withAPIServer { port, fixture in
            let responses = try await RawClient.exchange(
                port: port, responses: 1,
                [
                    "POST /api/v1/memories HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
                        + "Expect: 100-continue\r\nContent-Length: 99999999999\r\n\r\n"
                ])
            #expect(responses[0].status == 413)
            #expect(responses[0].body.hasPrefix("Failed to buffer the request body: "))
            #expect(fixture.service.submitted.isEmpty)
        }
    }

    @Test("a chunked body that exceeds the limit returns 413, and the connection stays usable")
    func chunkedTooLarge() async throws {
        try await withAPIServer { port, _ in
            let chunk = "8000\r\n" + String(repeating: "x", count: 0x8000) + "\r\n"
            let responses = try await RawClient.exchange(
                port: port, responses: 2,
                [
                    "POST /api/v1/memories HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
                        + "Transfer-Encoding: chunked\r\n\r\n"
                ] + Array(repeating: chunk, count: 65) + [
                    "0\r\n\r\nGET /api/v1/health HTTP/1.1\r\nHost: x\r\n\r\n"
                ])
            #expect(responses.map(\.status) == [413, 200])
        }
    }

    @Test("Expect: 100-continue gets a 100 response before the final one")
    func expectContinue() async throws {
        try await withAPIServer { port, _ in
            let body = #"{"title":"t","content":"c"}"#
            let responses = try await RawClient.exchange(
                port: port, responses: 2,
                [
                    "POST /api/v1/memories HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
                        + "Expect: 100-continue\r\nContent-Length: \(body.utf8.count)\r\n\r\n", body,
                ])
            #expect(responses.map(\.status) == [100, 201])
        }
    }

    @Test("HEAD returns the content length without a body")
    func head() async throws {
        try await withAPIServer { port, _ in
            let responses = try await RawClient.exchange(
                port: port, responses: 2,
                [
                    "HEAD /api/v1/health HTTP/1.1\r\nHost: x\r\n\r\n",
                    "GET /api/v1/health HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n",
                ], headAt: [0])
            #expect(responses[0].body.isEmpty)
            #expect(responses[0].header("content-length") == responses[1].header("content-length"))
        }
    }

    @Test("oversized headers and garbage are refused, and the server keeps running")
    func garbage() async throws {
        try await withAPIServer { port, _ in
            let large = "GET / HTTP/1.1\r\nHost: x\r\nX-Large: \(String(repeating: "x", count: 100_000))\r\n\r\n"
            let many = "GET / HTTP/1.1\r\nHost: x\r\n" + (0..<200).map { "X-\($0): y\r\n" }.joined() + "\r\n"
            for text in [large, many, "\u{0}\u{1}\u{2}garbage\r\n\r\n", "GET\r\n\r\n"] {
                let responses = try await RawClient.exchange(port: port, responses: 1, [text])
                #expect(responses.isEmpty || responses[0].status == 400)
            }
            let alive = try await RawClient.exchange(
                port: port, responses: 1, ["GET /api/v1/health HTTP/1.1\r\nHost: x\r\n\r\n"])
            #expect(alive[0].status == 200)
        }
    }

    @Test(
        "a connection closes after the response with Connection: close, and by default in HTTP/1.0",
        arguments: [
            "GET /api/v1/health HTTP/1.0\r\n\r\n", "GET /api/v1/health HTTP/1.0\r\nHost: x\r\n\r\n",
            "GET /api/v1/health HTTP/1.1\r\nHost: x\r\nConnection: Close\r\n\r\n",
        ])
    func closes(_ request: String) async throws {
        try await withAPIServer { port, _ in
            // A second response never arrives, so the exchange returns only when the server closes.
            let responses = try await RawClient.exchange(port: port, responses: 2, [request])
            #expect(responses.map(\.status) == [200])
        }
    }

    @Test("an HTTP/1.0 connection stays open with Connection: keep-alive")
    func keptOnRequest() async throws {
        try await withAPIServer { port, _ in
            let request = "GET /api/v1/health HTTP/1.0\r\nConnection: keep-alive\r\n\r\n"
            let responses = try await RawClient.exchange(port: port, responses: 2, [request, request])
            #expect(responses.map(\.status) == [200, 200])
        }
    }

    @Test("HTTP/1.1 with no Host header or two returns 400 in order, and later requests are not read")
    func hosts() async throws {
        try await withAPIServer { port, _ in
            let good = "GET /api/v1/health HTTP/1.1\r\nHost: x\r\n\r\n"
            for head in ["\r\n", "Host: x\r\nHost: y\r\n\r\n"] {
                let responses = try await RawClient.exchange(
                    port: port, responses: 3, [good + "GET /api/v1/health HTTP/1.1\r\n" + head + good])
                #expect(responses.map(\.status) == [200, 400])
            }
        }
    }

    @Test("the handler gets path, query and repeated header names as sent")
    func translation() async throws {
        let box = RequestBox()
        try await withListener(
            handler: { request in
                box.seen.withLock { $0.append(request) }
                return APIResponse(status: 204)
            }
        ) { port, _ in
            _ = try await RawClient.exchange(
                port: port, responses: 2,
                [
                    "PURGE /a%2Fb/c?x=1&y=%20?z HTTP/1.1\r\nHost: x\r\nX-One: 1\r\nx-one: 2\r\n\r\n",
                    "GET http://example.org/p?q HTTP/1.1\r\nHost: x\r\n\r\n",
                ])
        }
        let requests = box.seen.withLock { $0 }
        try #require(requests.count == 2)
        #expect(requests[0].method == "PURGE")
        #expect(requests[0].path == "/a%2Fb/c")
        #expect(requests[0].rawQuery == "x=1&y=%20?z")
        #expect(requests[0].headers["X-ONE"] == "1")
        #expect(requests[1].path == "/p")
        #expect(requests[1].rawQuery == "q")
    }

    @Test("an idle connection is closed by the server")
    func idle() async throws {
        try await withListener(
            options: HTTPServerOptions(idleTimeoutSeconds: 1), handler: { _ in APIResponse(status: 204) }
        ) { port, _ in
            // The request is never completed, so the read ends only when the server closes.
            let responses = try await RawClient.exchange(port: port, responses: 1, ["GET / HT"])
            #expect(responses.isEmpty)
        }
    }

    @Test("stopping lets a running request finish")
    func gracefulStop() async throws {
        let (entered, enter) = AsyncStream.makeStream(of: Void.self)
        let (released, release) = AsyncStream.makeStream(of: Void.self)
        try await withListener(
            handler: { _ in
                enter.yield()
                for await _ in released { break }
                return APIResponse(status: 200, body: Array("done".utf8))
            }
        ) { port, server in
            async let responses = RawClient.exchange(port: port, responses: 1, ["GET / HTTP/1.1\r\nHost: x\r\n\r\n"])
            for await _ in entered { break }
            async let stopped: Void = server.stop()
            release.yield()
            let finished = try await responses
            try await stopped
            #expect(finished.first?.status == 200)
            #expect(finished.first?.body == "done")
            // The port is now closed, or another test's listener has taken it.
            var later: [String] = []
            do {
                let responses = try await RawClient.exchange(
                    port: port, responses: 1, ["GET / HTTP/1.1\r\nHost: x\r\n\r\n"])
                later = responses.map(\.body)
            } catch is RawClient.Failure {}
            #expect(!later.contains("done"))
        }
    }

    @Test("localhost binds to 127.0.0.1 even if it resolves to ::1 first, and other hosts are unchanged")
    func localhost() {
        #expect(["localhost", "LocalHost"].map(HTTPServer.bindHost) == ["127.0.0.1", "127.0.0.1"])
        #expect(["::1", "0.0.0.0", "node-1"].map(HTTPServer.bindHost) == ["::1", "0.0.0.0", "node-1"])
    }

    @Test("a port in use is an error that names the address")
    func portInUse() async throws {
        try await withListener(handler: { _ in APIResponse(status: 204) }) { port, _ in
            let second = HTTPServer(host: "127.0.0.1", port: port) { _ in APIResponse(status: 204) }
            do {
                try await second.run()
                Issue.record("the second listener started")
            } catch let error as HTTPServerError {
                #expect(error.description.hasPrefix("cannot listen on 127.0.0.1:\(port): "))
                #expect(error.description.contains("in use"))
            }
        }
    }
}

/// Collects the requests that a test's handler receives.
private final class RequestBox: Sendable {
    let seen = Mutex<[APIRequest]>([])
}
