import HTTPServer
import JSON
import MnemeStore
import Testing

@testable import TestSupport

/// A memory's successor takes its place in recall, and one call stores a correction with its link.
@Suite struct CorrectionTests {
    private static let question = "recall?context=what+is+the+ssh+port+of+the+server"
    private let node: KeyedNode
    private let old: String

    init() async throws {
        node = try await KeyedNode.withTeams()
        let json = "{'title':'ssh','content':'The SSH port of the server is 22.','namespace':'red','tags':['ops'],"
        old =
            await node.expect(201, "POST memories", json + "'tier':'long','scope':'collective'}", by: "red")["id"]?
            .stringValue ?? ""
    }

    private func store(_ text: String, in namespace: String = "red", _ more: String = "") async -> String {
        let json = "{'title':'\(text)','content':'\(text)','namespace':'\(namespace)'\(more)}"
        return await node.expect(201, "POST memories", json, by: "root")["id"]?.stringValue ?? ""
    }

    private func link(_ new: String, over old: String, _ line: String = "POST links", status: Int = 201) async {
        node.clock.advance(seconds: 1)
        await node.expect(
            status, line, "{'source_id':'\(new)','target_id':'\(old)','relation':'supersedes'}", by: "root")
    }

    @discardableResult
    private func correct(_ status: Int, _ id: String, _ json: String, by agent: String = "red") async -> JSONValue {
        await node.expect(status, "POST /api/v2/memories/\(id)/correct", json, by: agent)
    }

    /// Returns the id of each hit, followed by `<` and the id of the current memory if it is superseded.
    private func recalled(_ more: String = "") async -> [String] {
        let hits = await node.expect(200, "GET \(Self.question)\(more)", by: "root")["memories"]?.arrayValue ?? []
        return hits.map { [$0["id"], $0["superseded_by"]].compactMap { $0?.stringValue }.joined(separator: "<") }
    }

    @Test func `the end of a chain takes the place of a match, except in the compatible ranking`() async {
        let (second, third) = (await store("We moved sshd to 49222"), await store("Now 50022"))
        await link(second, over: old)
        expectSame(await recalled(), [second, "\(old)<\(second)"])
        await link(third, over: second)
        expectSame(await recalled(), [third, "\(old)<\(third)"])
        expectSame(await recalled("&limit=1&snippet=true"), [third])
        expectSame(await recalled("&tags=ops"), ["\(old)<\(third)"])
        expectSame(await recalled("&ranking=compat"), [old])
        let call = "'name':'memory_recall','arguments':{'context':'ssh port'}"
        let table = await node.rpc("tools/call", call, by: "red").json.text
        #expect(table.contains("|superseded_by]:\\n\(third)|") && table.contains("|\(third)\\n"), "\(table)")
    }

    @Test func `ended links, and expired, deleted, hidden and foreign successors do not count`() async {
        await link(await store("foreign", in: "blue"), over: old)
        await link(await store("below", in: "red/guest"), over: old)
        let (ended, deleted) = (await store("ended"), await store("deleted"))
        await link(ended, over: old)
        await link(ended, over: old, "POST kg/invalidate", status: 200)
        await link(deleted, over: old)
        await node.expect(200, "DELETE memories/\(deleted)", by: "red")
        await link(await store("brief", in: "red", ",'ttl_secs':60"), over: old)
        node.clock.advance(seconds: 60)
        expectSame(await recalled(), [old])
        let hidden = await store("hidden", in: "red", ",'scope':'private'")
        await link(hidden, over: old)
        expectSame(await recalled("&as_agent=blue"), [old])
        expectSame(await recalled("&as_agent=red"), [hidden, "\(old)<\(hidden)"])
    }

    @Test func `the newest link decides a cycle and a fork`() async {
        let (second, third) = (await store("second"), await store("third"))
        await link(second, over: old)
        await link(old, over: second)
        expectSame(await recalled(), [old])
        expectSame(await recalled("+second").first, old)
        await link(third, over: old)
        expectSame(await recalled(), [third, "\(old)<\(third)"])
    }

    @Test func `a chain beyond the limit ends with a memory that is marked as superseded`() async {
        let ids = [old] + (1...260).map { "n\($0)" }
        let rows = ids.dropFirst().map { KeyedNode.row($0, in: "red", ",'tier':'long'") }.joined(separator: ",")
        let links = zip(ids.dropFirst(), ids).map {
            "{'source_id':'\($0)','target_id':'\($1)','relation':'supersedes','created_at':\(KeyedNode.day)}"
        }
        await node.expect(
            200, "POST import", "{'memories':[\(rows)],'links':[\(links.joined(separator: ","))]}", by: "root")
        expectSame(await recalled("&limit=1"), ["n256<n260"])
    }

    @Test func `a correction inherits from the memory, replaces no text, and takes effect once`() async {
        let json = "{'title':'ssh','content':'We moved sshd to 49222'}"
        let (retrying, line) = (node.with("idempotency-key", "k"), "POST /api/v2/memories/\(old.prefix(8))/correct")
        let new = await retrying.expect(201, line, json, by: "red")
        let id = new["id"]?.stringValue ?? ""
        expectSame(await retrying.expect(201, line, json, by: "red"), new)
        expectSame(
            [new["title"], new["namespace"], new["tier"], new["tags"], new["metadata"]?["scope"]],
            [.string("ssh (\(id))"), "red", "long", ["ops"], "collective"])
        expectSame(await recalled(), [id, "\(old)<\(id)"])
        #expect(await correct(409, old, json).text.contains(id))
        expectSame(await correct(201, id, "{'content':'Now 50022'}")["title"], "Now 50022")
    }

    @Test func `a correction inherits the caller's metadata unless it has its own`() async {
        let old = await store("Ann is in Oslo", in: "red", ",'metadata':{'user':'ann','mined_hash':'1'}")
        let new = await correct(201, old, "{'content':'Ann is in Rome'}")
        expectSame(["user", "mined_hash", "agent_id"].map { new["metadata"]?[$0] }, ["ann", nil, "red"])
        let own = await correct(201, new["id"]?.stringValue ?? "", "{'content':'Bo is in Rome','metadata':{}}")
        expectSame(own["metadata"]?["user"], nil)
    }

    @Test func `a refused correction stores nothing`() async {
        let json = "{'content':'Now 50022'}"
        await node.grant("reader", "read:red/**")
        await node.grant("rita", "write:red/**")
        await correct(403, old, json, by: "reader")
        await correct(404, old, json, by: "blue")
        await correct(400, old, "{'content':' '}")
        await correct(400, old, "{'content':'x','namespace':'blue'}")
        for rules in ["'write':'any','delete':'owner'", "'write':'owner','delete':'any'"] {
            await node.expect(201, "POST namespaces", "{'namespace':'red','governance':{\(rules)}}", by: "red")
            await correct(403, old, json, by: "rita")
        }
        expectSame(await node.expect(200, "GET search?q=50022", by: "root")["count"], 0)
        expectSame(await recalled("&tags=ops"), [old])
    }

    @Test func `an ended link shows its end`() async {
        let new = await store("new")
        await link(new, over: old)
        let tool = "'name':'memory_get','arguments':{'id':'\(old)'}"
        #expect(await !node.rpc("tools/call", tool, by: "red").json.text.contains("valid_until"))
        await link(new, over: old, "POST kg/invalidate", status: 200)
        #expect(await node.rpc("tools/call", tool, by: "red").json.text.contains("valid_until"))
        let links = await node.expect(200, "GET memories/\(old)", by: "red")["links"]?.arrayValue
        #expect(links?.first?["valid_until"]?.stringValue != nil)
    }

    @Test func `the only memory of a store scores as a match`() async {
        let hit = await node.expect(200, "GET " + Self.question, by: "root")["memories"]?.arrayValue?.first
        #expect(hit?["score"]?.doubleValue ?? 0 > 0.9)
    }

    @Test func `the recall tool searches a subtree on request`() async {
        let below = await store("lantern", in: "red/shed")
        for subtree in [false, true] {
            let call = "'name':'memory_recall','arguments':{'context':'lantern','namespace':'red','subtree':\(subtree)}"
            #expect(await node.rpc("tools/call", call, by: "red").json.text.contains(below) == subtree)
        }
    }

    @Test func `a hit that exceeds the whole budget makes way, and the answer says so`() async {
        let text = String(repeating: "lantern ", count: 100)
        await node.expect(201, "POST memories", "{'title':'lantern','content':'\(text)','namespace':'red'}", by: "red")
        let short = await store("a lantern in the shed")
        let found = await node.expect(200, "GET recall?context=lantern&budget_tokens=50", by: "red")
        expectSame(found["memories"]?.arrayValue?.first?["id"], .string(short))
        #expect(found["hint"]?.stringValue?.hasPrefix("1 matching memory is larger") == true)
    }
}
