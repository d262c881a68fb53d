import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import MnemeStore
@testable import StateMachine
@testable import TestSupport

/// The routes of the feed. `FeedModelTests` checks that its pages make a true copy.
@Suite(.timeLimit(.minutes(2))) struct FeedTests {
    private func next(_ page: JSONValue, _ more: String = "") -> String {
        "GET /api/v2/feed?after=\(page["position"]?.stringValue ?? "")\(more)"
    }

    @Test func `a key is told that a memory left, and nothing of other namespaces`() async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("ada", "read:team/**")
        let own = await node.store(201, "C++ in src/main.rs", in: "team/a", ",'metadata':{'n':1}", by: "root")
        let hidden = await node.store(201, in: "vault", by: "root")
        let link = "{'source_id':'\(hidden)','target_id':'\(own)','relation':'related_to'}"
        await node.expect(201, "POST links", link, by: "root")
        let first = await node.expect(200, "GET /api/v2/feed", by: "ada")
        #expect(first["restart"] == "start" && first["more"] == false && first["complete_index"] == first["index"])
        let row = try #require(first["memories"]?.arrayValue?.first)
        expectSame(row["words"], ["c++", "in", "src", "main", "rs", "c"])
        #expect(row["metadata"]?["n"] == 1 && !first.text.contains(hidden))

        await node.expect(200, "DELETE memories/\(hidden)", by: "root")
        await node.expect(200, "PUT memories/\(own)", "{'namespace':'vault'}", by: "root")
        let second = await node.expect(200, next(first), by: "ada")
        expectSame(second["gone"], [.string(own)])
        #expect(!second.text.contains(hidden) && !second.text.contains("vault"))
        expectSame(await node.expect(200, next(second), by: "root")["restart"], "grants")
    }

    @Test func `a request waits for the next write`() async throws {
        let node = try KeyedNode()
        let first = await node.expect(200, "GET /api/v2/feed", by: nil)
        async let second = node.expect(200, next(first, "&wait=30"), by: nil)
        try await Task.sleep(for: .milliseconds(100))
        await node.store(201, "late", in: "a", by: nil)
        expectSame(await second["memories"]?.arrayValue?.first?["title"], "late")
    }

    @Test(arguments: ["after=00", "after=x", "limit=0", "limit=1001", "wait=31", "vectors=maybe", "namespace=a"])
    func `an unusable parameter is refused`(query: String) async throws {
        await (try KeyedNode()).expect(400, "GET /api/v2/feed?\(query)", by: nil)
    }

    @Test func `a query has words, and no vector without a model`() async throws {
        let node = try KeyedNode()
        let terms = await node.expect(200, "POST /api/v2/feed/query", "{'text':'The C# way, the'}", by: nil)
        expectSame(terms, ["model": .null, "vector": .null, "words": ["the", "c#", "way"]])
        await node.expect(400, "POST /api/v2/feed/query", "{'text':' '}", by: nil)
    }
}
