import HTTPServer
import JSON
import MnemeStore
import Testing

@testable import TestSupport

/// Requests, links, imports and the agent tools obey keys and policies as direct reads and writes do.
@Suite struct PolicyBypassTests {
    private var node: KeyedNode

    init() async throws {
        node = try await KeyedNode.withTeams()
        for agent in ["ann", "bob"] { await node.grant(agent, "write:**") }
    }

    private func setPolicy(_ rules: String, on namespace: String = "red") async {
        await node.expect(201, "POST namespaces", "{'namespace':'\(namespace)','governance':{\(rules)}}", by: "root")
    }

    private func queue(_ line: String, _ json: String) async -> String {
        await node.expect(202, line, json, by: "ann")["pending_id"]?.stringValue ?? "none"
    }

    @discardableResult
    private func approve(_ id: String, _ status: Int = 200) async -> JSONValue {
        await node.expect(status, "POST pending/\(id)/approve", by: "red")
    }

    private func get(_ path: String, by agent: String = "root") async -> JSONValue {
        await node.expect(200, "GET " + path, by: agent)
    }

    private func seesSecret(_ agent: String, _ query: String = "") async -> Bool {
        await (get("pending" + query, by: agent).text + get("export" + query, by: agent).text).contains("secret")
    }

    private func link(_ source: String, _ target: String, _ relation: String = "supersedes") -> String {
        "{'source_id':'\(source)','target_id':'\(target)','relation':'\(relation)','created_at':\(KeyedNode.day)}"
    }

    private func tool(_ name: String, _ arguments: String) async -> String {
        await node.rpc("tools/call", "'name':'\(name)','arguments':{\(arguments)}", profile: "agent", by: "ann").text
    }

    @Test func `a waiting revert hides the text of the namespace that it returns to`() async {
        let id = await node.store(201, "secret", in: "blue", by: "ann")
        let version = await node.call("GET memories/\(id)", by: "ann").headers["etag"]?.filter(\.isNumber) ?? ""
        await node.expect(200, "PUT memories/\(id)", "{'title':'t','namespace':'red'}", by: "ann")
        await setPolicy("'write':'approve'")
        let request = await queue("POST /api/v2/memories/\(id)/revert", "{'version':\(version)}")
        expectSame([await seesSecret("red"), await seesSecret("bob")], [false, true])
        expectSame(await get("pending", by: "red").column("id", of: "pending"), [request])
        await node.store(201, "secret", in: "blue", by: "ann")
        expectSame(await approve(request, 409).text.contains("secret"), false)
    }

    @Test func `a move hides its text while it waits and after the memory is archived`() async {
        let id = await node.store(in: "red", by: "ann")
        await setPolicy("'write':'approve'")
        let request = await queue(
            "PUT memories/\(id)", "{'namespace':'blue','content':'secret','tags':['secret'],'metadata':{'secret':1}}")
        expectSame([await seesSecret("red"), await seesSecret("root", "?as_agent=red")], [false, false])
        await approve(request)
        await node.expect(200, "POST archive", "{'ids':['\(id)']}", by: "ann")
        expectSame([await seesSecret("red"), await seesSecret("bob")], [false, true])
    }

    @Test(arguments: ["'write':'approve'", "'write':'any'", "'write':'any','delete':'approve'"])
    func `a supersedes link needs what a correction needs`(rules: String) async {
        let (old, new) = (await node.store(201, "a", in: "red", by: "bob"), await node.store(in: "red", by: "bob"))
        let outside = await node.store(201, "b", in: "blue", by: "ann")
        await node.expect(201, "POST links", link(new, old), by: "bob")
        await setPolicy(rules)
        await node.expect(403, "POST links", link(old, new), by: "ann")
        await node.expect(403, "POST kg/invalidate", link(new, old), by: "ann")
        await node.expect(403, "DELETE links", "{'source_id':'\(new)','target_id':'\(old)'}", by: "ann")
        await node.expect(201, "POST links", link(old, new, "related_to"), by: "ann")
        await node.expect(200, "DELETE links", "{'source_id':'\(old)','target_id':'\(new)'}", by: "ann")
        await node.expect(201, "POST links", link(outside, new), by: "ann")
        let status = rules.contains("approve") ? 202 : 403
        await node.expect(status, "PUT memories/\(outside)", "{'namespace':'red'}", by: "ann")
        let file = "{'memories':[],'links':[\(link(old, new))],'archived_links':[\(link(old, new))]}"
        for (agent, errors) in [("ann", 2), ("root", 0)] {
            expectSame(await node.expect(200, "POST import", file, by: agent)["errors"]?.arrayValue?.count, errors)
        }
    }

    @Test func `a revert cannot carry a supersedes link into its target's namespace`() async {
        let (old, id) = (await node.store(201, "a", in: "red", by: "bob"), await node.store(in: "red", by: "ann"))
        await setPolicy("'write':'any'")
        let version = await node.call("GET memories/\(id)", by: "ann").headers["etag"]?.filter(\.isNumber) ?? ""
        await node.expect(200, "PUT memories/\(id)", "{'namespace':'blue'}", by: "ann")
        await node.expect(201, "POST links", link(id, old), by: "ann")
        await node.expect(200, "DELETE memories/\(id)", by: "ann")
        await node.expect(403, "POST /api/v2/memories/\(id)/revert", "{'version':\(version)}", by: "ann")
    }

    @Test(arguments: ["'write':'approve'", "'write':'any'"])
    func `a supersedes link cannot be prepared for a target that arrives later`(rules: String) async {
        let (inside, draft) = (await node.store(in: "red", by: "ann"), await node.store(in: "blue", by: "bob"))
        let outside = await node.store(201, "b", in: "blue", by: "ann")
        await setPolicy(rules)
        await node.expect(403, "POST links", link(inside, draft), by: "ann")
        let file = "{'memories':[],'links':[\(link(inside, draft))]}"
        expectSame(await node.expect(200, "POST import", file, by: "ann")["errors"]?.arrayValue?.count, 1)
        await node.expect(201, "POST links", link(outside, draft), by: "ann")
        let status = rules.contains("approve") ? 202 : 403
        await node.expect(status, "PUT memories/\(outside)", "{'namespace':'red'}", by: "ann")
    }

    @Test func `a policy denies a deletion to its owner, unless the owner overrides it`() async {
        let id = await node.store(in: "red", by: "ann")
        await setPolicy("'write':'any'")
        let version = await node.call("GET memories/\(id)", by: "ann").headers["etag"] ?? ""
        await node.with("if-match", version).expect(403, "DELETE memories/\(id)", by: "root")
        await node.expect(403, "DELETE memories/\(id)?as_owner=true", by: "bob")
        await node.expect(200, "DELETE memories/\(id)?as_owner=true", by: "root")
    }

    @Test func `an import cannot make a memory permanent without approval`() async {
        let id = await node.store(201, "title x", in: "red", ",'tier':'short'", by: "ann")
        await setPolicy("'write':'any','promote':'approve'")
        node.clock.advance(seconds: 1)
        let row = KeyedNode.row("x", in: "red", ",'tier':'long'").replacing("2025-12", with: "2100-12")
        await node.expect(200, "POST import", "{'memories':[\(row)]}", by: "ann")
        expectSame(await get("memories/\(id)")["memory"]?["tier"], "short")
    }

    @Test(arguments: [false, true])
    mutating func `correct and forget wait for approval, also through an export`(isExported: Bool) async throws {
        let (old, other) = (await node.store(201, "a", in: "red", by: "bob"), await node.store(in: "red", by: "bob"))
        await setPolicy("'write':'approve','delete':'approve'")
        expectSame(await tool("correct", "'id':'\(old)','text':'a'").contains("Not done yet"), true)
        expectSame(await tool("forget", "'id':'\(other)'").contains("Not done yet"), true)
        let requests = try node.service.store.read { reader throws(StoreError) in
            try reader.pendingActions(status: nil, limit: 9)
        }
        expectSame(requests.map(\.isSharedWithPeers), [false, false])
        if isExported {
            let file = await get("export").text
            node = try await KeyedNode.withTeams()
            expectSame(await node.expect(200, "POST import", file, by: "root")["errors"], [])
        }
        let replaced = await get("pending")["pending"]?.arrayValue?.map { $0["replaces"]?["id"]?.stringValue }
        expectSame(replaced, [other, old])
        for request in requests {
            expectSame(await get("export")["format_version"], 5)
            await approve(request.id)
        }
        expectSame(await get("export")["format_version"], 2)
        let corrected = await get("memories/\(old)")
        expectSame(corrected["memory"]?["content"], "c")
        expectSame(corrected.column("relation", of: "links"), ["supersedes"])
        expectSame(await get("archive").column("id", of: "archived"), [other])
    }

    @Test func `a memory gets one approved correction, and removals take the texts of the requests`() async {
        let old = await node.store(in: "red", by: "bob")
        await setPolicy("'write':'approve'")
        let (line, json) = ("POST /api/v2/memories/\(old)/correct", "{'title':'t','content':'secret'}")
        let (first, second) = (await queue(line, json), await queue(line, json))
        let new = await approve(first)["memory_id"]?.stringValue ?? "none"
        await approve(second, 409)
        await node.expect(200, "DELETE memories/\(new)", by: "ann")
        await node.expect(200, "DELETE memories/\(old)", by: "bob")
        expectSame(await seesSecret("root"), false)
        expectSame(await get("pending").column("status", of: "pending"), ["approved", "rejected"])
    }

    @Test func `a removal refuses a pattern, but takes a name with an asterisk`() async {
        await node.store(in: "red/a", by: "ann")
        for pattern in ["red/**", "red/*", "**", "r*"] {
            for isDryRun in [true, false] {
                await node.expect(400, "POST forget", "{'namespace':'\(pattern)','dry_run':\(isDryRun)}", by: "ann")
                await node.expect(400, "DELETE archive?namespace=\(pattern)&dry_run=\(isDryRun)", by: "ann")
            }
        }
        for (pattern, status) in [("red/*", 400), ("blue/**", 200)] {
            await node.expect(
                status, "GET /api/v2/undo?agent_id=ann&since=2020-01-01T00:00:00Z&namespace=\(pattern)", by: "root")
        }
        await node.store(in: "a*", by: "ann")
        await node.expect(200, "POST forget", "{'namespace':'a*'}", by: "ann")
        await node.expect(200, "DELETE archive?namespace=a*", by: "ann")

        let (write, space) = ("POST /api/v2/write", "'space':['red','**']")
        for isUsed in [false, true] {
            if isUsed {
                await node.expect(200, write, "{'steps':[{'op':'put',\(space),'key':'k','value':1}]}", by: "ann")
            }
            await node.expect(isUsed ? 200 : 400, write, "{'steps':[{'op':'delete_prefix',\(space)}]}", by: "ann")
            await node.expect(isUsed ? 202 : 400, "POST /api/v2/erase", "{\(space),'wait_ms':0}", by: "root")
        }
    }
}
