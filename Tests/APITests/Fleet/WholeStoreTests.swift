import HTTPServer
import JSON
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// Patterns, ids and requests without a namespace cover every shard that they concern, or are refused.
@Suite struct WholeStoreTests {
    private let node: MoveFixture
    private var fleet: TestFleet { node.fleet }

    init() async throws {
        node = try await MoveFixture()
        try await fleet.place("org/eu", on: "s2")
    }

    @discardableResult
    private func erase(_ id: String, _ status: Int = 202) async throws -> JSONValue {
        try await node.expect(status, "POST /api/v2/memories/\(id)/erase", "{'wait_ms':0}")
    }

    private func hook(_ filter: String) -> String { "{'url':'https://example.com/h','namespace_filter':'\(filter)'}" }

    /// Makes a memory in `final` whose text is in an approved request in `inbox`.
    private func approveAndRelocate() async throws {
        let bob = fleet.node("s1").with("x-agent-id", "bob")
        let id = await bob.store(201, "plan", in: "inbox", by: nil)
        try await node.expect(201, "POST namespaces", "{'namespace':'inbox','governance':{'write':'approve'}}")
        let request = await bob.store(202, "plan", in: "inbox", by: nil)
        try await node.expect(200, "POST pending/\(request)/approve")
        try await node.expect(200, "DELETE namespaces?namespace=inbox")
        try await node.expect(200, "PUT memories/\(id)", "{'namespace':'final'}")
    }

    @Test func `an import names the standards and subscriptions that span shards`() async throws {
        let single = try KeyedNode().with("x-agent-id", "ann")
        for pattern in ["org/**", "home/**"] {
            await single.expect(201, "POST subscriptions", hook(pattern), by: nil)
            await single.expect(
                201, "POST namespaces", "{'namespace':'\(pattern)','governance':{'write':'approve'}}", by: nil)
        }
        let backup = await single.call("GET export", by: nil).json.adding("restores", true)
        let response = await fleet["s3"].send("POST", "/api/v1/import", json: backup.text)
        expectSame(response.json["errors"]?.arrayValue?.map { $0.text.contains("'org/**' spans") }, [true, true])
        expectSame(try node.column("SELECT namespace FROM standards", on: "s1"), ["home/**"])
    }

    @Test func `every shard shows the policies that hold, and the status names one that spans shards`() async throws {
        for pattern in ["team/**", "org/eu/**"] {
            try await node.expect(201, "POST namespaces", "{'namespace':'\(pattern)','governance':{'write':'approve'}}")
        }
        try await fleet.place("team/a", on: "s2")
        for shard in fleet.names {
            for (namespace, names) in [("team/a", []), ("team/b", ["team/**"]), ("org/eu/a", ["org/eu/**"])] {
                let found = try await fleet[shard].operations.standard(of: namespace, .fleet)
                expectSame(found.value.subtrees.map(\.name), names)
            }
        }
        #expect(await fleet.node("s1").call("GET /cluster/v1/status", by: nil).text.contains("'team/**' spans"))
        try await node.expect(200, "DELETE namespaces?namespace=team/**")
        #expect(await !fleet.node("s1").call("GET /cluster/v1/status", by: nil).text.contains("spans"))
    }

    @Test func `a standard is not set over a subtree that is about to leave`() async throws {
        var mover = TestMover(fleet)
        try await mover.begin("team/a", to: "s2")
        try await mover.run(until: .sealed, on: "s2")
        try await node.expect(503, "POST namespaces", "{'namespace':'team/**'}", [("x-max-wait-ms", "30")])
    }

    @Test func `a pattern that spans shards is refused with their names`() async throws {
        for pattern in ["org/**", "**"] {
            expectSame(await node.call("POST subscriptions", hook(pattern)).json["shards"], ["s1", "s2"])
            for route in ["audit?", "undo?agent_id=ann&since=2020-01-01T00:00:00Z&"] {
                expectSame(await node.call("GET /api/v2/\(route)namespace=\(pattern)").json["shards"], ["s1", "s2"])
            }
        }
        try await node.expect(201, "POST subscriptions", hook("org/eu/**"))
        try await node.expect(201, "POST subscriptions", hook("**"), [("x-mneme-shard", "s2")])
    }

    @Test(arguments: ["inbox", "final"])
    func `a move does not separate a memory from the request that wrote it`(moved: String) async throws {
        try await approveAndRelocate()
        var mover = TestMover(fleet)
        try await mover.begin(moved, to: "s2")
        #expect(try await mover.finish().problems.first?.contains("decide and remove it") == true)
    }

    @Test(arguments: [true, false])
    func `an erasure empties the requests on other shards`(byTitle: Bool) async throws {
        var id = try await node.store("plan", in: "inbox")
        try await node.expect(200, "PUT memories/\(id)", "{'namespace':'final'}")
        try await fleet.move("inbox", to: "s2")
        try await node.expect(201, "POST namespaces", "{'namespace':'inbox','governance':{'write':'approve'}}")
        for title in ["plan", "other"] { await fleet.node("s1").store(202, title, in: "inbox", by: nil) }
        if !byTitle {
            id = try #require(node.column("SELECT payload ->> 'id' FROM pending WHERE title = 'plan'", on: "s2").first)
            try await fleet.store(id: id, in: "final")
        }
        try await erase(id)
        expectSame(try node.column("SELECT title FROM pending ORDER BY 1", on: "s2"), ["(removed)", "other"])
    }

    @Test func `an import leaves an id on the shard that has it`() async throws {
        let id = try await node.store("plan")
        let file = "{'memories':[\(KeyedNode.row(id, in: "drafts"))]}"
        let older = try await node.expect(200, "POST import", file)
        #expect(older["skipped"] == 1 && older["errors"] == [])
        #expect(try await node.expect(200, "POST import?on_conflict=replace", file)["errors"] != [])
        try await node.expect(200, "DELETE memories/\(id)")
        #expect(try await node.expect(200, "POST import", file)["errors"] != [])
        fleet.stop("s2")
        try await node.expect(503, "POST import", file)
        fleet.start("s2")
        try await erase(id)
        let afterErasure = try await node.expect(200, "POST import", file)
        expectSame(afterErasure["created"], 0)
        expectSame(afterErasure["skipped"], 1)
        expectSame(afterErasure["errors"], [])
    }

    @Test func `an erasure covers every shard that has the id, and waits for their files`() async throws {
        for namespace in ["drafts", "org/eu"] { try await fleet.store(id: "twin", in: namespace) }
        fleet.stop("s2")
        try await erase("twin", 503)
        fleet.start("s2")
        try await erase("twin")
        try await node.expect(404, "GET memories/twin")
        for (shard, status) in [("s1", 202), ("s2", 200)] {
            let report = ReportScrubCommand(node: 2, report: ScrubReport(finished: fleet[shard].service.index))
            try await fleet.apply(.reportScrub(report), on: shard)
            try await erase("twin", status)
        }
    }

    @Test func `the owner answers for the audit log, and names the other shards`() async throws {
        for query in ["namespace=org/eu", "id=\(try await node.store("plan"))"] {
            let page = try await node.expect(200, "GET /api/v2/audit?\(query)")
            #expect(page["count"] == 1 && page["warning"]?.text.contains("s1, s3") == true)
        }
    }

    @Test func `collection, the archive and aliases cover all shards`() async throws {
        for namespace in ["home", "org/eu"] {
            for title in ["a", "b"] { try await node.store(title, in: namespace, ",'ttl_secs':5") }
            try await node.expect(
                201, "POST entities", "{'canonical_name':'A','namespace':'\(namespace)','aliases':['x']}")
            fleet.advance(seconds: 10)
        }
        expectSame(try await node.expect(200, "POST gc")["expired_deleted"], 4)
        expectSame(try await node.expect(200, "GET archive/stats")["archived_total"], 4)
        let ids = try await node.expect(200, "GET archive").column("id", of: "archived")
        let page = try await node.expect(200, "GET archive?offset=1&limit=2").column("id", of: "archived")
        #expect(ids.count == 4 && page == Array(ids[1...2]))
        expectSame(try await node.expect(200, "GET entities/by_alias?alias=x")["namespace"], "org/eu")
        fleet.stop("s2")
        #expect(
            await fleet.node("s1").rpc("tools/call", "'name':'memory_gc'", by: nil).text.contains("s2 is not counted"))
    }

    @Test func `the owner of a key's grants serves it without a namespace`() async throws {
        let root = fleet.node("s1")
        await root.expect(201, "POST \(KeyedNode.keys)", KeyedNode.body("root", "admin:**"), by: nil)
        await root.grant("eve", "write:org/eu/**")
        await root.store(201, "plan", in: "org/eu", by: "eve")
        let file = await root.expect(200, "GET export", by: "eve")
        #expect(file["count"] == 1 && file["warning"] != nil)
        expectSame(await root.expect(200, "POST import", file.text, by: "eve")["errors"], [])
        expectSame(await root.expect(200, "POST forget", "{'pattern':'plan'}", by: "eve")["deleted"], 1)
        expectSame(await root.expect(200, "DELETE archive", by: "eve")["purged"], 1)
        let refusal = await root.rpc("tools/call", "'name':'memory_archive_purge'", by: "root").text
        #expect(refusal.contains("name a namespace") && !refusal.contains("header"))
    }
}
