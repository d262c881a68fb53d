import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import TestSupport

/// `remember` with metadata, tags and a lifetime, and the versions of the memories that are read back.
struct RememberDetailsTests {
    private let node: KeyedNode

    init() throws { node = try KeyedNode() }

    @discardableResult
    private func remember(_ status: Int, _ more: String = "", text: String = "Drinks green tea") async -> JSONValue {
        await node.expect(status, "POST /api/v2/remember", "{'content':'\(text)'\(more)}", by: nil)
    }

    private func listed() async -> [JSONValue] {
        await node.expect(200, "GET memories", by: nil)["memories"]?.arrayValue ?? []
    }

    @Test func `the same text is one memory for each user`() async {
        for status in [201, 200] {
            for user in 0..<12 { #expect(await remember(status, ",'metadata':{'user':\(user)}")["related"] == []) }
        }
        await remember(201)
        await remember(201, ",'tags':['a','b']")
        await remember(200, ",'tags':['b','a']")
        #expect(await listed().count == 14)
    }

    @Test func `related memories are found behind those of other users, unless the caller wants none`() async {
        let own = await remember(201, ",'metadata':{'user':0}", text: "Drinks green tea with milk")
        for user in 1..<10 { await remember(201, ",'metadata':{'user':\(user)}") }
        #expect(await remember(201, ",'metadata':{'user':0}")["related"]?.arrayValue?.map { $0["id"] } == [own["id"]])
        #expect(await remember(200, ",'metadata':{'user':0},'related':false")["related"] == [])
    }

    @Test(arguments: [0, 10]) func `another spelling is found among texts with the same long words`(count: Int) async {
        let id = await remember(201, text: "Quarterly invoices require managerial approval by May")["id"]
        for day in 0..<count {
            await remember(201, text: "Quarterly invoices require managerial approval \(day)")
        }
        #expect(await remember(200, text: "quarterly invoices require managerial approval by may.")["id"] == id)
    }

    @Test func `a correction reuses the same user's memory with its text`() async {
        let old = await remember(201, ",'metadata':{'user':1}")["id"]?.stringValue ?? ""
        await remember(201, ",'metadata':{'user':2}", text: "Drinks coffee")
        let new = await remember(201, ",'metadata':{'user':1}", text: "Drinks coffee")
        let corrected = await node.call("POST /api/v2/memories/\(old)/correct", "{'content':'Drinks coffee'}", by: nil)
        #expect(corrected.json["id"] == new["id"])
    }

    @Test func `the latest call sets the lifetime`() async {
        await remember(201, ",'ttl_secs':10")
        await remember(200, ",'ttl_secs':100")
        node.clock.advance(seconds: 99)
        #expect(await listed().count == 1)
        node.clock.advance(seconds: 2)
        #expect(await listed().isEmpty)
        await remember(201, ",'ttl_secs':10")
        await remember(200)
        #expect(await listed().map { $0["expires_at"] == nil } == [true])
    }

    @Test func `corrections expire with the remembered text`() async {
        var id = await remember(201, ",'ttl_secs':10")["id"]?.stringValue ?? ""
        for json in ["{'content':'Drinks coffee'}", "{'content':'Drinks water','metadata':{}}"] {
            id = await node.expect(201, "POST /api/v2/memories/\(id)/correct", json, by: nil)["id"]?.stringValue ?? ""
        }
        node.clock.advance(seconds: 9)
        await node.expect(200, "GET recall?context=water", by: nil)
        #expect(await listed().count == 3)
        node.clock.advance(seconds: 2)
        #expect(await listed().isEmpty)
    }

    @Test func `details that would be lost are refused`() async {
        for more in [",'metadata':{'agent_id':'bot'}", ",'metadata':[1]", ",'ttl_secs':0"] { await remember(400, more) }
    }

    @Test func `recall and list give the current version on request`() async {
        let id = await node.store(201, "salary", in: "team", by: nil)
        for change in ["{'priority':6}", "{'content':'more'}", "{'content':'more'}"] {
            let tag = await node.call("PUT memories/\(id)", change, by: nil).headers["etag"]
            for target in ["GET memories?limit=1", "GET recall?context=salary"] {
                let found = await node.expect(200, target + "&versions=true", by: nil)["memories"]?.arrayValue?.first
                #expect("\"\(found?["version"]?.text ?? "")\"" == tag)
                #expect(await !node.call(target, by: nil).text.contains("version"))
            }
        }
    }
}
