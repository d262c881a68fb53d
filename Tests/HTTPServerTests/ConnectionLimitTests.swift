import NIOCore
import Testing

@testable import HTTPServer
@testable import TestSupport

/// A listener whose connections are all in use.
@Suite(.timeLimit(.minutes(1))) struct ConnectionLimitTests {
    @Test func `the longest idle connection makes room, and one that waits for a response stays`() async throws {
        var options = HTTPServerOptions(idleTimeoutSeconds: 3_600, headTimeoutSeconds: 3_600)
        options.connectionsMax = 3
        options.stallMilliseconds = 100
        let counters = options.counters
        let (released, release) = AsyncStream.makeStream(of: Void.self)
        let (arrivals, arrival) = AsyncStream.makeStream(of: Void.self)
        let handler: HTTPServer.Handler = { request in
            arrival.finish()
            if request.path == "/slow" { for await _ in released {} }
            return .text(200, "done")
        }
        try await withListener(options: options, handler: handler) { port, _ in
            let busy = try await PausedClient(port: port, "GET /slow HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
            for await _ in arrivals {}
            let older = try await PausedClient(port: port, "")
            try await waitUntil("two are open") { counters.open == 2 }
            let newer = try await PausedClient(port: port, "")
            try await waitUntil("three are open") { counters.open == 3 }
            let fourth = try await PausedClient(port: port, "")
            #expect(try await older.readToEnd() == "")
            try await waitUntil("three are open again") { counters.open == 3 }
            #expect(counters.evicted == 1)
            release.finish()
            #expect(try await busy.readToEnd().hasSuffix("done"))
            newer.disconnect()
            fourth.disconnect()
        }
    }
}
