import HTTPServer
import JSON
import MnemeStore
import Testing

@testable import TestSupport

/// `If-Match` and `If-None-Match` on `POST /api/v1/memories`.
@Suite struct ConditionalStoreTests {
    private static let absent = ("If-None-Match", "*")
    private let node: PolicyNode

    init() throws { node = try PolicyNode(isLocal: true) }

    private func store(
        _ text: String, _ headers: (String, String)..., title: String = "t", on other: PolicyNode? = nil
    ) async -> APIResponse {
        let json = #"{"title":"\#(title)","content":"\#(text)","namespace":"notes","ttl_secs":60}"#
        return await (other ?? node).fixture.send(
            "POST", "/api/v1/memories", headers: headers + [("X-Agent-Id", "ann")], json: json)
    }

    private func match(_ response: APIResponse) -> (String, String) { ("If-Match", response.headers["etag"] ?? "") }

    private func approve(_ request: APIResponse, on other: PolicyNode? = nil) async throws -> Int {
        let id = try #require(request.json["pending_id"]?.stringValue)
        return try await (other ?? node).call("POST pending/\(id)/approve", by: "sam").status
    }

    @Test func `a store takes effect only if its condition holds for the unexpired memory with its title`() async throws
    {
        expectSame(await store("a", ("If-Match", "*")).status, 409)
        expectSame(await store("a", ("If-Match", "\"1\"")).status, 409)
        let first = await store("first", Self.absent)
        let refused = await store("b", Self.absent, title: " t ")
        #expect(first.status == 201 && refused.status == 409 && refused.json["current"]?["content"] == "first")
        expectSame(await store("second", match(refused)).status, 201)
        expectSame(await store("c", match(first)).json["current"]?["content"], "second")
        expectSame(await store("third", ("If-Match", "*")).status, 201)
        node.fixture.clock.advance(seconds: 61)
        expectSame(await store("d", ("If-Match", "*")).status, 409)
        expectSame(await store("fourth", Self.absent).status, 201)
        expectSame(try await node.get("memories").column("content"), ["fourth"])
    }

    @Test func `one of many concurrent creations wins, and its retry still succeeds`() async {
        let fixture = node.fixture
        let create: @Sendable (Int, (String, String)) async -> Int = { number, condition in
            let headers = [condition, ("Idempotency-Key", "k\(number)")]
            return await fixture.send("POST", "/api/v1/memories", headers: headers, json: ConditionTests.body).status
        }
        let winners = await withTaskGroup { group in
            for number in 0..<8 { group.addTask { await create(number, Self.absent) == 201 ? [number] : [] } }
            return await group.reduce([], +)
        }
        #expect(winners.count == 1)
        expectSame(await create(winners.first ?? 0, Self.absent), 201)
        expectSame(await create(winners.first ?? 0, ("If-Match", "*")), 422)
    }

    @Test func `a condition that cannot be checked is refused`() async throws {
        expectSame(await store("a", ("If-None-Match", "\"3\"")).status, 400)
        expectSame(await store("a", Self.absent, ("If-Match", "*")).status, 400)
        let bulk = await node.fixture.send("POST", "/api/v1/memories/bulk", headers: [Self.absent], json: "[]")
        expectSame(bulk.status, 400)
    }

    @Test func `a condition is checked when a store is queued and when it is approved, also after an import`()
        async throws
    {
        let held = await store("held", title: "old")
        try await node.setPolicy("notes", "'write':'approve'")
        expectSame(await store("a", Self.absent, title: "old").status, 409)
        let requests = [
            await store("one", Self.absent), await store("two", Self.absent),
            await store("three", match(held), title: "old"), await store("four", match(held), title: "old"),
        ]
        let copy = try PolicyNode(isLocal: true)
        try await copy.store("shifts the versions", in: "other")
        let export = try await node.get("export").text
        expectSame(await copy.fixture.send("POST", "/api/v1/import", json: export).json["errors"], [])
        for target in [node, copy] {
            var statuses: [Int] = []
            for request in requests { statuses.append(try await approve(request, on: target)) }
            expectSame(statuses, [200, 409, 200, 409])
            let texts = try await target.get("memories?namespace=notes&agent_id=ann").column("content")
            expectSame(texts, ["one", "three"])
        }
    }
}
