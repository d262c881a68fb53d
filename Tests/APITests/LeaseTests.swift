import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import MCP
@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// Leases and guarded writes, through the HTTP API and MCP, on a clock that the tests move.
struct LeaseTests {
    private static let path = "/api/v2/leases/team%2Fjob"

    /// A node whose lease timer runs only when a test ticks it.
    private struct Node {
        var keyed: KeyedNode
        let timer: LeaseTimer

        /// - Parameter service: The store of an existing node, for another node of its cluster or for a restart.
        init(_ service: LocalService? = nil) throws {
            keyed = try KeyedNode(ahead: service)
            let (clock, start) = (keyed.clock, ContinuousClock.now)
            timer = LeaseTimer { start + .nanoseconds(clock.nanoseconds - TestClock.start) }
            var options = OperationOptions(clockNanoseconds: { clock.nanoseconds })
            options.leaseTimer = timer
            keyed.api = MemoryAPI(MemoryOperations(service: keyed.service, options: options))
        }

        func pass(seconds: Int64) async throws {
            try await timer.refresh(keyed.service)
            keyed.clock.advance(seconds: seconds)
        }

        @discardableResult
        func acquire(_ status: Int = 200, by agent: String? = nil) async -> Int {
            await keyed.expect(status, "POST \(path)", "{'ttl_secs':10}", by: agent)["token"]?.integerValue ?? 0
        }

        func send(_ status: Int, _ action: String, _ token: Int, by agent: String? = nil) async {
            await keyed.expect(status, "POST \(path)/\(action)", "{'token':\(token)}", by: agent)
        }

        func under(_ token: Int) -> KeyedNode { keyed.with("If-Lease", "team/job/\(token)") }

        /// Applies one attempt of a waiting request, as its node would.
        func wait(_ ticket: String) async throws -> Outcome {
            let command = LeaseCommand(name: "team/job", .acquire(ttlSeconds: 10, ticket: ticket, waits: true))
            let envelope = CommandEnvelope(timeNanoseconds: 0, command: .lease(command), caller: ticket)
            return try await keyed.service.submit(envelope, timeoutMilliseconds: 1_000).outcome
        }

        func line() async -> JSONValue? { await keyed.expect(200, "GET \(path)", by: nil)["waiting"] }
    }

    @Test func `an expired token is refused although nobody took the lease, and never revives`() async throws {
        let node = try Node()
        let token = await node.acquire()
        try await node.pass(seconds: 9)
        await node.send(200, "renew", token)
        try await node.pass(seconds: 9)
        await node.under(token).store(in: "team", by: nil)
        try await node.pass(seconds: 1)
        let refused = await node.under(token).expect(409, "POST memories", "{'title':'t','content':'c'}", by: nil)
        #expect(refused["lease"] == .string("team/job/\(token)"))
        await node.send(409, "renew", token)
        await node.keyed.expect(404, "GET \(Self.path)", by: nil)
        #expect(await node.acquire() > token)
    }

    @Test func `a node that missed a renewal cannot end the lease`() async throws {
        let node = try Node()
        let stalled = try Node(node.keyed.service)
        let token = await node.acquire()
        try await stalled.pass(seconds: 20)
        await node.send(200, "renew", token)
        #expect(try await stalled.timer.report(to: node.keyed.service))
        await stalled.under(token).store(in: "team", by: nil)
    }

    @Test func `a lease ends although every node restarts within its time to live`() async throws {
        let first = try Node()
        let token = await first.acquire()
        for status in [201, 201, 409] {
            let restarted = try Node(first.keyed.service)
            try await restarted.pass(seconds: 4)
            try await restarted.timer.report(to: first.keyed.service, includingUnexpired: true)
            await restarted.under(token).store(status, in: "team", by: nil)
        }
    }

    @Test func `tokens grow and stay exact in JavaScript whatever the clocks say`() async throws {
        let node = try Node()
        var tokens: [Int] = []
        for seconds: Int64 in [0, 0, -1_700_000_000, 9_100_000_000, 0, -7_400_000_000] {
            node.keyed.clock.advance(seconds: seconds)
            tokens.append(await node.acquire())
            await node.send(200, "release", tokens[tokens.count - 1])
        }
        #expect(tokens == Set(tokens).sorted() && tokens.allSatisfy { $0 < 1 << 53 })
    }

    @Test func `a repeated release does not end a newer lease`() async throws {
        let node = try Node()
        let old = await node.acquire()
        let release = node.keyed.with("Idempotency-Key", "k")
        await release.expect(200, "POST \(Self.path)/release", "{'token':\(old)}", by: nil)
        let new = await node.acquire()
        await release.expect(200, "POST \(Self.path)/release", "{'token':\(old)}", by: nil)
        await node.send(409, "release", old)
        await node.send(200, "renew", new)
    }

    @Test func `the line is served in order, and a waiter that is gone never gets the lease`() async throws {
        let node = try Node()
        let token = await node.acquire()
        for ticket in ["gone", "ada", "bo", "ada"] { _ = try await node.wait(ticket) }
        #expect(await node.line() == ["gone", "ada", "bo"])
        await node.send(200, "release", token)
        await node.acquire(409)
        try await node.pass(seconds: 9)
        for ticket in ["bo", "ada"] { #expect(try await node.wait(ticket) == .refused(.leaseAwaited, detail: "gone")) }
        try await node.pass(seconds: 1)
        try await node.timer.report(to: node.keyed.service)
        #expect(try await node.wait("bo") == .refused(.leaseAwaited, detail: "ada"))
        _ = try await node.wait("ada")
        let refused = await node.keyed.expect(409, "POST \(Self.path)", "{'ttl_secs':1}", by: nil)
        #expect(refused["holder"] == "ada")
    }

    @Test func `a waiter whose time is up or whose connection closes leaves no place behind`() async throws {
        let node = try Node()
        await node.acquire()
        await node.keyed.expect(409, "POST \(Self.path)", "{'ttl_secs':1,'wait_secs':1}", by: nil)
        var request = APIRequest(
            method: "POST", path: Self.path, headers: APIHeaders([("content-type", "application/json")]),
            body: Array(#"{"ttl_secs":1,"wait_secs":600}"#.utf8))
        request.client = ClientPresence()
        request.client?.leave()
        #expect(await node.keyed.api.respond(to: request).status == 503)
        #expect(await node.line() == [])
    }

    @Test func `every write refuses an outdated token, and a retry still takes effect once`() async throws {
        let node = try Node()
        let old = await node.acquire()
        let id = await node.under(old).with("Idempotency-Key", "done").store(in: "team", by: nil)
        await node.send(200, "release", old)
        let new = await node.acquire()
        let before = await node.keyed.expect(200, "GET export", by: nil)
        let writes: KeyValuePairs<String, String?> = [
            "POST memories/bulk": "[{'title':'b','content':'c'}]", "PUT memories/\(id)": "{'content':'new'}",
            "DELETE memories/\(id)": nil, "POST import": "{'memories':[\(KeyedNode.row("m", in: "team"))]}",
            "PUT /cluster/v1/registers/r": "1", "POST forget": "{'namespace':'team'}", "POST gc": nil,
            "POST archive": "{'ids':['\(id)']}", "DELETE archive": nil,
            "POST /api/v2/memories/\(id)/erase": nil,
            "POST sync/push": "{'sender_agent_id':'p','memories':[],'deletions':['\(id)']}",
            "POST notify": "{'target_agent_id':'bo','title':'t','payload':'p'}",
        ]
        for (line, body) in writes { await node.under(old).expect(409, line, body, by: nil) }
        #expect(await node.keyed.expect(200, "GET export", by: nil) == before)
        for token in [old, new] {
            #expect(await node.under(token).with("Idempotency-Key", "done").store(in: "team", by: nil) == id)
        }
        await node.under(old).with("Idempotency-Key", "late").store(409, "u", in: "team", by: nil)
        await node.under(new).with("Idempotency-Key", "late").store(201, "u", in: "team", by: nil)
    }

    @Test func `a write under several leases needs all of them`() async throws {
        let node = try Node(LocalService())
        let token = await node.acquire()
        let other = await node.keyed.expect(200, "POST /api/v2/leases/a,b", "{'ttl_secs':60}", by: nil)
        let (first, second) = ("team/job/\(token)", "a,b/\(other["token"]?.text ?? "")")
        var many = ""
        for number in 0..<16 {
            let lease = await node.keyed.expect(200, "POST /api/v2/leases/n\(number)", "{'ttl_secs':60}", by: nil)
            many += "n\(number)/\(lease["token"]?.text ?? ""), "
        }
        let retrying = node.keyed.with("If-Lease", many + first).with("Idempotency-Key", "once")
        let id = await retrying.store(in: "team", by: nil)
        await node.send(200, "release", token)
        #expect(await retrying.store(in: "team", by: nil) == id)
        for list in ["\(first), \(second)", "\(second), \(first)", many + first] {
            let guarded = node.keyed.with("If-Lease", list)
            let refused = await guarded.expect(409, "POST memories", "{'title':'u','content':'c'}", by: nil)
            #expect(refused["lease"] == .string(first))
        }
        for list in ["\(second), ", (0...256).map { "job/\($0)" }.joined(separator: ", ")] {
            await node.keyed.with("If-Lease", list).store(400, in: "team", by: nil)
        }
    }

    @Test func `a guard that cannot be checked is refused`() async throws {
        let node = try Node()
        for value in ["", "job", "job/", "/1", "job/-1", "job/+1", "job/1.0", "a b/1", "job/99999999999999999999"] {
            await node.keyed.with("If-Lease", value).store(400, in: "team", by: nil)
        }
        let token = await node.acquire()
        await node.under(token).with("If-Lease", "other/1").store(400, in: "team", by: nil)
        await node.under(token).expect(400, "GET memories", by: nil)
        await node.under(token).expect(400, "POST /cluster/v1/transfer", "{}", by: nil)
        await node.keyed.with("If-Lease", "team%2Fjob/\(token)").store(in: "team", by: nil)
        for body in ["{'ttl_secs':0}", "{'ttl_secs':86401}", "{'ttl':5}", "{'ttl_secs':1,'wait_secs':86401}"] {
            await node.keyed.expect(400, "POST \(Self.path)", body, by: nil)
        }
    }

    @Test func `a name with a pattern or an unencoded slash is refused`() async throws {
        let node = try Node()
        await node.acquire()
        await node.keyed.expect(400, "GET /api/v2/leases/team/job", by: nil)
        for name in ["team/other", "team%2F**"] {
            await node.keyed.expect(400, "POST /api/v2/leases/\(name)", "{'ttl_secs':5}", by: nil)
        }
    }

    @Test func `a queued write can be approved only until the lease is granted again`() async throws {
        let node = try Node()
        await node.keyed.expect(
            201, "POST namespaces", "{'namespace':'team','governance':{'write':'approve'}}", by: nil)
        let token = await node.acquire()
        let early = await node.under(token).store(202, "early", in: "team", by: nil)
        let late = await node.under(token).store(202, "late", in: "team", by: nil)
        await node.send(200, "release", token)
        let approver = node.keyed.with("X-Agent-Id", "human")
        await approver.expect(200, "POST pending/\(early)/approve", by: nil)
        await node.acquire()
        #expect(await approver.call("POST pending/\(late)/approve", by: nil).text.contains("rejected"))
        let listed = await node.keyed.call("GET memories?namespace=team", by: nil).text
        #expect(listed.contains("early") && !listed.contains("late"))
    }

    @Test func `keys confine leases to their namespaces, and only the holder or an admin ends one`() async throws {
        var node = try Node()
        node.keyed = try await KeyedNode.withRootKey()
        for agent in ["ada", "bo"] { await node.keyed.grant(agent, "write:team/**") }
        await node.keyed.grant("lead", "admin:team/**")
        await node.keyed.grant("other", "admin:other/**")
        let token = await node.acquire(by: "ada")
        await node.acquire(403, by: "other")
        await node.under(token).store(403, in: "other", by: "other")
        await node.under(token + 1).store(403, in: "other", by: "other")
        #expect(await node.keyed.expect(200, "GET /api/v2/leases", by: "other")["leases"] == [])
        #expect(await node.keyed.expect(200, "GET /api/v2/leases", by: "bo")["count"] == 1)
        for action in ["renew", "release"] { await node.send(403, action, token, by: "bo") }
        await node.send(200, "renew", token, by: "ada")
        await node.send(200, "release", token, by: "lead")
    }

    @Test func `one agent gets half of all leases, whatever its process ids`() async throws {
        let node = try Node()
        let entries = (0..<2_000).map { number in
            let command = LeaseCommand(name: "n\(number)", .acquire(ttlSeconds: 9, ticket: "\(number)", waits: false))
            return CommandEnvelope(timeNanoseconds: 0, command: .lease(command), caller: "host:a:pid-\(number)")
        }
        for envelope in entries { _ = try await node.keyed.service.submit(envelope, timeoutMilliseconds: 1_000) }
        await node.keyed.with("X-Agent-Id", "host:a:pid-x").expect(429, "POST \(Self.path)", "{'ttl_secs':1}", by: nil)
        await node.acquire()
    }

    @Test func `MCP offers leases in new profiles only, and honours the argument in all`() async throws {
        let api = try APIFixture()
        func call(_ tool: String, _ arguments: JSONValue, _ profile: String = "team") async -> String {
            let parameters: JSONValue = ["name": .string("memory_" + tool), "arguments": arguments]
            return await api.rpc("tools/call", parameters, at: "/mcp?profile=" + profile).json["result"]?["content"]?
                .arrayValue?.first?["text"]?.stringValue ?? ""
        }
        for (profile, count) in [("core", 7), ("full", 43), ("team", 11), ("all", 47)] {
            let list = await api.rpc("tools/list", at: "/mcp?profile=" + profile)
            #expect(list.json["result"]?["tools"]?.arrayValue?.count == count)
            #expect(list.text.contains("\"lease\"") == (count == 11 || count == 47))
        }
        let lease = try #require(
            JSONValue.parse(await call("lease_acquire", ["name": "job", "ttl_secs": "9"]))["lease"])
        let store: JSONValue = ["title": "t", "content": "c", "lease": lease]
        #expect(await call("store", store).contains("\"id\""))
        #expect(await call("lease_renew", ["lease": lease]).contains("\"ttl_secs\": 9"))
        #expect(await call("lease_release", ["lease": lease]).contains("released"))
        #expect(await call("store", store, "core").contains("is not held"))
        #expect(await call("forget", ["namespace": "global", "lease": lease], "full").contains("is not held"))
        #expect(await call("store", store.adding("lease", 7)).contains("must be NAME/TOKEN"))
    }
}
