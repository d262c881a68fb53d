import JSON
import Synchronization
import Testing

@testable import API
@testable import HTTPServer
@testable import Operations
@testable import TestSupport

/// Any node of a fleet serves any namespace, and says truthfully when it cannot.
struct ForwardingTests {
    private static let memory = "{'title':'t','content':'c','namespace':'eu/sales'}"
    private let fleet: TestFleet

    init() async throws {
        fleet = try await TestFleet(shards: 3, placing: ["eu": "s2", "us": "s3"]) {
            $1.writeTimeoutMilliseconds = 120_000
        }
    }

    private func rows(on shard: String) throws -> Int {
        try fleet[shard].service.store.read { (reader) throws(StoreError) in try reader.count() }
    }

    @Test func `every node stores into every namespace, and only the owner keeps the row`() async throws {
        for (namespace, owner) in ["eu/sales": "s2", "us": "s3", "europe": "s1"] {
            for asked in fleet.names {
                let body = "{'title':'from \(asked)','content':'c','namespace':'\(namespace)'}"
                let response = await fleet.node(asked).with("x-agent-id", "ann").call("POST memories", body, by: nil)
                #expect(response.status == 201 && response.json["agent_id"] == "ann", "\(response.text)")
                #expect(response.headers["x-mneme-shard"] == owner && response.headers.count("x-mneme-shard") == 1)
                #expect(response.headers.count("vary") == 1)
            }
        }
        #expect(try fleet.names.map(rows) == [3, 3, 3])
        let metrics = await fleet["s1"].send("GET", "/metrics").text
        #expect(metrics.contains(#"mneme_fleet_forwarded_total{shard="s2",result="answered"} 1"#))
    }

    @Test func `conditions, idempotency keys and HEAD work through another shard`() async throws {
        let keyed = { fleet.node($0).with("idempotency-key", "k") }
        let first = await keyed("s1").call("POST memories", Self.memory, by: nil)
        #expect(await keyed("s3").call("POST memories", Self.memory, by: nil).text == first.text)
        let path = "memories/" + (first.json["id"]?.stringValue ?? "")
        let head = await fleet.node("s3").call("HEAD \(path)", by: nil)
        let shown = await fleet.node("s2").call("GET \(path)", by: nil)
        #expect(head.body == [] && head.headers["content-length"] == String(shown.body.count))
        let guarded = fleet.node("s1").with("if-match", try #require(head.headers["etag"]))
        await guarded.expect(200, "PUT \(path)", "{'content':'d'}", by: nil)
        await guarded.expect(409, "PUT \(path)", "{'content':'e'}", by: nil)
    }

    @Test func `each message of an MCP batch goes to its own shard`() async throws {
        let messages = ["eu", "us", "home"].enumerated().map { number, namespace in
            "{'jsonrpc':'2.0','id':\(number),'method':'tools/call','params':{'name':'memory_store',"
                + "'arguments':{'title':'t','content':'c','namespace':'\(namespace)'}}}"
        }
        let response = await fleet.node("s3").call("POST /mcp", "[\(messages.joined(separator: ","))]", by: nil)
        #expect(response.json.arrayValue?.map { $0["id"] } == [0, 1, 2] && !response.text.contains("isError"))
        #expect(try fleet.names.map(rows) == [1, 1, 1])
    }

    @Test func `a node with an old map learns the new one from the former owner`() async throws {
        try await fleet.place("eu", on: "s3", telling: ["s2", "s3"])
        for addresses in [["http://s2", "http://s3"], ["http://s3"]] {
            fleet.network.clearSent()
            let response = await fleet.node("s1").call("POST memories", Self.memory, by: nil)
            #expect(response.status == 201 && response.headers["x-mneme-shard"] == "s3")
            #expect(fleet.network.sent.map(\.address) == addresses)
        }
    }

    @Test func `a write waits for a target that is not active yet, and then gets 503`() async throws {
        try await fleet.place("eu", on: "s3", telling: ["s2"])
        for asked in fleet.names {
            let impatient = fleet.node(asked).with("x-max-wait-ms", "30")
            let response = await impatient.call("POST memories", Self.memory, by: nil)
            #expect(response.status == 503 && response.headers["retry-after"] == "1")
            #expect(response.errorText == OperationError.movingText)
            let tool = await impatient.rpc("tools/call", "'name':'memory_store','arguments':\(Self.memory)", by: nil)
            #expect(tool.headers["x-mneme-mcp"] == "unavailable" && tool.text.contains("being moved"))
        }
        #expect(try fleet.names.map(rows) == [0, 0, 0])

        let map = try #require(fleet["s2"].service.fleet()?.map)
        let attempts = Atomic(0)
        fleet.network.intercept { [fleet] _, _ in
            guard attempts.add(1, ordering: .relaxed).newValue == 3 else { return .delivered }
            await #expect(throws: Never.self) { try await fleet.apply(.fleet(.adopt(.init(map: map))), on: "s3") }
            return .delivered
        }
        defer { fleet.network.intercept(nil) }
        await fleet.node("s1").expect(201, "POST memories", Self.memory, by: nil)
        #expect(try fleet.names.map(rows) == [0, 0, 1])
    }

    @Test func `a read whose subtree leaves after its barrier is served by the new owner`() async throws {
        await fleet.node("s2").store(in: "eu", by: nil)
        fleet["s2"].service.interpose { [fleet] in
            await #expect(throws: Never.self) { try await fleet.place("eu", on: "s3") }
        }
        let response = await fleet.node("s2").call("GET contradictions?namespace=eu", by: nil)
        #expect(response.status == 200 && response.headers["x-mneme-shard"] == "s3")
    }

    @Test func `an unreachable owner has written nothing, and a lost answer is an unknown outcome`() async throws {
        fleet.stop("s2")
        let refused = await fleet.node("s1").call("POST memories", Self.memory, by: nil)
        #expect(refused.status == 503 && refused.headers["retry-after"] == "1" && refused.json["outcome"] == nil)
        #expect(refused.text.contains("shard 's2' cannot be reached"))

        fleet.start("s2")
        fleet.network.intercept { _, _ in .answerLost }
        #expect(await fleet.node("s1").expect(503, "POST memories", Self.memory, by: nil)["outcome"] == "unknown")
        let tool = await fleet.node("s1").rpc("tools/call", "'name':'memory_store','arguments':\(Self.memory)", by: nil)
        #expect(tool.headers["x-mneme-mcp"] == "unknown")
        #expect(await fleet.node("s1").expect(503, "GET archive?namespace=eu", by: nil)["outcome"] == nil)
        #expect(fleet.network.sent.map(\.request.isRepeatable) == [false, false, true])
    }

    @Test func `with the root stopped, the other shards serve their namespaces through each other`() async throws {
        fleet.stop("s1")
        for asked in ["s2", "s3"] {
            let node = fleet.node(asked).with("x-agent-id", "ann")
            let id = await node.store(201, asked, in: "eu", by: nil)
            await node.expect(200, "GET memories/\(id)", by: nil)
            await node.expect(200, "PUT memories/\(id.prefix(8))", "{'content':'d'}", by: nil)
            await node.expect(200, "GET /api/v2/memories/\(id)/history", by: nil)
            await node.expect(200, "POST /api/v2/leases/eu%2F\(asked)", "{'ttl_secs':9}", by: nil)
            await node.expect(200, "DELETE memories/\(id)", by: nil)
            await node.store(503, in: "home", by: nil)
        }
    }

    @Test func `a write that needs two shards is refused with both names`() async throws {
        let node = fleet.node("s1")
        try await fleet.place("eu/deep", on: "s3")
        let (here, other) = (await node.store(in: "eu", by: nil), await node.store(in: "eu/deep", by: nil))
        let lease = await node.expect(200, "POST /api/v2/leases/us%2Fjob", "{'ttl_secs':9}", by: nil)
        let before = fleet.names.map { fleet[$0].service.index }
        let rows = "\(KeyedNode.row("a", in: "eu")),\(KeyedNode.row("b", in: "us"))"
        let puts = ["eu", "us"].map { "{'op':'put','space':['\($0)'],'key':'k','value':1}" }.joined(separator: ",")
        let requests = [
            ("POST links", "{'source_id':'\(here)','target_id':'\(other)'}"),
            ("POST consolidate", "{'ids':['\(here)','\(other)'],'title':'s','summary':'s','namespace':'eu'}"),
            ("POST archive", "{'ids':['\(here)','\(other)']}"), ("PUT memories/\(here)", "{'namespace':'us'}"),
            ("POST namespaces/us/standard", "{'id':'\(here)'}"), ("POST memories/bulk", "[\(rows)]"),
            ("POST import", "{'memories':[\(rows)]}"), ("POST /api/v2/write", "{'steps':[\(puts)]}"),
            ("POST /api/v2/write", "{'steps':[{'op':'delete_prefix','prefix':['eu']}]}"),
        ]
        for (line, body) in requests {
            #expect(await node.expect(409, line, body, by: nil).text.contains("'s2' and 's3'"), "\(line)")
        }
        let promotion = "'name':'memory_promote','arguments':{'id':'\(other)','to_namespace':'eu'}"
        #expect(await node.rpc("tools/call", promotion, by: nil).text.contains("'s2' and 's3'"))
        let guarded = node.with("if-lease", "us/job/\(lease["token"]?.text ?? "")")
        #expect(await guarded.expect(409, "POST memories", Self.memory, by: nil).text.contains("'s2' and 's3'"))
        #expect(fleet.names.map { fleet[$0].service.index } == before)
        await guarded.store(in: "us", by: nil)
    }

    @Test func `X-Mneme-Shard confines a request`() async throws {
        let id = await fleet.node("s1").store(in: "eu", by: nil)
        let whole = await fleet.node("s1").expect(400, "GET export", by: nil)
        #expect(whole["shards"] == ["s1", "s2", "s3"])
        for (shard, count) in ["s1": 0, "s2": 1, "s3": 0] {
            let node = fleet.node("s1").with("x-mneme-shard", shard)
            #expect(await node.expect(200, "GET export", by: nil)["count"] == .count(count))
            await node.expect(count == 1 ? 200 : 404, "GET memories/\(id)", by: nil)
            await node.store(count == 1 ? 201 : 409, in: "eu", by: nil)
            let tool = await node.rpc("tools/call", "'name':'memory_archive_stats'", by: nil)
            #expect(tool.headers["x-mneme-shard"] == shard && !tool.text.contains("isError"))
        }
        await fleet.node("s1").with("x-mneme-shard", "s9").expect(400, "GET export", by: nil)
        let alone = try KeyedNode().with("x-mneme-shard", "s9")
        #expect(await alone.call("GET export", by: nil).headers["x-mneme-shard"] == nil)
        await alone.expect(200, "GET export", by: nil)
    }

    @Test func `a watch of another shard's subtree is passed on while it runs`() async throws {
        let response = await fleet.node("s1").call("GET /api/v2/watch?namespace=eu/**", by: nil)
        let stream = try #require(response.stream)
        let seen = Mutex("")
        let watcher = Task {
            try await stream(BodyWriter { bytes in seen.withLock { $0 += String(decoding: bytes, as: UTF8.self) } })
        }
        defer { watcher.cancel() }
        let id = await fleet.node("s3").store(in: "eu/x", by: nil)
        try await waitUntil("the change arrives") { seen.withLock { $0.contains(id) } }
    }
}
