import JSON
import Testing

@testable import HTTPServer
@testable import TestSupport

/// A key that may write in one namespace and only read in another: its access, its agent id, and its audit records.
struct RestrictedKeyTests {
    private let node: KeyedNode

    init() async throws {
        node = try await KeyedNode.withRootKey()
        await node.grant("a", "write:org/ops/** read:org write:caf\u{E9}")
    }

    @Test func `a grant matches whole segments, in both Unicode forms of an accented name`() async {
        let (inside, outside) = (
            ["cafe\u{301}", "org/ops", "org/ops/db"], ["org/ops-2", "org/ops0", "org/OPS", "org/x", "caf\u{E9}/x"]
        )
        for namespace in inside { await node.store(in: namespace, by: "a") }
        for namespace in outside {
            await node.store(403, in: namespace, by: "a")
            await node.store(in: namespace, by: "root")
        }
        for path in ["memories", "recall?context=c", "recall?context=c&ranking=compat"] {
            expectSame(await node.expect(200, "GET " + path, by: "a").column("namespace"), inside)
        }
    }

    @Test(arguments: [false, true])
    func `no route changes a read-only namespace, even for the author or policy owner`(isOwner: Bool) async {
        let wide = KeyedNode.body("wide", "admin:org").replacing("'wide'", with: isOwner ? "'a'" : "'b'")
        await node.expect(201, "POST " + KeyedNode.keys, wide, by: "root")
        let (theirs, own) = (await node.store(in: "org", by: "wide"), await node.store(in: "org/ops", by: "a"))
        let gone = await node.store(201, "gone", in: "org", by: "wide")
        await node.expect(200, "POST archive", "{'ids':['\(gone)']}", by: "root")
        let policy = "{'namespace':'org','governance':{'write':'owner','promote':'owner','delete':'owner'}}"
        if isOwner { await node.expect(201, "POST namespaces", policy, by: "wide") }
        let before = await node.call("GET export", by: "root").text
        let link = "{'source_id':'\(theirs)','target_id':'\(own)','relation':'related_to'}"
        let requests: KeyValuePairs<String, String?> = [
            "PUT memories/\(theirs)": "{'namespace':'org/ops/x'}", "PUT memories/\(own)": "{'namespace':'org'}",
            "DELETE memories/\(theirs)": nil,
            "POST memories/\(theirs)/promote": nil, "POST archive": "{'ids':['\(own)','\(theirs)']}",
            "POST archive/\(gone)/restore": nil,
            "POST links": link, "DELETE links": link, "POST kg/invalidate": link, "POST forget": "{'namespace':'org'}",
            "POST consolidate": "{'ids':['\(own)','\(theirs)'],'title':'s','summary':'s','namespace':'org/ops'}",
        ]
        for (line, body) in requests { await node.expect(403, line, body, by: "a") }
        _ = await node.rpc(
            "tools/call", "'name':'memory_promote','arguments':{'id':'\(own)','to_namespace':'org'}", by: "a")
        await node.expect(200, "DELETE archive", by: "a")
        let rows = [
            KeyedNode.row(theirs, in: "org/ops"), KeyedNode.row(gone, in: "org/ops"),
            KeyedNode.row("x", in: "org/ops", ",'metadata':{'agent_id':'root'}"),
        ]
        let day = KeyedNode.day
        let lists = """
            {'on_conflict':'replace','memories':[\(rows.joined(separator: ","))],'links':[\(link)],
            'link_history':[\(link)],'aliases':[{'entity_id':'\(theirs)','alias':'x','created_at':\(day)}],
            'archived':[\(KeyedNode.row("y", in: "org", ",'archived_at':\(day),'archive_reason':'r'"))],
            'standards':[{'namespace':'org/ops','standard_id':'\(own)','updated_at':\(day)}],
            'restores':true,
            'subscriptions':[{'id':'h','url':'http://127.0.0.1:1/','events':'*','created_by':'a','created_at':\(day)}]}
            """
        expectSame(await node.expect(200, "POST /cluster/v1/import", lists, by: "a")["errors"]?.arrayValue?.count, 9)
        expectSame(await node.call("GET export", by: "root").text, before)
        expectSame(await node.expect(200, "POST forget", "{'tier':'mid'}", by: "a")["deleted"], 1)
    }

    @Test func `a key cannot write under another agent id`() async {
        await node.with("X-Agent-Id", "root").store(403, in: "org/ops", by: "a")
        await node.store(403, in: "org/ops", ",'agent_id':'root'", by: "a")
        await node.expect(403, "GET inbox?agent_id=root", by: "a")
        let forged = "'namespace':'org/ops','metadata':{'agent_id':'root','updated_by':'root'}"
        let id = await node.with("X-Agent-Id", "host:h:pid-1-0").store(in: "org/ops", by: "a")
        await node.expect(200, "PUT memories/\(id)", "{\(forged)}", by: "a")
        await node.expect(200, "POST memories/bulk", "[{'title':'b','content':'c',\(forged)}]", by: "a")
        await node.expect(201, "POST entities", "{'canonical_name':'e','agent_id':'',\(forged)}", by: "a")
        let all = await node.expect(200, "GET memories?agent_id=a", by: "root")
        #expect(all["count"] == 3 && !all.text.contains("root"))
    }

    @Test func `policies apply to the key's agent, and a writer cannot remove them`() async {
        await node.grant("boss", "approve:org/ops")
        await node.grant("clerk", "approve:org/ops")
        await node.grant("far", "approve:else read:**")
        let set = await node.expect(
            201, "POST namespaces", "{'namespace':'org/ops','governance':{'write':'any','delete':'any'}}", by: "root")
        await node.expect(403, "DELETE memories/\(set["standard_id"]?.stringValue ?? "")", by: "a")
        await node.expect(
            201, "POST namespaces",
            "{'namespace':'org/ops','governance':{'write':'approve','approver':{'agent':'boss'}}}", by: "root")
        let pendingID = await node.store(202, in: "org/ops", by: "a")
        await node.expect(404, "POST pending/\(pendingID)/reject", by: "far")
        await node.expect(403, "POST pending/\(pendingID)/approve", by: "clerk")
        await node.with("X-Agent-Id", "boss").expect(403, "POST pending/\(pendingID)/approve", by: "clerk")
        await node.expect(200, "POST pending/\(pendingID)/approve", by: "boss")
    }

    @Test func `a key that may notify other agents cannot read their inboxes`() async {
        await node.grant("b", "notify:_messages/** read:x")
        await node.expect(201, "POST notify", "{'target_agent_id':'a','title':'t','payload':'p'}", by: "b")
        expectSame(await node.expect(200, "GET memories", by: "b")["count"], 0)
        expectSame(await node.expect(200, "GET inbox", by: "a").column("from", of: "messages"), ["b"])
    }

    @Test func `a score does not reveal whether another namespace contains a word`() async {
        for title in ["lantern", "meadow", "copper", "violet"] { await node.store(201, title, in: "org/ops", by: "a") }
        await node.store(201, "merger", in: "vault", by: "root")
        let held = await node.expect(200, "GET recall?context=lantern+merger&explain=true", by: "a")
        expectSame(held["count"], 1)
        expectSame(await node.expect(200, "GET recall?context=lantern+walnut&explain=true", by: "a"), held)
    }

    @Test func `the audit log shows agent, action and address within the admin's namespaces`() async throws {
        var remote = node
        remote.source.address = "192.0.2.7"
        let id = await remote.store(in: "org/ops", by: "a")
        let index = node.service.index
        await node.expect(200, "PUT memories/\(id)", "{'namespace':'vault'}", by: "root")
        await node.expect(200, "DELETE memories/\(id)", by: "root")
        await node.grant("head", "admin:org/** read:**")
        func audit(_ query: String, by agent: String = "root") async -> JSONValue {
            await node.expect(200, "GET /api/v2/audit?" + query, by: agent)
        }
        let rows = try #require(await audit("key=\(KeyedNode.hash("a").prefix(16))")["changes"]?.arrayValue)
        expectSame(rows.map { $0["index"]?.integerValue }, [Int(index)])
        expectSame(
            ["agent_id", "kind", "id", "at", "address"].compactMap { rows.first?[$0]?.stringValue },
            ["a", "stored", id, TestClock.startText, "192.0.2.7"])
        expectSame(await audit("", by: "head").column("other", of: "changes"), ["org/ops", "org/ops"])
        expectSame(await audit("namespace=vault").column("kind", of: "changes"), ["deleted", "stored"])
        expectSame(await audit("until=2025-01-01")["count"], 0)
        let rest = await audit("before=\(audit("limit=4")["next"]?.stringValue ?? "")")
        expectSame(rest.column("detail", of: "changes"), ["created", "created", "required"])
    }
}
