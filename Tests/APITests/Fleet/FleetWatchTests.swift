import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import Operations
@testable import TestSupport

/// A watch in a fleet sends each change once, and those of one namespace in order, wherever that moves.
@Suite(.timeLimit(.minutes(2))) struct FleetWatchTests {
    private let fleet: TestFleet

    init() async throws {
        // Without reports of progress, each position but the first belongs to a change.
        fleet = try await TestFleet(shards: 3, placing: ["a": "s2", "b": "s3"]) {
            $1.watchProgressInterval = .seconds(600)
        }
    }

    @discardableResult
    private func store(_ title: String, in namespace: String) async throws -> String {
        try await fleet["s1"].create(#"{"title":"\#(title)","content":"c","namespace":"\#(namespace)"}"#)
    }

    private func watch(_ query: String, on shard: String = "s1") async throws -> WatchTests.Reader {
        try WatchTests.Reader(await fleet[shard].send("GET", "/api/v2/watch?" + query))
    }

    private func position(_ query: String = "") async throws -> String {
        try #require(await fleet["s1"].send("GET", "/api/v1/memories?" + query).headers["x-mneme-position"])
    }

    @Test func `a watch follows a list, and resumes from every event on any shard`() async throws {
        try await store("listed", in: "a")
        let start = try await position()
        #expect(start.count == 3 * 32)
        for namespace in ["a", "b", "c"] { for row in 1...2 { try await store("\(namespace)\(row)", in: namespace) } }
        let reader = try await watch("after=\(start)")
        _ = try await reader.changes(through: "b2")
        try await store("live", in: "b")
        let titles = try await reader.changes(through: "live", ["title"])
        expectSame(titles.sorted(), ["a1", "a2", "b1", "b2", "c1", "c2", "live"])
        for (seen, id) in reader.values("id").prefix(titles.count).enumerated() {
            let resumed = try await watch("after=\(id)", on: "s2")
            expectSame(try await resumed.changes(through: "live", ["title"]), Array(titles.dropFirst(seen)))
        }
    }

    @Test func `a watch ends with 410 if a move has removed the keys of its records`() async throws {
        let start = try await position()
        let put = "{'steps':[{'op':'put','space':['a'],'key':'k','value':1}]}"
        await fleet.node("s1").expect(200, "POST /api/v2/write", put, by: nil)
        try await fleet.move("a", to: "s3")
        let response = await fleet["s1"].send("GET", "/api/v2/watch?after=\(start)")
        if response.status != 410 { #expect(try await WatchTests.Reader(response).failure()["status"] == 410) }
    }

    @Test(arguments: ["a/**", "**"])
    func `a watch follows a subtree through its moves, live and afterwards`(pattern: String) async throws {
        let live = try await watch("namespace=\(pattern)")
        var ids: [String] = []
        for (step, shard) in ["s3", "s1", "s2", "s1"].enumerated() {
            ids.append(try await store("t\(step)", in: "a/x"))
            try await fleet.move("a", to: shard)
        }
        ids.append(try await store("last", in: "a/x"))
        expectSame(try await live.changes(through: "last", ["id"]), ids)
        for (seen, position) in live.values("id").prefix(ids.count).enumerated() {
            let resumed = try await watch("namespace=\(pattern)&after=\(position)", on: "s3")
            expectSame(try await resumed.changes(through: "last", ["id"]), Array(ids.dropFirst(seen)))
        }
    }

    @Test func `a position that lacks a shard is refused, and so is a watch whose shard is down`() async throws {
        let narrow = try await position("namespace=a")
        for (after, status) in [
            (narrow, 410), (narrow + String(repeating: "9", count: 16) + narrow.suffix(16), 410), (narrow + "0", 400),
        ] {
            expectSame(await fleet["s1"].send("GET", "/api/v2/watch?after=\(after)").status, status)
        }
        let (wide, own) = (try await watch(""), try await watch("namespace=a&after=\(narrow)"))
        fleet.stop("s3")
        let refused = await fleet["s1"].send("GET", "/api/v2/watch?partial=true")
        #expect(refused.status == 503 && refused.text.contains("s3"))
        try await store("still", in: "a")
        expectSame(try await own.changes(through: "still", ["title"]), ["still"])
        // This change ends a call that was already waiting.
        _ = try await fleet["s3"].create(#"{"title":"t","content":"c","namespace":"b"}"#)
        let failure = try await wide.failure()
        #expect(failure["status"] == 503 && failure.text.contains("s3"))
    }
}
