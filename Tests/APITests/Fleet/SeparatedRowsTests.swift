import HTTPServer
import JSON
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// A fleet answers as one store does when a move has separated a memory from what refers to it.
@Suite struct SeparatedRowsTests {
    private static let undo = "GET /api/v2/undo?agent_id=ann&since=2020-01-01T00:00:00Z"
    private let node: MoveFixture
    private var fleet: TestFleet { node.fleet }

    init() async throws { node = try await MoveFixture() }

    private func setPolicy(_ levels: String) async {
        let rule = "{'pattern':'org/eu','governance':{\(levels)}}"
        await fleet.node("s1").expect(200, "PUT /api/v2/subtrees", rule, by: nil)
    }

    private func register() async throws {
        try await node.expect(201, "POST agents", "{'agent_id':'ann','agent_type':'human'}")
    }

    @Test func `a cursor by descending version is refused only after its own records have moved`() async throws {
        let steps = (1...3).map { "{'op':'put','space':['org','eu'],'key':'\($0)','value':1}" }
        try await node.expect(200, "POST /api/v2/write", "{'steps':[\(steps.joined(separator: ","))]}")
        let read = "{'reads':[{'space':['org','eu'],'order':'version','descending':true,'limit':1"
        let page = try await node.expect(200, "POST /api/v2/read", read + "}]}")["results"]?.arrayValue?.first
        let next = read + ",'cursor':\(page?["cursor"]?.text ?? "")}]}"
        try await fleet.move("home", to: "s2")
        try await node.expect(200, "POST /api/v2/read", next)
        try await fleet.move("org/eu", to: "s2")
        #expect(try await node.expect(400, "POST /api/v2/read", next).text.contains("before a move"))
    }

    @Test func `a revert does not publish a text whose namespace is on another shard`() async throws {
        let id = try await node.store("salary")
        try await node.expect(200, "PUT memories/\(id)", "{'content':'public','namespace':'home'}")
        let versions = try await node.expect(200, "GET /api/v2/memories/\(id)/history")["versions"]?.arrayValue
        try await fleet.move("org/eu", to: "s2")
        let first = try #require(versions?.last?["version"]?.text)
        #expect(await node.call("POST /api/v2/memories/\(id)/revert", "{'version':\(first)}").text.contains("shards"))
        #expect(try await node.expect(200, "GET memories/\(id)")["content"] == "public")
    }

    @Test func `every shard shows the standard of a subtree`() async throws {
        try await node.expect(201, "POST namespaces", "{'namespace':'org/**','governance':{'write':'approve'}}")
        let found = try await node.expect(200, "GET namespaces?namespace=org/eu")
        #expect(found["subtree_policies"]?.arrayValue?.count == 1)
    }

    @Test func `the copy of a cleared standard is not listed during a move`() async throws {
        try await fleet.move("home", to: "s2")
        try await node.expect(201, "POST namespaces", "{'namespace':'org/eu','governance':{'write':'any'}}")
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s2")
        while try node.column("SELECT namespace FROM standards", on: "s2").isEmpty { _ = await mover.round() }
        try await node.expect(200, "DELETE namespaces?namespace=org/eu")
        #expect(try await fleet["s1"].operations.namespacesWithStandard(after: "", limit: 9, .fleet).value.isEmpty)
    }

    @Test func `a standard cannot make another namespace's memory permanent against its policy`() async throws {
        let id = try await node.store("note")
        await setPolicy("'write':'any','promote':'approve'")
        try await node.expect(403, "POST namespaces", "{'namespace':'org/**','id':'\(id)'}")
    }

    @Test(arguments: ["links", "archived_links"])
    func `an import names a link to another shard`(list: String) async throws {
        try await fleet.move("org/eu", to: "s2")
        let link = node.link(try await node.store("a"), try await node.store("b", in: "home"))
        let body = "{'memories':[],'\(list)':[\(link.dropLast()),'created_at':'2026-01-01T00:00:00Z'}]}"
        let report = try await node.expect(200, "POST import", body)
        #expect(report["errors"]?.text.contains("on the shard s1") == true)
    }

    @Test func `the plan of an undo asks the root for a registration`() async throws {
        try await fleet.move("org/eu", to: "s2")
        try await node.store("note")
        await setPolicy("'write':'any','delete':'registered'")
        for action: JSONValue in ["skip", "delete"] {
            let plan = try await node.expect(200, Self.undo + "&namespace=org/eu")
            expectSame(plan["steps"]?.arrayValue?.first?["action"], action)
            try await register()
        }
    }

    @Test func `an approval asks the root whether the requester is registered`() async throws {
        try await fleet.move("org/eu", to: "s2")
        let id = try await node.store("note")
        await setPolicy("'write':'approve'")
        let request = try await node.expect(202, "PUT memories/\(id)", "{'content':'new'}")
        await setPolicy("'write':'registered'")
        let approve = "POST pending/\(try #require(request["pending_id"]?.stringValue))/approve"
        for status in [403, 200] {
            await fleet.node("s2").with("x-agent-id", "bob").expect(status, approve, by: nil)
            try await register()
        }
    }

    @Test func `a history is whole and on one shard in every phase of a move`() async throws {
        let (leaving, staying) = (try await node.store("a", in: "home"), try await node.store("b"))
        try await node.expect(200, "PUT memories/\(leaving)", "{'namespace':'org/eu'}")
        try await node.expect(200, "PUT memories/\(staying)", "{'namespace':'home'}")
        for target in ["s2", "s1"] {
            var mover = TestMover(fleet, pageItemsMax: 1)
            try await mover.begin("org/eu", to: target)
            while await !mover.round() {
                if fleet[target].service.fleet()?.move?.phase == .sealed { continue }
                var (versions, steps) = ([Int](), 0)
                for shard in ["s1", "s2"] {
                    let confined = [("X-Mneme-Shard", shard)]
                    for id in [leaving, staying] {
                        let history = await node.call("GET /api/v2/memories/\(id)/history", nil, confined)
                        if let found = history.json["versions"]?.arrayValue { versions.append(found.count) }
                    }
                    steps += try await node.expect(200, Self.undo, nil, confined)["steps"]?.arrayValue?.count ?? 0
                }
                try #require(versions == [2, 2] && steps == 2)
            }
        }
    }

    @Test func `an erasure names the summaries on other shards`() async throws {
        var ids = [try await node.store("secret", in: "home")]
        for namespace in ["org/eu", "org/us"] {
            let sources = "['\(ids[ids.count - 1])','\(try await node.store("other", in: "home"))']"
            let body = "{'ids':\(sources),'title':'sum','summary':'secret','namespace':'\(namespace)'}"
            ids.append(try #require(await node.expect(201, "POST consolidate", body)["id"]?.stringValue))
        }
        try await fleet.move("org/eu", to: "s2")
        try await fleet.move("org/us", to: "s3")
        let erasure = try await node.expect(202, "POST /api/v2/memories/\(ids[0])/erase", "{'wait_ms':0}")
        expectSame(erasure["derived"], .strings(ids.dropFirst().sorted()))
    }

    @Test(arguments: ["home", "org/eu"])
    func `an erasure reaches the stored responses of an earlier namespace`(moved: String) async throws {
        let id = try await node.store("note", in: "home")
        try await node.expect(200, "PUT memories/\(id)", "{'content':'secret'}", [("Idempotency-Key", "once")])
        try await node.expect(200, "PUT memories/\(id)", "{'namespace':'org/eu'}")
        try await fleet.move(moved, to: "s2")
        try await node.expect(202, "POST /api/v2/memories/\(id)/erase", "{'wait_ms':0}")
        let sql = "SELECT key FROM sessions WHERE instr(outcome, CAST('secret' AS BLOB))"
        for shard in fleet.names { #expect(try node.column(sql, on: shard).isEmpty) }
    }

    @Test func `an erasure names a shard that it could not ask for summaries`() async throws {
        let erase = "POST /api/v2/memories/\(try await node.store("secret"))/erase"
        fleet.stop("s2")
        #expect(try await node.expect(202, erase, "{'wait_ms':0}")["warning"]?.text.contains("s2") == true)
        fleet.start("s2")
        expectSame(try await node.expect(202, erase, "{'wait_ms':0}")["warning"], nil)
    }

    @Test func `an undo skips a deleted standard wherever it has moved`() async throws {
        let (standard, note) = (try await node.store("rules"), try await node.store("note"))
        try await node.expect(201, "POST namespaces", "{'namespace':'org/eu','id':'\(standard)'}")
        for id in [standard, note] {
            await fleet.node("s1").with("x-agent-id", "bot").expect(200, "DELETE memories/\(id)", by: nil)
        }
        for target in ["s2", "s1"] {
            try await fleet.move("org/eu", to: target)
            let plan = try await node.expect(200, Self.undo.replacing("ann", with: "bot") + "&namespace=org/eu")
            expectSame(plan.column("action", of: "steps"), ["revert", "skip"])
            expectSame(plan.column("id", of: "steps"), [note, standard])
        }
    }

    @Test func `an import that skips conflicts leaves out a memory that another shard has erased`() async throws {
        try await fleet.place("org/eu", on: "s2")
        let id = try await node.store("secret")
        try await node.expect(202, "POST /api/v2/memories/\(id)/erase", "{'wait_ms':0}")
        let file = "{'memories':[\(KeyedNode.row(id, in: "drafts"))]}"
        expectSame(try await node.expect(200, "POST import?on_conflict=skip", file)["skipped"], 1)
        try await fleet.place("org/eu", on: "s3")
        expectSame(try await node.expect(200, "POST import?on_conflict=skip", file)["skipped"], 1)
        fleet.stop("s2")
        try await node.expect(503, "POST import?on_conflict=skip", file)
        try await node.expect(404, "GET memories/\(id)")
    }

    @Test(arguments: [(true, true), (false, true), (false, false)])
    func `an erasure outlasts the removal of its shard`(isMoved: Bool, isSilent: Bool) async throws {
        try await fleet.place("org/eu", on: "s2")
        let id = try await node.store("secret")
        try await node.expect(202, "POST /api/v2/memories/\(id)/erase", "{'wait_ms':0}")
        try await isMoved ? fleet.move("org/eu", to: "s3") : fleet.place("org/eu", on: "s3")
        if isSilent { fleet.stop("s2") }
        if isSilent, !isMoved {
            try await node.expect(409, "DELETE /fleet/v1/shards/s2")
            fleet.start("s2")
        }
        try await node.expect(200, "DELETE /fleet/v1/shards/s2")
        expectSame(try node.column("SELECT id FROM tombstones", on: "s1"), [id])
        for namespace in ["drafts", "org/eu"] {
            let file = "{'memories':[\(KeyedNode.row(id, in: namespace))]}"
            expectSame(try await node.expect(200, "POST import?on_conflict=skip", file)["skipped"], 1)
        }
    }

    @Test func `an export during a move has an alias whose entity is missing`() async throws {
        let root = [("X-Mneme-Shard", "s1")]
        let alias = "{'alias':'Ann','entity_id':'gone','created_at':'2026-01-01T00:00:00Z'}"
        try await node.expect(200, "POST import", "{'memories':[],'aliases':[\(alias)]}", root)
        _ = try await node.store("note")
        var mover = TestMover(node.fleet)
        try await mover.begin("org/eu", to: "s2")
        try await mover.run(until: .released, on: "s1")
        #expect(try await node.expect(200, "GET export", nil, root)["aliases"]?.arrayValue?.count == 1)
    }
}
