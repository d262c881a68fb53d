import Client
import Dispatch
import Synchronization
import Testing

@testable import TestSupport

/// The client's failover, retries and typed results, tested against scripted nodes.
@Suite("The client fails over and never retries a write with a different idempotency key", .timeLimit(.minutes(1)))
struct MemoryClientTests {
    private static let stored = #"{"agent_id":"a","id":"id-1","namespace":"n","tier":"mid","title":"t"}"#
    private static let noLeader = #"{"error":"no leader"}"#

    private func client(
        _ endpoints: [Endpoint], attemptMilliseconds: Int64 = 10_000, callMilliseconds: Int64 = 20_000
    ) -> MemoryClient {
        MemoryClient(
            endpoints: endpoints,
            options: ClientOptions(
                agentID: "alice", attemptTimeoutMilliseconds: attemptMilliseconds,
                callTimeoutMilliseconds: callMilliseconds, roundPauseMilliseconds: 5))
    }
    private func receipt(_ result: StoreResult) throws -> StoreReceipt {
        guard case .stored(let receipt) = result else {
            Issue.record("not stored: \(result)")
            throw ClientError.cancelled
        }
        return receipt
    }

    @Test func `remember skips the related memories`() async throws {
        let node = try ScriptedNode { _ in .json(201, #"{"created":true,"id":"id-1","related":[]}"#) }
        defer { node.stop() }
        #expect(try await client([node.endpoint]).remember(content: "Tea") == .remembered(id: "id-1", isNew: true))
        #expect(node.requests.map { $0.body.contains(#""related":false"#) } == [true])
    }

    @Test func `a list that does not confirm its filter or subtree is refused`() async throws {
        let node = try ScriptedNode { _ in .json(200, #"{"memories":[]}"#) }
        defer { node.stop() }
        var filtered = MemoryFilter()
        filtered.metadata = ["user": "ann"]
        var subtree = MemoryFilter(namespace: "users")
        subtree.reachesSubtree = true
        for (filter, name) in [(filtered, "filter"), (subtree, "subtree")] {
            let error = await #expect(throws: ClientError.self) { try await client([node.endpoint]).list(filter) }
            #expect(error?.description.contains("did not confirm the \(name)") == true)
        }
    }

    @Test func `dead, leaderless and silent nodes are skipped, and all attempts use the same key`() async throws {
        let leaderless = try ScriptedNode { _ in .json(503, Self.noLeader, headers: ["Retry-After: 1"]) }
        let silent = try ScriptedNode { _ in .silence }
        let healthy = try ScriptedNode { _ in .json(201, Self.stored, headers: ["ETag: \"9\""]) }
        defer { for node in [leaderless, silent, healthy] { node.stop() } }
        let client = client(
            [try ScriptedNode.deadEndpoint(), leaderless.endpoint, silent.endpoint, healthy.endpoint],
            attemptMilliseconds: 1000)
        let receipt = try receipt(try await client.store(StoreRequest(title: "t", content: "c")))
        #expect(receipt.id == "id-1")
        #expect(receipt.entityTag == "\"9\"")
        #expect(receipt.endpoint == healthy.endpoint)
        try await waitUntil("the silent node has read its request") { !silent.requests.isEmpty }
        let keys = [leaderless, silent, healthy].flatMap(\.requests).map { $0.headers["idempotency-key"] }
        #expect(keys == [receipt.idempotencyKey, receipt.idempotencyKey, receipt.idempotencyKey])
        #expect(healthy.requests.first?.headers["x-agent-id"] == "alice")
        #expect(healthy.requests.first?.body == #"{"content":"c","title":"t"}"#)
    }

    @Test func `the last endpoint that worked is tried first`() async throws {
        let leaderless = try ScriptedNode { _ in .json(503, Self.noLeader) }
        let healthy = try ScriptedNode { _ in .json(200, #"{"count":0,"memories":[]}"#) }
        defer { for node in [leaderless, healthy] { node.stop() } }
        let client = client([leaderless.endpoint, healthy.endpoint])
        for _ in 0..<3 { _ = try await client.list(MemoryFilter()) }
        #expect(leaderless.requests.count == 1)
        #expect(healthy.requests.count == 3)
        #expect(healthy.connectionCount == 1)
    }

    @Test func `the client retries until there is a leader`() async throws {
        let requestCount = Mutex(0)
        let node = try ScriptedNode { _ in
            let number = requestCount.withLock { count -> Int in
                count += 1
                return count
            }
            return number < 4 ? .json(503, Self.noLeader) : .json(201, Self.stored)
        }
        defer { node.stop() }
        _ = try receipt(try await client([node.endpoint]).store(StoreRequest(title: "t", content: "c")))
        #expect(node.requests.count == 4)
        #expect(Set(node.requests.map { $0.headers["idempotency-key"] }).count == 1)
    }

    @Test func `when all endpoints fail, the error lists each with its reason`() async throws {
        let leaderless = try ScriptedNode { _ in .json(503, Self.noLeader) }
        let dead = try ScriptedNode.deadEndpoint()
        defer { leaderless.stop() }
        // With short pauses, the last attempt would get only 50 ms, and a late response would make the outcome unknown.
        let client = MemoryClient(
            endpoints: [dead, leaderless.endpoint],
            options: ClientOptions(callTimeoutMilliseconds: 2_000, roundPauseMilliseconds: 1_000))
        let error = await #expect(throws: ClientError.self) {
            try await client.store(StoreRequest(title: "t", content: "c"))
        }
        let text = error?.description ?? ""
        #expect(text.contains("all 2 endpoints failed"))
        #expect(text.contains("\(dead): cannot connect: connection refused"))
        #expect(text.contains("\(leaderless.endpoint): 503 no leader"))
        #expect(!text.contains("may or may not"))
    }

    @Test func `a last attempt that times out does not hide the node's earlier error`() async throws {
        let requestCount = Mutex(0)
        let node = try ScriptedNode { _ in
            let number = requestCount.withLock { count -> Int in
                count += 1
                return count
            }
            return number == 1 ? .json(503, Self.noLeader) : .silence
        }
        defer { node.stop() }
        let client = client([node.endpoint], callMilliseconds: 1000)
        let error = await #expect(throws: ClientError.self) { try await client.list(MemoryFilter()) }
        #expect(error?.description.contains("503 no leader") == true)
    }

    @Test func `an endpoint that was not tried before the deadline is listed as such`() async throws {
        let silent = try ScriptedNode { _ in .silence }
        let healthy = try ScriptedNode { _ in .json(201, Self.stored) }
        defer { for node in [silent, healthy] { node.stop() } }
        let client = client([silent.endpoint, healthy.endpoint], callMilliseconds: 30)
        let error = await #expect(throws: ClientError.self) { try await client.list(MemoryFilter()) }
        #expect(error?.description.contains("\(healthy.endpoint): not tried before the call timed out") == true)
        #expect(healthy.requests.isEmpty)
    }

    @Test func `an unknown outcome is reported explicitly, with the idempotency key`() async throws {
        let node = try ScriptedNode { _ in .json(503, #"{"error":"outcome unknown","outcome":"unknown"}"#) }
        defer { node.stop() }
        let client = client([node.endpoint], callMilliseconds: 1000)
        let error = await #expect(throws: ClientError.self) {
            try await client.store(StoreRequest(title: "t", content: "c", idempotencyKey: "key-1"))
        }
        #expect(error?.description.contains("may or may not have taken effect") == true)
        #expect(error?.description.contains("key-1") == true)
    }

    @Test func `the client does not retry if every connection is refused`() async throws {
        let endpoints = [try ScriptedNode.deadEndpoint(), try ScriptedNode.deadEndpoint()]
        let begun = ContinuousClock().now
        await #expect(throws: ClientError.self) { try await client(endpoints).list(MemoryFilter()) }
        #expect(ContinuousClock().now - begun < .seconds(10))
    }

    @Test("a rejection is not retried and carries the node's message", arguments: [400, 403, 409, 413, 422, 500])
    func refusal(status: Int) async throws {
        let node = try ScriptedNode { _ in .json(status, #"{"error":"title cannot be empty"}"#) }
        let other = try ScriptedNode { _ in .json(201, Self.stored) }
        defer { for node in [node, other] { node.stop() } }
        let client = client([node.endpoint, other.endpoint])
        await #expect(
            throws: ClientError.refused(endpoint: node.endpoint, status: status, message: "title cannot be empty")
        ) { try await client.store(StoreRequest(title: " ", content: "c")) }
        #expect(other.requests.isEmpty)
    }

    @Test func `plain-text and empty error responses keep their status and message`() async throws {
        let node = try ScriptedNode { request in
            request.target.contains("plain")
                ? .raw("HTTP/1.1 415 U\r\n\(ScriptedNode.vary)\r\nContent-Length: 8\r\n\r\nExpected") : .json(405, "")
        }
        defer { node.stop() }
        let client = client([node.endpoint])
        await #expect(throws: ClientError.refused(endpoint: node.endpoint, status: 415, message: "Expected")) {
            try await client.list(MemoryFilter(namespace: "plain"))
        }
        await #expect(throws: ClientError.refused(endpoint: node.endpoint, status: 405, message: "HTTP status 405")) {
            try await client.list(MemoryFilter())
        }
    }

    @Test func `a keep-alive connection that the node has closed is reopened`() async throws {
        let node = try ScriptedNode { request in
            // The first connection dies when it is used for the second time.
            request.connection == 1 && request.target.contains("second")
                ? .rawThenClose("") : .json(200, #"{"count":0,"memories":[]}"#)
        }
        defer { node.stop() }
        let client = client([node.endpoint])
        _ = try await client.list(MemoryFilter(namespace: "first"))
        _ = try await client.list(MemoryFilter(namespace: "second"))
        #expect(node.connectionCount == 2)
    }

    @Test func `a response that violates the API contract is an error`() async throws {
        let node = try ScriptedNode { request in
            request.method == "POST" ? .json(201, "{}") : .json(200, "[1")
        }
        defer { node.stop() }
        let client = client([node.endpoint])
        for call in [0, 1] {
            let error = await #expect(throws: ClientError.self) {
                if call == 0 {
                    _ = try await client.store(StoreRequest(title: "t", content: "c"))
                } else {
                    _ = try await client.list(MemoryFilter())
                }
            }
            #expect(error?.description.contains("unexpected response from \(node.endpoint)") == true)
        }
    }

    @Test func `a header value cannot contain a line break`() async throws {
        let node = try ScriptedNode { _ in .json(201, Self.stored) }
        defer { node.stop() }
        let client = client([node.endpoint])
        await #expect(throws: ClientError.invalidRequest("the value of Idempotency-Key must be visible ASCII")) {
            try await client.store(StoreRequest(title: "t", content: "c", idempotencyKey: "a\r\nX-Evil: 1"))
        }
        #expect(node.requests.isEmpty)
    }

    @Test func `queries and ids are percent-encoded, and reads carry their consistency`() async throws {
        let node = try ScriptedNode { _ in .json(404, #"{"error":"not found"}"#) }
        defer { node.stop() }
        let client = client([node.endpoint])
        #expect(try await client.memory(id: "a/b ü", consistency: .stale) == nil)
        await #expect(throws: ClientError.self) {
            try await client.search(
                "a&b+c", MemoryFilter(namespace: "x/y", limit: 3, since: "2026-01-01T00:00:00+00:00"))
        }
        #expect(
            node.requests.map(\.target) == [
                "/api/v1/memories/a%2Fb%20%C3%BC",
                "/api/v1/search?q=a%26b%2Bc&namespace=x%2Fy&limit=3&since=2026-01-01T00%3A00%3A00%2B00%3A00",
            ])
        #expect(node.requests.map { $0.headers["x-consistency"] } == ["stale", "linearizable"])
    }

    @Test func `an update that waits for approval is never taken for a finished one`() async throws {
        let node = try ScriptedNode { _ in .json(202, #"{"pending_id":"p1","status":"pending"}"#) }
        defer { node.stop() }
        let (client, change) = (client([node.endpoint]), UpdateRequest(content: "new"))
        do {
            _ = try await client.update(id: "held", change)
            Issue.record("not thrown")
        } catch {
            #expect(error.description.contains("waits for approval as request p1"))
        }
        guard case .queued(let action) = try await client.requestUpdate(id: "held", change) else {
            Issue.record("not queued")
            return
        }
        #expect(action.pendingID == "p1")
    }

    @Test func `delete distinguishes deleted, not found and queued`() async throws {
        let node = try ScriptedNode { request in
            if request.target.hasSuffix("gone") { return .json(404, #"{"error":"not found"}"#) }
            if request.target.hasSuffix("held") { return .json(202, #"{"pending_id":"p1","status":"pending"}"#) }
            return .json(200, #"{"deleted":true}"#)
        }
        defer { node.stop() }
        let client = client([node.endpoint])
        #expect(try await client.delete(id: "here") == .deleted)
        #expect(try await client.delete(id: "gone") == .notFound)
        guard case .queued(let action) = try await client.delete(id: "held") else {
            Issue.record("not queued")
            return
        }
        #expect(action.pendingID == "p1")
        #expect(node.requests.allSatisfy { $0.headers["idempotency-key"]?.count == 32 })
    }

    @Test func `a write without an idempotency key is sent once, even if the connection closes`() async throws {
        let node = try ScriptedNode { request in
            request.method == "GET" ? .json(200, "{}") : .rawThenClose("")
        }
        defer { node.stop() }
        let client = client([node.endpoint])
        // This read makes the write use an existing connection.
        _ = try await client.sendOnce(ClientRequest(method: "GET", target: "/"), to: 0)
        await #expect(throws: ClientError.self) {
            try await client.sendOnce(ClientRequest(method: "POST", target: "/once", body: []), to: 0)
        }
        #expect(node.requests.count { $0.method == "POST" } == 1)
        await #expect(throws: ClientError.self) {
            let keyed = ClientRequest(method: "POST", target: "/keyed", body: [], idempotencyKey: "k")
            _ = try await client.sendOnce(ClientRequest(method: "GET", target: "/"), to: 0)
            return try await client.sendOnce(keyed, to: 0)
        }
        #expect(node.requests.count { $0.target == "/keyed" } == 2)
    }

    @Test func `a refused connection on retry leaves the outcome of the first attempt unknown`() async throws {
        let itself = Mutex<ScriptedNode?>(nil)
        let node = try ScriptedNode { request in
            if request.method == "GET" { return .json(200, "{}") }
            // Simulates a node that applies the write and dies before responding.
            itself.withLock { $0 }?.stop()
            return .rawThenClose("")
        }
        itself.withLock { $0 = node }
        defer { node.stop() }
        let client = client([node.endpoint])
        _ = try await client.sendOnce(ClientRequest(method: "GET", target: "/"), to: 0)
        let error = await #expect(throws: ClientError.self) {
            try await client.sendOnce(
                ClientRequest(method: "POST", target: "/", body: [], idempotencyKey: "k"), to: 0)
        }
        guard case .allEndpointsFailed(_, let key) = error else {
            Issue.record("\(String(describing: error))")
            return
        }
        #expect(key == "k")
    }

    @Test func `an erasure waits for a node that scans without a retry, but not for one that refuses`() async throws {
        let scanned = DispatchSemaphore(value: 0)
        let scanning = try ScriptedNode { _ in
            scanned.wait()
            return .json(200, #"{"erasure":7,"id":"id-1","at":"now"}"#)
        }
        let leaderless = try ScriptedNode { _ in .json(503, Self.noLeader) }
        defer { for node in [scanning, leaderless] { node.stop() } }
        var options = ClientOptions(attemptTimeoutMilliseconds: 100, callTimeoutMilliseconds: 1_000)
        options.erasureScanMilliseconds = 3_600_000
        let both = MemoryClient(endpoints: [scanning.endpoint, leaderless.endpoint], options: options)
        async let report = both.erase(id: "id-1")
        let refused = MemoryClient(endpoints: [leaderless.endpoint], options: options)
        await #expect(throws: ClientError.self) { try await refused.erase(id: "id-1") }
        scanned.signal()
        let number = try await report?.number
        #expect(number == 7)
        #expect(scanning.requests.count == 1)
    }
}
