import JSON
import MnemeStore
import Testing

@testable import TestSupport

/// Removals that are too large for one command. In these tests, one step removes three small memories.
@Suite struct RemovalStepsTests {
    private let node: PolicyNode
    private var service: LocalService { node.fixture.service }

    init() throws { node = PolicyNode(try APIFixture(removalStepBytes: 3 * RemovalStep.rowBytes)) }

    /// Sends a request that fails after its second step.
    private func interrupt(_ line: String, _ json: String? = nil) async throws {
        service.failSubmits(.unavailable(reason: "no leader"), after: 2)
        let body = try await node.expect(503, line, json, key: "k")
        expectSame(body["outcome"]?.stringValue, "unknown")
        #expect(body.text.contains("stopped after 6 memories"))
        service.failSubmits(nil)
    }

    @Test(arguments: ["{'namespace':'notes'}", "{'pattern':'lantern'}"])
    func `a retry resumes an interrupted forget and skips memories written since`(json: String) async throws {
        try await node.fill(10, in: "notes", title: "old")
        try await interrupt("POST forget", json)
        try await node.store("new")
        try await node.store("old 8", text: "another lantern")
        for _ in 0..<2 {
            expectSame(try await node.expect(200, "POST forget", json, key: "k")["deleted"]?.integerValue, 9)
        }
        expectSame(try await node.get("memories").column(), ["new", "old 8"])
    }

    @Test func `a forget continues past steps in which no row has the tags`() async throws {
        try await node.fill(20, in: "notes", title: "old") { $0 < 4 || $0 == 19 ? "go" : "good" }
        expectSame(try await node.expect(200, "POST forget", "{'tags':['go']}")["deleted"]?.integerValue, 5)
    }

    @Test func `a forget removes nothing if the policy denies its last row`() async throws {
        try await node.fill(10, in: "notes", title: "old")
        try await node.store("kept", in: "guarded", by: "sam")
        try await node.setPolicy("guarded", "'write':'any','delete':'owner'")
        try await node.expect(403, "POST forget", "{'pattern':'lantern'}", by: "eve")
        expectSame(try await node.get("memories?namespace=notes").column().count, 10)
    }

    @Test func `a resumed purge skips memories archived since it started`() async throws {
        try await node.fill(10, in: "notes", title: "old")
        try await node.expect(200, "POST forget", "{'namespace':'notes'}")
        try await interrupt("DELETE archive")
        try await node.fill(20, in: "notes", title: "new")
        try await node.expect(200, "POST forget", "{'namespace':'notes'}")
        expectSame(try await node.expect(200, "DELETE archive", key: "k")["purged"]?.integerValue, 10)
        expectSame(try await node.expect(200, "DELETE archive")["purged"]?.integerValue, 20)
    }

    @Test func `an interrupted archive reports every id once`() async throws {
        try await node.fill(10, in: "notes", title: "old")
        let ids = try await node.get("memories").column("id")
        let json = "{'ids':['absent','\(ids.joined(separator: "','"))']}"
        try await interrupt("POST archive", json)
        let body = try await node.expect(200, "POST archive", json, key: "k")
        expectSame(body["archived"]?.arrayValue?.compactMap(\.stringValue), ids)
        expectSame(body["missing"]?.arrayValue?.count, 1)
    }

    @Test func `gc removes large memories one per command`() async throws {
        for number in 0..<4 {
            try await node.store("m\(number)", "'ttl_secs':5", text: String(repeating: "x", count: 20_000))
        }
        node.fixture.clock.advance(seconds: 60)
        let before = service.index
        expectSame(try await node.expect(200, "POST gc")["expired_deleted"]?.integerValue, 4)
        expectSame(service.index - before, 4)
    }
}
