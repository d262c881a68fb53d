import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import MnemeStore
@testable import Operations
@testable import StateMachine
@testable import TestSupport

/// The routes for records: exact values, conditions, errors, bounds, expiry and grants.
struct RecordTests {
    private static let (write, read, spaces) = ("POST /api/v2/write", "POST /api/v2/read", "POST /api/v2/spaces")

    private static func put(_ space: String, _ key: String = "k", _ more: String = "'value':1") -> String {
        "{'op':'put','space':[\(space)],'key':'\(key)',\(more)}"
    }

    private static func steps(_ steps: String...) -> String { "{'steps':[\(steps.joined(separator: ","))]}" }

    private static func found(_ node: KeyedNode, _ query: String, by agent: String? = nil) async -> [JSONValue] {
        await node.expect(200, read, "{'reads':[\(query)]}", by: agent)["results"]?.arrayValue?.first?["records"]?
            .arrayValue ?? []
    }

    @Test(arguments: [
        "null", "1.0", "1180591620717411303424", "1e999", #"'\ud800'"#, "{'b': 1,\n 'a':[ ], 'b':-0}",
        String(repeating: "[", count: 1_024) + String(repeating: "]", count: 1_024),
    ])
    func `a value is returned as it was sent`(value: String) async throws {
        let node = try KeyedNode()
        await node.expect(200, Self.write, Self.steps(Self.put("'s'", "", "'value': \(value) ")), by: nil)
        let response = await node.call(Self.read, "{'reads':[{'space':['s'],'key':''}]}", by: nil)
        #expect(response.text.contains("\"value\":\(value.replacing("'", with: "\"")),\"text\":null,\"version\":1,"))
    }

    @Test func `a retry pops once, and a failed condition names its step and writes nothing`() async throws {
        let node = try KeyedNode()
        let append = "{'op':'append','space':['q'],'bytes':'AP8=','text':'t','ttl_secs':0.1}"
        await node.expect(200, Self.write, Self.steps(append, append), by: nil)
        for _ in 0..<2 {
            let popped = await node.with("Idempotency-Key", "once")
                .expect(200, Self.write, Self.steps("{'op':'pop','space':['q']}"), by: nil)
            let record = popped["results"]?.arrayValue?.first?["record"]
            #expect(
                ["key", "bytes", "text", "ttl_secs"].map { record?[$0] } == ["00000000000000000002", "AP8=", "t", 0.1])
        }
        let twice = Self.steps(Self.put("'q'"), Self.put("'q'", "k", "'value':2,'if_absent':true"))
        let conflict = await node.expect(409, Self.write, twice, by: nil)
        #expect(["code", "step", "current_version"].map { conflict[$0] } == ["conflict", 1, 3])
        #expect(await Self.found(node, "{'prefix':[],'values':false}").map { $0["size"] } == [2])
    }

    @Test(arguments: [
        (write, steps(put("'s'"), put("'s'", "k", "'value':1,'ttl':1")), "steps[1].ttl is an unknown field"),
        (write, steps(put("'s',''")), "steps[0].space must be a list of labels"),
        (write, steps(put("")), "steps[0].space is required"),
        (write, steps(put("'s'", "k", "'value':1,'bytes':''")), "steps[0].value or bytes is required, but not both"),
        (write, steps(put("'s'", "k", "'bytes':'*'")), "steps[0].bytes must be base64"),
        (write, steps(put("'s'", "k", "'value':1,'ttl_secs':0")), "steps[0].ttl_secs must be a number above 0"),
        (write, steps(put("'s'", "k", "'value':1,'if_version':null")), "steps[0].if_version must not be null"),
        (write, steps(put("'s'", "k", "'value':[1,]")), "unexpected character ']'"),
        (write, steps(put("'s'", String(repeating: "k", count: 65_536))), "at most 65536 bytes, not 65537"),
        (write, steps("{'op':'delete_prefix'}"), "steps[0].space or prefix is required"),
        (write, steps("{'op':'delete_prefix','prefix':[],'key':'k'}"), "steps[0].key is an unknown field"),
        (read, "{'reads':[{'prefix':[],'filter':{'a':{'$near':1}}}]}", "reads[0].filter is invalid"),
        (read, "{'reads':[{'prefix':[],'cursor':'AAAA'}]}", "reads[0].cursor must be the cursor"),
        (read, "{'reads':[{'prefix':[],'limit':-1}]}", "reads[0].limit must be a whole number"),
        (write, steps(put("'s'", "k", "'value':1,'vector':[0,-0.0,1e-60]")), "steps[0].vector must not be all zeros"),
        (write, steps(put("'s'", "k", "'value':1,'vector':[1,1e39]")), "fit a 32-bit float, but has inf at index 1"),
        (write, steps(put("'s'", "k", "'value':1,'vector':'AADAfw=='")), "but has nan at index 0"),
        (write, steps(put("'s'", "k", "'value':1,'vector':'AADAfwA='")), "steps[0].vector must be a list of numbers"),
        (write, steps(put("'s'", "k", "'value':1,'vector':[1,null]")), "steps[0].vector must be a list of numbers"),
        (write, steps(put("'s'", "k", "'value':1,'vector':[]")), "must have 1 to 4096 numbers, not 0"),
        (write, steps(put("'s'", "k", "'value':1,'vectors':[1]")), "steps[0].vectors must be a list of vectors"),
        (write, steps(put("'s'", "k", "'value':1,'vectors':[[1],[1,2]]")), "steps[0].vectors[1] must have 1 numbers"),
        (read, "{'reads':[{'prefix':[],'vector':\(Array(repeating: 1, count: 4_097))}]}", "4096 numbers, not 4097"),
        (read, "{'reads':[{'prefix':[],'vector':[1],'query':'a'}]}", "reads[0].query and vector exclude each other"),
        (read, "{'reads':[{'prefix':[],'vector':[1],'order':'key'}]}", "reads[0].vector returns the best match first"),
        (spaces, "{'depth':0}", "depth must be a whole number, at least 1"),
    ])
    func `a malformed request names its field`(line: String, body: String, message: String) async throws {
        let node = try KeyedNode()
        let error = await node.expect(400, line, body, by: nil)["error"]?.stringValue ?? ""
        #expect(error.contains(message) && node.service.submitted.isEmpty, "\(error)")
    }

    @Test func `a full response gives later reads a cursor that keeps their offset`() async throws {
        let node = try KeyedNode()
        let content = RecordContent(Array(repeating: 49, count: RecordLimits.valueBytesMax))
        let puts = ["a", "b"].map { RecordStep(.put(RecordSpace(["s"]), key: $0, content)) }
        let operations = MemoryOperations(service: node.service)
        _ = try await operations.writeRecords(puts, Caller(permissions: .all))
        var queries = Array(repeating: RecordQuery(RecordSelection(RecordSpace(["s"]))), count: 3)
        queries[2].cursor = RecordCursor(skip: 1)
        let pages = try await operations.readRecords(queries, Caller(permissions: .all)).value
        #expect(pages.map(\.items.count) == [2, 1, 0] && pages[0].cursor == nil)
        for index in 1...2 { queries[index].cursor = try #require(pages[index].cursor) }
        let rest = try await operations.readRecords(Array(queries[1...]), Caller(permissions: .all)).value
        #expect(rest.map { $0.items.map(\.key) } == [["b"], ["b"]])
    }

    @Test func `a read renews after its response, and an expired record is absent`() async throws {
        let node = try KeyedNode()
        let puts = ["a", "b"].map { Self.put("'s'", $0, "'value':1,'ttl_secs':10") }
        await node.expect(200, Self.write, Self.steps(puts[0], puts[1]), by: nil)
        node.clock.advance(seconds: 9)
        let index = node.service.index
        #expect(await Self.found(node, "{'space':['s'],'key':'a','renew':true}").count == 1)
        for _ in 0..<6_000 where node.service.index == index { try await Task.sleep(for: .milliseconds(10)) }
        node.clock.advance(seconds: 9)
        #expect(await Self.found(node, "{'space':['s']}").map { $0["key"] } == ["a"])
        await node.expect(200, Self.write, Self.steps(Self.put("'s'", "b", "'value':2,'if_absent':true")), by: nil)
    }

    @Test func `grants cover whole labels, and a prefix covers only what the key may touch`() async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("ann", "write:team/a/** read:team")
        let all = ["'team'", "'team','a','x/y z'", "'team','ab'", "'team/a'"]
        for (space, status) in zip(all, [403, 200, 403, 403]) {
            await node.expect(status, Self.write, Self.steps(Self.put(space)), by: "ann")
            await node.expect(200, Self.write, Self.steps(Self.put(space)), by: "root")
        }
        await node.expect(403, Self.read, "{'reads':[{'space':['team/a'],'key':'k'}]}", by: "ann")
        #expect(await Self.found(node, "{'prefix':[]}", by: "ann").count == 2)
        let listed = await node.expect(200, Self.spaces, "{'depth':1}", by: "ann")
        #expect(listed == ["cursor": .null, "spaces": [["count": 2, "space": ["team"]]]])
        await node.expect(403, Self.write, Self.steps("{'op':'delete_prefix','prefix':['else']}"), by: "ann")
        let deleted = await node.expect(200, Self.write, Self.steps("{'op':'delete_prefix','prefix':[]}"), by: "ann")
        #expect(deleted["results"] == [["deleted": 1]])
        #expect(await Self.found(node, "{'prefix':[]}", by: "root").count == 3)
    }

    @Test func `a vector finds the records that the key may read, and another dimension is refused`() async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("ann", "read:a/**")
        let puts = Self.steps(
            Self.put("'a'", "far", "'value':1,'vectors':[[-3,0.1],[-3,4]]"), Self.put("'a'", "none"),
            Self.put("'a','x'", "near", "'value':1,'vector':'AACAPwAAAAA='"),
            Self.put("'b'", "k", "'value':1,'vector':[1]"))
        await node.expect(200, Self.write, puts, by: "root")
        let found = await Self.found(node, "{'prefix':[],'vector':[2,0],'with_vectors':true}", by: "ann")
        #expect(found.map { $0["score"] } == [1.0, -0.6])
        #expect(found.map { $0["vectors"] } == [[[1.0, 0.0]], [[-3.0, 0.1], [-3.0, 4.0]]])
        #expect(await Self.found(node, "{'space':['a'],'key':'far'}", by: "ann").map { $0["vectors"] } == [nil])
        let mixed = await node.expect(400, Self.read, "{'reads':[{'prefix':[],'vector':[2,0]}]}", by: "root")
        #expect(mixed.text.contains("has 2 numbers, but the vectors in the space 'b' have 1"))
        let long = await node.expect(
            400, Self.write, Self.steps(Self.put("'a'", "k", "'value':1,'vector':[1,2,3]")), by: "root")
        #expect(long.text.contains("has 3 numbers, but the vectors in its space have 2"))
    }
}
