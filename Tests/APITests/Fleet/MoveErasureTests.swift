import HTTPServer
import JSON
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// An erasure reaches the shard that has the text, and waits for the copies that a move has left on another.
@Suite struct MoveErasureTests {
    private let node: MoveFixture
    private var fleet: TestFleet { node.fleet }

    init() async throws { node = try await MoveFixture() }

    /// Reports that the only member of a shard has scrubbed its files.
    private func scrub(_ shard: String) async throws {
        let report = ReportScrubCommand(node: 2, report: ScrubReport(finished: fleet[shard].service.index))
        try await fleet.apply(.reportScrub(report), on: shard)
    }

    /// Erases a memory and scrubs its owner. Returns a function that reads the shards which the erasure waits for.
    private func erase(_ id: String, on shard: String) async throws -> () async throws -> JSONValue? {
        let started = try await node.expect(202, "POST /api/v2/memories/\(id)/erase", "{'wait_ms':0}")
        let path = "GET /api/v2/erasures/\(try #require(started["erasure"]).text)"
        try await scrub(shard)
        return {
            let progress = try await node.expect(200, path, nil, [("X-Mneme-Shard", shard)])
            expectSame(progress["complete"], .bool(progress["pending_shards"] == nil))
            let listed = try await node.expect(200, "GET /api/v2/erasures", nil, [("X-Mneme-Shard", shard)])
            expectSame(listed["erasures"]?.arrayValue?.first { $0["erasure"] == started["erasure"] }, progress)
            return progress["pending_shards"]
        }
    }

    @Test func `an erasure during a move waits until the target has scrubbed its copy`() async throws {
        let id = try await node.store("secret")
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s2")
        while try node.column("SELECT id FROM memories", on: "s2").isEmpty { _ = await mover.round() }
        let pending = try await erase(id, on: "s1")
        expectSame(try await pending(), ["s2"])
        try await mover.finish()
        try await scrub("s1")
        expectSame(try await pending(), ["s2"])
        try await scrub("s2")
        expectSame(try await pending(), nil)
    }

    @Test func `an erasure after a move waits until the source has scrubbed its copy`() async throws {
        let id = try await node.store("secret")
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s2")
        try await mover.run(until: .active, on: "s2")
        let pending = try await erase(id, on: "s2")
        expectSame(try await pending(), ["s1"])
        try await mover.finish()
        expectSame(try await pending(), ["s1"])
        try await scrub("s1")
        expectSame(try await pending(), nil)
        fleet.stop("s1")
        expectSame(try await pending(), ["s1"])
    }

    @Test func `an erasure waits for the source of an earlier move`() async throws {
        let id = try await node.store("secret")
        for shard in ["s2", "s3"] { try await fleet.move("org/eu", to: shard) }
        let pending = try await erase(id, on: "s3")
        try await scrub("s2")
        expectSame(try await pending(), ["s1"])
        try await scrub("s1")
        expectSame(try await pending(), nil)
    }

    @Test func `an erasure does not wait for the moves that begin after it`() async throws {
        let (id, later) = (try await node.store("secret"), try await node.store("later"))
        try await node.store("other", in: "us")
        try await fleet.move("org/eu", to: "s2")
        let pending = try await erase(id, on: "s2")
        var mover = TestMover(fleet)
        try await mover.begin("us", to: "s3")
        try await mover.run(until: .released, on: "s1")
        expectSame(try await pending(), ["s1"])
        try await scrub("s1")
        try await mover.finish()
        expectSame(try await pending(), nil)
        expectSame(try await erase(later, on: "s2")(), ["s1"])
        expectSame(try await pending(), nil)
    }

    @Test func `only the erasure of a memory with a twin waits for the twin's shard`() async throws {
        try await fleet.place("eu", on: "s2")
        for namespace in ["us", "eu"] { try await fleet.store(id: "twin", in: namespace) }
        let body = #"{"wait_ms":0}"#
        fleet.stop("s2")
        #expect(await fleet["s1"].send("POST", "/api/v2/memories/twin/erase", json: body).status >= 500)
        fleet.start("s2")
        _ = try await erase(node.store("single"), on: "s1")
        func completion() async throws -> [Bool] {
            let list = try await node.expect(200, "GET /api/v2/erasures", nil, [("X-Mneme-Shard", "s1")])
            for listed in list["erasures"]?.arrayValue ?? [] {
                let path = "GET /api/v2/erasures/\(try #require(listed["erasure"]).text)"
                expectSame(try await node.expect(200, path, nil, [("X-Mneme-Shard", "s1")]), listed)
            }
            return (list["erasures"]?.arrayValue ?? []).compactMap { $0["complete"]?.boolValue }
        }
        expectSame(try await completion(), [true, false])
        try await node.expect(202, "POST /api/v2/memories/twin/erase", body)
        expectSame(try await completion(), [true, false])
        try await scrub("s2")
        expectSame(try await completion(), [true, true])
    }

    @Test func `an erasure waits for a target whose first page is on its way`() async throws {
        let id = try await node.store("secret")
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s2")
        while mover.drivers["s1"]?.pass?.unsent.isEmpty != false { await mover.step(on: "s1") }
        expectSame(try await erase(id, on: "s1")(), ["s2"])
    }

    @Test func `a source does not defer the scrub that an erasure waits for`() async throws {
        func isRequested() throws -> Bool {
            try fleet["s1"].service.store.read { reader throws(StoreError) in try reader.hasRequestedErasure(after: 0) }
        }
        let id = try await node.store("secret")
        try await fleet.move("org/eu", to: "s2")
        #expect(try !isRequested())
        let pending = try await erase(id, on: "s2")
        #expect(try isRequested())
        let index = fleet["s1"].service.index
        expectSame(try await pending(), ["s1"])
        expectSame(fleet["s1"].service.index, index)
    }

    @Test func `an erasure on a target removes the names that its move has yet to clear`() async throws {
        let id = try await node.store("secret")
        let put = "{'steps':[{'op':'put','space':['org','eu','ann'],'key':'secret','value':1}]}"
        try await node.expect(200, "POST /api/v2/write", put, [("Idempotency-Key", "put")])
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s2")
        try await mover.run(until: .active, on: "s2")
        let staged = "SELECT id FROM staged_items WHERE 'secret' IN (id, position) OR namespace = 'org/eu/ann'"
        #expect(try node.column(staged, on: "s2").count >= 3)
        _ = try await erase(id, on: "s2")
        let body = "{'prefix':['org','eu','ann'],'labels':true,'wait_ms':0}"
        try await node.expect(202, "POST /api/v2/erase", body, [("Idempotency-Key", "erase")])
        expectSame(try node.column(staged, on: "s2"), [])
        expectSame(try node.column("SELECT key FROM sessions WHERE namespace = 'org/eu/ann'", on: "s2"), [])
        expectSame(try await mover.finish().state, .done)
    }

    @Test func `a purged memory is erased on its owner, and not where it was once deleted`() async throws {
        let id = try await node.store("secret")
        try await node.expect(200, "DELETE memories/\(id)")
        try await fleet.move("org/eu", to: "s2")
        let history = try await node.expect(200, "GET /api/v2/memories/\(id)/history")["versions"]?.arrayValue
        let version = try #require(history?.last?["version"]).text
        try await node.expect(200, "POST /api/v2/memories/\(id)/revert", "{'version':\(version)}")
        try await node.expect(200, "POST archive", "{'ids':['\(id)']}")
        try await node.expect(200, "DELETE archive", nil, [("X-Mneme-Shard", "s2")])
        try await node.expect(202, "POST /api/v2/memories/\(id)/erase", "{'wait_ms':0}")
        expectSame(try node.column("SELECT id FROM erasures", on: "s2"), [id])
    }

    @Test func `an erasure of records fails if a move divides its prefix on the way`() async throws {
        try await node.expect(
            200, "POST /api/v2/write", "{'steps':[{'op':'put','space':['org','eu'],'key':'k','value':1}]}")
        fleet["s1"].service.interpose { [fleet] in
            await #expect(throws: Never.self) { try await fleet.move("org/eu", to: "s2") }
        }
        let response = await fleet["s1"].send("POST", "/api/v2/erase", json: #"{"prefix":["org"],"wait_ms":0}"#)
        #expect(response.status == 503 && response.text.contains("a part of the prefix moved"), "\(response.text)")
    }

    @Test func `an earlier archived text is not separated from its memory`() async throws {
        let id = try await node.store("note", in: "org/us")
        let copy = KeyedNode.row("\(id)-7", in: "org/eu")
        try await node.expect(200, "POST import", "{'memories':[\(copy)]}")
        try await node.expect(200, "POST archive", "{'ids':['\(id)-7']}")
        for subtree in ["org/eu", "org/us"] {
            var mover = TestMover(fleet)
            try await mover.begin(subtree, to: "s2")
            #expect(try await mover.finish().problems.first?.contains("has another copy") == true)
        }
    }

    @Test func `a target scrubs the first page that it has refused`() async throws {
        try await fleet.move("there", to: "s2")
        for namespace in ["there", "org/eu"] {
            try await fleet.store(id: "twin", in: namespace)
        }
        var mover = TestMover(fleet)
        try await mover.begin("org/eu", to: "s2")
        expectSame(try await mover.finish().state, .aborted)
        expectSame(try node.column("SELECT id FROM erasures", on: "s2"), ["(move)"])
    }

    @Test func `an erasure waits for a source whose answer about its copies is lost`() async throws {
        let id = try await node.store("secret")
        try await fleet.move("org/eu", to: "s2")
        fleet.network.intercept { request, _ in request.target.hasSuffix("move-copies") ? .answerLost : .delivered }
        let pending = try await erase(id, on: "s2")
        expectSame(try await pending(), ["s1"])
    }

    @Test func `a former owner is named, and erases labels on request`() async throws {
        let put = "{'steps':[{'op':'put','space':['org','eu','ann'],'key':'k','value':1}]}"
        try await node.expect(200, "POST /api/v2/write", put)
        try await fleet.move("org/eu", to: "s2")
        let body = "{'prefix':['org','eu','ann'],'labels':true,'wait_ms':0}"
        let first = try await node.expect(202, "POST /api/v2/erase", body)
        expectSame(first["label_shards"], ["s1", "s2"])
        #expect(first["warning"]?.stringValue?.contains("audit log of s1") == true)
        let labels = "SELECT namespace FROM changes WHERE instr(namespace, 'ann') OR instr(other, 'ann')"
        expectSame(try node.column(labels, on: "s1"), ["org/eu/ann"])
        try await node.expect(202, "POST /api/v2/erase", body, [("X-Mneme-Shard", "s1")])
        expectSame(try node.column(labels, on: "s1"), [])
        let unmoved = try await node.expect(202, "POST /api/v2/erase", body.replacing("'eu'", with: "'us'"))
        expectSame(unmoved["label_shards"], ["s1"])
    }
}
