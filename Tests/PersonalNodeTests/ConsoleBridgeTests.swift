import Client
import HTTPServer
import Synchronization
import Testing

@testable import PersonalNode
@testable import TestSupport

/// The console bridge forwards only requests that carry its secret.
struct ConsoleBridgeTests {
    @Test func `only a request with the secret is forwarded, with its If-Match and the node's key`() async throws {
        let echo: HTTPServer.Handler = { request in
            let parts = [
                request.method, request.path, request.rawQuery, request.headers["if-match"],
                request.headers["x-api-key"], String(decoding: request.body, as: UTF8.self),
            ]
            return APIResponse(
                status: 409, headers: APIHeaders([("etag", "\"8\"")]),
                body: Array(parts.map { $0 ?? "-" }.joined(separator: " ").utf8))
        }
        try await withListener(handler: echo) { port, _ in
            let bridge = ConsoleBridge(options: ClientOptions(apiKey: "own")) {
                Endpoint(host: "127.0.0.1", port: port)
            }
            var request = APIRequest(
                method: "PUT", path: "/a", rawQuery: "b=c", headers: APIHeaders([("if-match", "\"7\"")]),
                body: Array("{}".utf8))
            for key in [nil, "", String(bridge.secret.dropLast()), String(bridge.secret.dropLast()) + "x"] {
                request.headers["x-api-key"] = key
                #expect(await bridge.respond(to: request).status == 401)
            }
            request.headers["x-api-key"] = bridge.secret
            let reply = await bridge.respond(to: request)
            #expect(reply.status == 409 && reply.headers["etag"] == "\"8\"")
            #expect(reply.text == #"PUT /a b=c "7" own {}"#)
            request.headers["origin"] = "http://other.example"
            #expect(await bridge.respond(to: request).status == 403)
        }
    }

    @Test func `a response that does not end is forwarded as it arrives, until the browser leaves`() async throws {
        let hasEnded = Atomic(false)
        let watch: HTTPServer.Handler = { _ in
            var response = APIResponse.eventStream(startingWith: Array("first".utf8))
            response.stream = { body in
                defer { hasEnded.store(true, ordering: .relaxed) }
                while true {
                    try await Task.sleep(for: .milliseconds(10))
                    try await body.write(Array("more".utf8))
                }
            }
            return response
        }
        try await withListener(handler: watch) { port, _ in
            let bridge = ConsoleBridge(options: ClientOptions(apiKey: nil)) { Endpoint(host: "127.0.0.1", port: port) }
            let reply = await bridge.respond(
                to: APIRequest(method: "GET", path: "/a", headers: APIHeaders([("x-api-key", bridge.secret)])))
            #expect(reply.text.hasPrefix("first") && reply.headers["content-type"] == "text/event-stream")
            let leavingBrowser = BodyWriter { bytes in
                #expect(bytes.starts(with: "more".utf8))
                throw CancellationError()
            }
            await #expect(throws: CancellationError.self) { try await reply.stream?(leavingBrowser) }
            try await waitUntil("the node sees the disconnect") { hasEnded.load(ordering: .relaxed) }
        }
    }
}
