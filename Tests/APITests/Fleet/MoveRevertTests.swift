import HTTPServer
import JSON
import Testing

@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// Reverts of a memory in `red` that was linked with one in `blue`, when a move separates the two.
@Suite struct MoveRevertTests {
    private let node: MoveFixture
    private let id: String
    private let other: String
    private let body: String

    init() async throws {
        node = try await MoveFixture()
        (id, other) = (try await node.store("one", in: "red"), try await node.store("two", in: "blue"))
        let versions = try await node.expect(200, "GET /api/v2/memories/\(id)/history")["versions"]?.arrayValue
        body = "{'version':\(try #require(versions?.first?["version"]).text)}"
        try await node.expect(201, "POST links", node.link(id, other))
    }

    private func delete() async {
        let response = await node.fleet["s1"].send("DELETE", "/api/v1/memories/\(id)", headers: [("X-Agent-Id", "bot")])
        expectSame(response.status, 200)
    }

    @discardableResult
    private func revert(_ status: Int, _ headers: [(String, String)] = []) async throws -> JSONValue {
        try await node.expect(status, "POST /api/v2/memories/\(id)/revert", body, headers)
    }

    private func plannedStep() async throws -> JSONValue? {
        let plan = try await node.expect(200, "GET /api/v2/undo?agent_id=bot&since=2000-01-01T00:00:00Z&namespace=red")
        return plan["steps"]?.arrayValue?.first
    }

    private func requireApproval() async throws {
        try await node.expect(201, "POST namespaces", "{'namespace':'red','governance':{'write':'approve'}}")
    }

    private func approve(_ request: JSONValue) async -> Int {
        let path = "/api/v1/pending/\(request["pending_id"]?.stringValue ?? "")/approve"
        return await node.fleet["s1"].send("POST", path, headers: [("X-Agent-Id", "ada")]).status
    }

    private func problems(ofMoving name: String) async throws -> String {
        var mover = TestMover(node.fleet)
        try await mover.begin(name, to: "s2")
        return try await mover.finish().problems.joined()
    }

    @Test(arguments: ["red", "blue"])
    func `the plan, the answer and its repetition name a lost link`(moved: String) async throws {
        await delete()
        expectSame(try await plannedStep()?["warning"], nil)
        try await node.fleet.move(moved, to: "s2")
        let warning = try await plannedStep()?["warning"]
        expectSame(warning?.stringValue?.hasSuffix("\(id) related_to \(other)"), true)
        for _ in 0..<2 { expectSame(try await revert(200, [("Idempotency-Key", "k")])["warning"], warning) }
        // A new revert finds the memory live, and the link still missing.
        expectSame(try await revert(200)["warning"]?.stringValue?.hasPrefix("the memory was deleted and stored"), true)
    }

    @Test func `the answer names a lost link although nothing can be read after the commit`() async throws {
        await delete()
        try await node.fleet.move("blue", to: "s2")
        let service = node.fleet["s1"].service
        service.failReadsAfterNextWrite(.unavailable(reason: "busy"))
        expectSame(try await revert(200)["warning"]?.stringValue?.hasSuffix(other), true)
    }

    @Test func `a repetition still warns when the history has dropped the links`() async throws {
        await delete()
        try await node.fleet.move("blue", to: "s2")
        try await revert(200, [("Idempotency-Key", "k")])
        try await node.expect(200, "PUT /api/v2/retention", "{'history_secs':0}", [("X-Mneme-Shard", "s1")])
        #expect(try await revert(200, [("Idempotency-Key", "k")])["warning"] != nil)
    }

    @Test func `a revert waits while the other end is frozen`() async throws {
        await delete()
        var mover = TestMover(node.fleet)
        try await mover.begin("blue", to: "s2")
        try await mover.run(until: .frozen, on: "s1")
        expectSame(try await plannedStep()?["action"], "skip")
        let version = try #require(UInt64(body.filter(\.isNumber)))
        let at = Timestamp.text(nanoseconds: TestClock.start)
        let command = RevertCommand(id: id, version: version, expectedVersion: nil, caller: "a", pendingID: "p", at: at)
        let envelope = CommandEnvelope(timeNanoseconds: TestClock.start, command: .revert(command))
        let committed = try await node.fleet["s1"].service.submit(envelope, timeoutMilliseconds: 1_000)
        expectSame(committed.outcome, .refused(.frozen, detail: "blue"))
        try await mover.finish()
        #expect(try await revert(200)["warning"] != nil)
    }

    @Test func `an approval loses no link that its request did not announce`() async throws {
        await delete()
        try await requireApproval()
        let early = try await revert(202)
        try await node.fleet.move("blue", to: "s2")
        expectSame(await approve(early), 409)
        let late = try await revert(202)
        #expect(late["warning"] != nil)
        expectSame(await approve(late), 200)
    }

    @Test(arguments: ["red", "blue"])
    func `the link of an archived memory prevents the move`(moved: String) async throws {
        try await node.expect(200, "POST archive", "{'ids':['\(id)']}")
        #expect(try await problems(ofMoving: moved).contains("is linked with"))
        try await node.expect(200, "POST archive/\(id)/restore")
        expectSame(try node.column("SELECT target_id FROM links", on: "s1"), [other])
    }

    @Test(arguments: ["red", "green"])
    func `a waiting revert stays on the shard that can erase its text`(moved: String) async throws {
        try await node.expect(200, "PUT memories/\(id)", "{'namespace':'green'}")
        await delete()
        try await requireApproval()
        try await revert(202)
        #expect(try await problems(ofMoving: moved).contains("decide and remove it"))
    }
}
