import Dispatch
import JSON
import Testing

@testable import Operations
@testable import TestSupport

/// The recall option `later_facts` without a judge, and the related memories that remember and correct return.
struct LaterFactTests {
    /// A model that answers only after `gate` is signalled.
    private struct BlockedEmbedder: TextEmbedding {
        let model = HashingEmbedder().model
        let gate = DispatchSemaphore(value: 0)

        func embed(_ text: String) -> [Float] {
            gate.wait()
            gate.signal()
            return HashingEmbedder().embed(text)
        }
    }

    private let node: KeyedNode

    init() async throws { node = try await KeyedNode.withRootKey() }

    @discardableResult
    private func remember(_ text: String, in namespace: String = "web", by agent: String = "root") async -> JSONValue {
        node.clock.advance(seconds: 1)
        return await node.expect(
            201, "POST /api/v2/remember", "{'content':'\(text)','namespace':'\(namespace)'}", by: agent)
    }

    private func recall(_ query: String, _ options: String = "'later_facts':true") async -> [String] {
        Self.texts(await node.expect(200, "POST recall", "{'context':'\(query)',\(options)}", by: "root")["memories"])
    }

    private static func texts(_ rows: JSONValue?) -> [String] {
        rows?.arrayValue?.compactMap { $0["content"]?.stringValue } ?? ["no list"]
    }

    @Test func `similar later facts follow a hit, newest first, and only on request`() async {
        let facts = [
            "Unit tests run with Jest", "The tests moved from Jest to Vitest", "The tests moved from Vitest to Bun",
        ]
        for text in facts { await remember(text) }
        expectSame(await recall("run the unit tests"), [facts[0], facts[2], facts[1]])
        expectSame(await recall("run the unit tests", "'limit':1"), [facts[0]])
        await node.expect(400, "GET recall?context=tests&later_facts=true&ranking=compat", by: "root")
    }

    private func markedTexts(_ query: String) async -> [String] {
        let found = await node.expect(200, "POST recall", "{'context':'\(query)','later_facts':true}", by: "root")
        return Self.texts(found["memories"]?.arrayValue.map { .array($0.filter { $0["followed_by"] != nil }) })
    }

    @Test func `without a judge, a later fact marks nothing`() async {
        let facts = ["We deploy on Tuesdays", "We deploy on Fridays now"]
        for text in facts { await remember(text) }
        expectSame(await recall(facts[0]), facts)
        expectSame(await markedTexts(facts[0]), [])
    }

    @Test func `a corrected text that is remembered again follows the current one`() async {
        var id = await remember("We deploy on Tuesdays")["id"]?.stringValue ?? ""
        for text in ["We deploy on Mondays", "Releases go out each Thursday"] {
            node.clock.advance(seconds: 1)
            let answer = await node.call("POST /api/v2/memories/\(id)/correct", "{'content':'\(text)'}", by: "root")
            id = answer.json["id"]?.stringValue ?? ""
        }
        await remember("We deploy on Tuesdays")
        expectSame(await recall("releases"), ["We deploy on Tuesdays", "Releases go out each Thursday"])
        expectSame(await markedTexts("releases"), ["Releases go out each Thursday"])
    }

    @Test func `a similar fact about another subject stays behind`() async {
        let facts = ["Audit logs are kept for seven years", "Access logs are kept for two years"]
        for text in facts { await remember(text) }
        expectSame(await recall("how long are audit logs kept"), facts)
    }

    @Test func `a text with a title, or in another namespace, is no later fact`() async {
        await remember("We deploy on Tuesdays")
        await remember("We deploy on Mondays", in: "engine")
        let turn = "{'title':'Ana','content':'We deploy on Fridays','namespace':'web'}"
        await node.expect(201, "POST memories", turn, by: "root")
        expectSame(await recall("deploy Tuesdays").first, "We deploy on Tuesdays")
    }

    @Test func `a key is told only of memories that it may read`() async {
        await remember("We deploy on Mondays", in: "global")
        expectSame(Self.texts(await remember("We deploy on Tuesdays")["related"]), ["We deploy on Mondays"])
        await node.grant("web", "write:web")
        expectSame(Self.texts(await remember("We deploy on Fridays", by: "web")["related"]), ["We deploy on Tuesdays"])
    }

    @Test func `a correction reuses the memory that has its text`() async throws {
        let fixture = try APIFixture()
        let old = try await fixture.create(#"{"title":"Day","content":"Tuesdays","tags":["ops"],"metadata":{"a":1}}"#)
        let body = #"{"content":"We deploy on Fridays"}"#
        let new = await fixture.send("POST", "/api/v2/remember", json: body).json
        let corrected = await fixture.send("POST", "/api/v2/memories/\(old)/correct", json: body).json
        let id = try #require(new["id"]?.stringValue)
        #expect(corrected["id"] == .string(id))
        #expect(corrected["tags"] == ["ops"])
        #expect(corrected["metadata"]?["a"] == 1)
    }

    @Test func `a model that does not answer does not fail the write`() async throws {
        let embedder = BlockedEmbedder()
        let embedding = EmbeddingService(embedder)
        let answer = try await APIFixture(embedding: embedding).send(
            "POST", "/api/v2/remember", json: #"{"content":"x"}"#)
        embedder.gate.signal()
        #expect(answer.status == 201 && answer.json["related"] == [])
        try await embedding.stop()
    }
}
