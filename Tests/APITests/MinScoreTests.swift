import JSON
import Testing

@testable import TestSupport

/// `min_score` of a recall, over HTTP and MCP, on a node without a model.
@Suite struct MinScoreTests {
    private let node: KeyedNode

    init() async throws {
        node = try KeyedNode()
        await node.store(201, "lantern shed key", in: "ops", by: nil)
        await node.store(201, "lantern oil price", in: "ops", by: nil)
    }

    private func relevance(_ parameters: String) async -> [Double?]? {
        await node.expect(200, "GET recall?" + parameters, by: nil)["memories"]?.arrayValue?
            .map { $0["relevance"]?.doubleValue }
    }

    @Test func `hits below it are omitted, and the others report their relevance`() async {
        #expect(await relevance("context=lantern+shed+key") == [nil, nil])
        #expect(await relevance("context=lantern+shed+key&min_score=0.3") == [0.9, 0.3])
        #expect(await relevance("context=lantern+shed+key&min_score=0.33") == [0.9])
        #expect(await relevance("context=lantern+festival+Taipei&min_score=0.33") == [])
        #expect(await node.expect(200, "POST recall", "{'context':'lantern','min_score':1}", by: nil)["count"] == 0)
        let call = "'name':'memory_recall','arguments':{'context':'lantern shed key','min_score':0.33,'format':'json'}"
        let text = await node.rpc("tools/call", call, by: nil).text
        #expect(text.contains("relevance") && !text.contains("oil"))
    }

    @Test func `relevance does not depend on the other memories`() async {
        let before = await relevance("context=shed+key+colour&min_score=0.33")
        for number in 0..<12 { await node.store(201, "colour sample \(number)", in: "ops", by: nil) }
        #expect(await relevance("context=shed+key+colour&min_score=0.33") == before && before == [0.6])
    }

    @Test func `a small limit finds a relevant hit behind one with a higher score`() async {
        for number in 0..<4 { await node.store(201, "shed key \(number)", in: "ops", by: nil) }
        #expect(await relevance("context=oil+shed+key&limit=1&min_score=0") == [0.3])
        #expect(await relevance("context=oil+shed+key&limit=1&min_score=0.33") == [0.6])
    }

    @Test func `a memory from the period in the query is more relevant`() async {
        // In the present tense, "today" may mean "nowadays".
        #expect(await relevance("context=shed+repair+is+today&min_score=0.2") == [0.3])
        #expect(await relevance("context=shed+repair+was+today&min_score=0.2") == [0.405])
    }

    @Test(arguments: [("?", [0.9, 0.9]), (".", [0.9])])
    func `a reply is as relevant as its question`(mark: String, expected: [Double?]) async {
        for (title, content) in [("a", "Which ferry sails to Visby\(mark)"), ("b", "Noon ferry, pier four")] {
            await node.expect(201, "POST memories", "{'title':'\(title)','content':'\(content)'}", by: nil)
        }
        #expect(await relevance("context=ferry+sails+Visby&min_score=0.33") == expected)
    }

    @Test(arguments: ["-0.1", "33", "nan", "high", "0,3", "0.3&ranking=compat"])
    func `a value that cannot work is refused by name`(value: String) async {
        #expect(await node.expect(400, "GET recall?context=key&min_score=" + value, by: nil).text.contains("min_score"))
    }
}
