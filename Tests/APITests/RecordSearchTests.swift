import JSON
import Testing

@testable import API
@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// `query` in a read of records, on a node without a model.
struct RecordSearchTests {
    private static let read = "POST /api/v2/read"

    private static func put(_ node: KeyedNode, _ space: String, _ key: String, _ more: String) async {
        let step = "{'op':'put','space':[\(space)],'key':'\(key)',\(more)}"
        await node.expect(200, "POST /api/v2/write", "{'steps':[\(step)]}", by: "root")
    }

    private static func pages(_ node: KeyedNode, _ reads: [String], by agent: String = "root") async -> [JSONValue] {
        let body = "{'reads':[\(reads.map { "{\($0)}" }.joined(separator: ","))]}"
        return await node.expect(200, read, body, by: agent)["results"]?.arrayValue ?? []
    }

    private static func keys(_ page: JSONValue?) -> [String] {
        page?["records"]?.arrayValue?.compactMap { $0["key"]?.stringValue } ?? []
    }

    @Test func `prefix, grants, expiry and filter apply before offset and limit`() async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("a", "read:users/ana/**")
        await Self.put(node, "'users','ana'", "match", "'value':{'n':1},'text':'We moved the lanterns to the shed'")
        await Self.put(node, "'users','ana','x'", "unrelated", "'value':{'n':1},'text':'Tea'")
        await Self.put(node, "'users','ana'", "no text", "'value':{'n':1,'word':'lantern'}")
        await Self.put(node, "'users','ana'", "filtered", "'value':{'n':2},'text':'lantern'")
        await Self.put(node, "'users','ana'", "expired", "'value':{'n':1},'text':'lantern','ttl_secs':1")
        await Self.put(node, "'users','ben'", "denied", "'value':{'n':1},'text':'lantern'")
        await Self.put(node, "'users2'", "outside", "'value':{'n':1},'text':'lantern'")
        node.clock.advance(seconds: 2)
        let read = "'prefix':['users'],'query':'Where is my lantern?','filter':{'n':1}"
        let pages = await Self.pages(node, [read, read + ",'limit':1", read + ",'offset':1"], by: "a")
        #expect(pages.map(Self.keys) == [["match", "unrelated"], ["match"], ["unrelated"]])
        #expect(pages.first?["mode"] == "keyword")
        #expect(Self.keys(await Self.pages(node, [read]).first) == ["denied", "match", "unrelated"])
        let recalled = await node.expect(200, "GET recall?context=lantern", by: "root")
        #expect(recalled["memories"] == [])
    }

    @Test func `cursors page through the whole order, and continue the reads beyond the bound`() async throws {
        let node = try await KeyedNode.withRootKey()
        for number in 0..<7 { await Self.put(node, "'s'", "\(number)", "'value':1,'text':'w\(number % 3)'") }
        let read = "'space':['s'],'query':'w1','limit':2"
        let first = await Self.pages(node, Array(repeating: read + ",'offset':1", count: RecordLimits.searchesMax + 1))
        #expect(first.suffix(2).map(Self.keys) == [["1", "6"], []])
        var (page, keys) = (first.last, [String]())
        while let cursor = page?["cursor"]?.stringValue, keys.count < 9 {
            page = await Self.pages(node, [read + ",'cursor':'\(cursor)'"]).first
            keys += Self.keys(page)
        }
        #expect(keys == ["1", "6", "5", "3", "2", "0"])
        let byKey = try #require(await Self.pages(node, ["'space':['s'],'limit':1"]).first?["cursor"]?.stringValue)
        for (more, message) in [
            ("'order':'key'", "omit order"), ("'descending':true", "omit order"), ("'key':'1'", "unknown field"),
            ("'cursor':'\(byKey)'", "a read without a query"),
        ] {
            let refusal = await node.expect(400, Self.read, "{'reads':[{\(read),\(more)}]}", by: "root")
            #expect(refusal["error"]?.stringValue?.contains(message) == true, "\(refusal)")
        }
    }
}
