import HTTPServer
import JSON
import MnemeStore
import Service
import Testing

@testable import TestSupport

/// Which requests wait for a turn, and what happens only after that wait.
@Suite(.timeLimit(.minutes(1))) struct AdmissionTests {
    private static let long = String(repeating: "word ", count: 1_000)
    private static let memory = #"{"title": "t", "content": "\#(long)"}"#
    private static let record = #"{"op": "put", "space": ["s"], "key": "k", "value": "\#(long)", "ttl_secs": 10}"#
    private static let call = #"{"name": "memory_store", "arguments": \#(memory)}"#
    private let node: APIFixture
    /// Fills the node's queue.
    private let earlier: WriteTurn

    init() async throws {
        node = try APIFixture()
        earlier = try await node.service.writeQueue.enter(bytes: 1 << 30, until: .now)
    }

    /// Sends a request that has to wait, and gives it its turn 19 s later.
    private func sendLate(_ path: String, _ body: String) async throws -> APIResponse {
        async let response = node.send("POST", path, json: body)
        while node.service.writeQueue.waitingCount == 0 { try await Task.sleep(for: .milliseconds(1)) }
        node.clock.advance(seconds: 19)
        earlier.end()
        return await response
    }

    @Test(arguments: [
        ("/api/v1/memories", memory), ("/api/v1/memories/bulk", "[\(memory)]"),
        ("/api/v2/write", #"{"steps": [\#(record)]}"#), ("/api/v1/forget", #"{"namespace": "n"}"#),
        ("/mcp", #"{"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": \#(call)}"#),
    ])
    func `a write gets its time at its turn`(path: String, body: String) async throws {
        #expect(try await sendLate(path, body).status < 300)
        let envelope = try #require(node.service.submitted.last)
        #expect(envelope.timeNanoseconds == node.clock.nanoseconds)
        #expect(!"\(envelope.command)".contains(TestClock.startText))
    }

    @Test func `a body is parsed at its turn, and a malformed one frees its room`() async throws {
        #expect(try await sendLate("/api/v1/memories", Self.long).status == 400)
        _ = try await node.service.writeQueue.enter(bytes: 1 << 30, until: .now)
    }

    @Test func `small writes and long queries do not wait, and a larger write waits no longer than it may`() async {
        func status(_ path: String, _ body: String) async -> Int {
            await node.send("POST", path, headers: [("X-Max-Wait-Ms", "100")], json: body).status
        }
        #expect(await status("/api/v1/memories", Self.memory) == 503)
        #expect(node.service.submitted.isEmpty)
        #expect(await status("/api/v1/memories", #"{"title": "t", "content": "c"}"#) == 201)
        #expect(await status("/api/v1/recall", #"{"context": "\#(Self.long)"}"#) == 200)
    }
}
