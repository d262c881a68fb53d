import Client
import Synchronization
import Testing

@testable import TestSupport

/// The client's behaviour with frozen nodes, proxies and servers that are not Mneme.
@Suite(.timeLimit(.minutes(1))) struct UnreliableEndpointTests {
    private static let stored = #"{"id":"id-1"}"#
    private static let members = #"{"cluster_id":"c","node_id":1,"term":1,"members":[]}"#
    private static let done = #"{"state":"done","cluster":\#(members)}"#
    private let write = StoreRequest(title: "t", content: "c", idempotencyKey: "key-1")

    private static func foreign(_ status: Int, _ body: String = "<html>page</html>") -> ScriptedNode.Reply {
        .raw("HTTP/1.1 \(status) X\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)")
    }

    private func client(_ nodes: [ScriptedNode], milliseconds: Int64 = 3_000) -> MemoryClient {
        MemoryClient(endpoints: nodes.map(\.endpoint), options: ClientOptions(callTimeoutMilliseconds: milliseconds))
    }

    @Test func `frozen nodes at the start of the list get only a share of the timeout`() async throws {
        let frozen = try ScriptedNode { _ in .silence }
        let healthy = try ScriptedNode { _ in .json(201, Self.stored) }
        defer { for node in [frozen, healthy] { node.stop() } }
        _ = try await client([frozen, frozen, healthy]).store(write)
        #expect(healthy.requests.map { $0.headers["idempotency-key"] } == ["key-1"])
    }

    @Test(arguments: [502, 504, 500, 408, 200])
    func `a proxy's response to a write is reported as an unknown outcome`(status: Int) async throws {
        let proxy = try ScriptedNode { _ in Self.foreign(status) }
        defer { proxy.stop() }
        let error = await #expect(throws: ClientError.self) {
            try await client([proxy], milliseconds: 300).store(write)
        }
        let text = error?.description ?? ""
        #expect(text.contains("may or may not have taken effect") && text.contains("key-1"))
        #expect(text.contains("\(proxy.endpoint)") && !text.contains("<html>"))
    }

    @Test(arguments: [404, 502, 401, 301, 200])
    func `a response from a server that is not Mneme is skipped`(status: Int) async throws {
        let other = try ScriptedNode { _ in Self.foreign(status, #"{"error":"not found"}"#) }
        let node = try ScriptedNode { _ in .json(200, #"{"deleted":true}"#) }
        defer { for node in [other, node] { node.stop() } }
        #expect(try await client([other, node]).delete(id: "a") == .deleted)
        #expect(node.requests.count == 1)
    }

    @Test func `a 404 from another server is an error naming the endpoint, not a missing memory`() async throws {
        let other = try ScriptedNode { _ in Self.foreign(404) }
        defer { other.stop() }
        let error = await #expect(throws: ClientError.self) { try await client([other]).memory(id: "a") }
        #expect(
            error?.description.contains("\(other.endpoint): HTTP status 404 from a proxy or another server") == true)
        #expect(other.requests.count == 1)
    }

    @Test func `a membership change is not sent to a frozen node`() async throws {
        let frozen = try ScriptedNode { _ in .silence }
        let node = try ScriptedNode { .json(200, $0.method == "GET" ? Self.members : Self.done) }
        defer { for node in [frozen, node] { node.stop() } }
        let reply = try await client([frozen, node]).changeMembers(priorities: [1: 7], waitMilliseconds: 600_000)
        #expect(reply.isFinished)
        #expect(frozen.requests.map(\.method) == ["GET"])
    }

    @Test(arguments: [true, false])
    func `an unanswered change is sent once and reported as unknown in time`(freezes: Bool) async throws {
        let wasAsked = Mutex(false)
        let node = try ScriptedNode { _ in
            guard wasAsked.withLock({ exchange(&$0, with: true) }) else { return .json(200, Self.members) }
            return freezes ? .silence : Self.foreign(504)
        }
        defer { node.stop() }
        let error = await #expect(throws: ClientError.self) {
            try await client([node], milliseconds: 1_000).removeMember(2, waitMilliseconds: 600_000)
        }
        #expect(error?.description.contains("may have taken effect, or may still do so") == true)
        #expect(node.requests.count { $0.method == "DELETE" } == 1)
    }

    @Test func `a 404 without an applied index counts only after the other endpoints were tried`() async throws {
        let other = try ScriptedNode { _ in .json(404, #"{"error":"no route"}"#) }
        let node = try ScriptedNode { _ in .json(200, #"{"deleted":true}"#) }
        let busy = try ScriptedNode { _ in .json(503, #"{"error":"no leader"}"#) }
        defer { for node in [other, node, busy] { node.stop() } }
        #expect(try await client([other, node]).delete(id: "a") == .deleted)
        #expect(try await client([other, other]).memory(id: "a") == nil)
        await #expect(throws: ClientError.self) { try await client([other, busy], milliseconds: 300).memory(id: "a") }
    }
}
