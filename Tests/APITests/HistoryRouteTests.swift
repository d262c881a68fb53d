import HTTPServer
import JSON
import MnemeStore
import Testing

@testable import TestSupport

/// History, revert and undo as a caller sees them.
@Suite struct HistoryRouteTests {
    private let node: KeyedNode

    init() async throws {
        node = try await KeyedNode.withTeams()
        await node.grant("rita", "write:red/**")
    }

    private func store(
        _ title: String, _ text: String, in namespace: String = "red", by agent: String = "red"
    )
        async -> String
    {
        let json = "{'title':'\(title)','content':'\(text)','namespace':'\(namespace)'}"
        return await node.expect(201, "POST memories", json, by: agent)["id"]?.stringValue ?? ""
    }

    private func history(_ id: String, _ query: String = "", by agent: String = "red") async -> JSONValue {
        await node.expect(200, "GET /api/v2/memories/\(id)/history\(query)", by: agent)
    }

    private func values(_ field: String, _ document: JSONValue, of list: String = "versions") -> [String] {
        (document[list]?.arrayValue ?? []).map { $0[field]?.stringValue ?? $0[field]?.text ?? "" }
    }

    @discardableResult
    private func revert(_ status: Int, _ id: String, to version: String, by agent: String = "red") async -> JSONValue {
        await node.expect(status, "POST /api/v2/memories/\(id)/revert", "{'version':\(version)}", by: agent)
    }

    @Test func `every version is listed with its writer, in pages, also after a deletion`() async {
        let id = await store("port", "22")
        _ = await store("port", "2222", by: "rita")
        await node.expect(200, "PUT memories/\(id)", "{'title':'ssh port','content':'49222'}", by: "red")
        await node.expect(200, "DELETE memories/\(id)", by: "rita")
        let all = await history(String(id.prefix(8)))
        expectSame(values("content", all), ["49222", "2222", "22"])
        expectSame(values("title", all), ["ssh port", "port", "port"])
        expectSame(values("agent_id", all), ["red", "rita", "red"])
        expectSame([all["state"], all["removed"]?["agent_id"]], ["deleted", "rita"])
        let first = await history(id, "?limit=2")
        let rest = await history(id, "?before=\(first["next"]?.text ?? "")")
        expectSame(values("version", first) + values("version", rest), values("version", all))
        await node.expect(404, "GET /api/v2/memories/\(id)/history", by: "blue")
        await revert(404, id, to: values("version", all)[0], by: "blue")
    }

    @Test func `a revert brings back a replaced, deleted or archived memory under its id`() async {
        let id = await store("port", "22")
        await node.expect(200, "PUT memories/\(id)", "{'title':'ssh','content':'2222','priority':9}", by: "red")
        let versions = values("version", await history(id))
        let back = await revert(200, id, to: versions[1])
        expectSame([back["title"], back["content"], back["priority"]], ["port", "22", 5])

        await node.expect(200, "DELETE memories/\(id)", by: "red")
        let other = await store("ssh", "another memory took the title")
        await revert(409, id, to: versions[0])
        await node.expect(200, "DELETE memories/\(other)", by: "red")
        expectSame(await revert(200, id, to: "'\(versions[0])'")["id"], .string(id))
        expectSame(await node.expect(200, "GET memories/\(id)", by: "red")["content"], "2222")

        await node.expect(200, "POST archive", "{'ids':['\(id)']}", by: "red")
        let archived = await history(id)
        expectSame(archived["state"], "archived")
        await revert(200, id, to: values("version", archived)[0])
        expectSame(await node.expect(200, "GET archive", by: "red")["count"], 0)
        await revert(404, id, to: "1")
    }

    @Test func `a revert obeys policies, keys, If-Match and its idempotency key`() async {
        let id = await store("rule", "old")
        _ = await store("rule", "new")
        let versions = values("version", await history(id))
        let body = "{'version':\(versions[1])}"
        let path = "POST /api/v2/memories/\(id)/revert"
        await node.grant("reader", "read:red/**")
        await revert(403, id, to: versions[1], by: "reader")
        await node.with("if-match", "\"\(versions[1])\"").expect(409, path, body, by: "red")
        for _ in 0..<2 { await node.with("idempotency-key", "once").expect(200, path, body, by: "red") }
        expectSame(values("content", await history(id)), ["old", "new", "old"])

        await node.expect(200, "DELETE memories/\(id)", by: "red")
        await node.expect(
            201, "POST namespaces", "{'namespace':'red','governance':{'write':'approve','delete':'any'}}", by: "red")
        let request = await revert(202, id, to: versions[0], by: "rita")["pending_id"]?.stringValue ?? ""
        await node.expect(404, "GET memories/\(id)", by: "red")
        expectSame(await node.expect(200, "POST pending/\(request)/approve", by: "red")["memory_id"], .string(id))
        await revert(202, id, to: versions[1], by: "rita")
        expectSame(await node.expect(200, "GET memories/\(id)", by: "red")["content"], "new")
    }

    @Test func `a memory that moved to another team shows each team only its own versions`() async {
        let id = await store("plan", "for red")
        await node.expect(
            200, "PUT memories/\(id)", "{'namespace':'blue','title':'b','content':'for blue'}", by: "root")
        let red = await history(id)
        expectSame(values("content", red), ["for red"])
        expectSame(red["state"], "moved")
        expectSame(values("content", await history(id, by: "blue")), ["for blue"])
        await revert(404, id, to: values("version", red)[0])
        await revert(404, id, to: values("version", red)[0], by: "blue")
    }

    @Test func `an undo plan covers one agent's changes and skips what others changed since`() async {
        let (changed, deleted, shared) = (await store("a", "1"), await store("b", "1"), await store("c", "1"))
        let archived = await store("d", "1")
        let first = values("version", await history(changed))[0]
        for text in ["2", "3"] { _ = await store("a", text, by: "rita") }
        await node.expect(200, "DELETE memories/\(deleted)", by: "rita")
        await node.expect(200, "POST archive", "{'ids':['\(archived)']}", by: "rita")
        _ = await store("c", "2", by: "rita")
        _ = await store("c", "3")
        let created = await store("e", "1", by: "rita")
        await node.expect(200, "DELETE memories/\(await store("f", "1", by: "rita"))", by: "rita")
        let line = "GET /api/v2/undo?agent_id=rita&since="
        let plan = await node.expect(200, line + "2020-01-01&namespace=red/**", by: "red")
        let actions = Dictionary(
            uniqueKeysWithValues: zip(values("id", plan, of: "steps"), plan["steps"]?.arrayValue ?? []))
        expectSame(
            actions.mapValues { $0["action"] },
            [changed: "revert", deleted: "revert", archived: "revert", shared: "skip", created: "delete"])
        expectSame(actions[changed]?["version"]?.text, first)
        for id in [changed, deleted, archived] {
            let path = "POST /api/v2/memories/\(id)/revert"
            let body = "{'version':\(actions[id]?["version"]?.text ?? "")}"
            await node.with("if-match", "\"1\"").expect(409, path, body, by: "red")
            let current = node.with("if-match", "\"\(actions[id]?["current_version"]?.text ?? "")\"")
            expectSame(await current.expect(200, path, body, by: "red")["content"], "1")
        }
        expectSame(await node.expect(200, line + "2020-01-01", by: "blue")["steps"], [])
        expectSame(await node.expect(200, line + "2020-01-01&namespace=red/other", by: "red")["steps"], [])
        expectSame(await node.expect(200, line + "2200-01-01", by: "red")["steps"], [])
    }

    @Test func `a namespace that exceeds its text limit loses only its own texts, and no audit row`() async {
        await node.expect(403, "PUT /api/v2/retention", "{'namespace_bytes':0}", by: "red")
        await node.expect(400, "PUT /api/v2/retention", "{'audit_secs':1}", by: "root")
        await node.expect(200, "PUT /api/v2/retention", "{'namespace_bytes':2000}", by: "root")
        let limits = await node.expect(200, "PUT /api/v2/retention", "{'history_secs':600}", by: "root")
        expectSame([limits["namespace_bytes"], limits["history_secs"]], [2000, 600])
        await node.expect(400, "PUT /api/v2/retention", "{'outcomes':1}", by: "root")
        await node.expect(403, "PUT /api/v2/retention", "{'outcomes':5000}", by: "red")
        let both = await node.expect(200, "PUT /api/v2/retention", "{'outcomes':5000,'history_secs':700}", by: "root")
        expectSame([both["outcomes"], both["history_secs"], both["stream_changes"]], [5000, 700, 100_000])
        let blue = await store("t", "first", in: "blue", by: "blue")
        _ = await store("t", "second", in: "blue", by: "blue")
        var red = ""
        for round in 0..<20 { red = await store("t", "\(round) " + String(repeating: "x", count: 600)) }
        expectSame(values("content", await history(blue, by: "blue")), ["second", "first"])
        expectSame(values("content", await history(red)).map { String($0.prefix(2)) }, ["19", "18", "17"])
        expectSame(await node.expect(200, "GET /api/v2/audit?id=\(red)", by: "red")["count"], 20)
    }

    @Test func `the total limit takes the oldest texts of the largest namespaces`() async {
        await node.expect(400, "PUT /api/v2/retention", "{'history_bytes':-1}", by: "root")
        await node.expect(403, "PUT /api/v2/retention", "{'history_bytes':0}", by: "red")
        await node.expect(200, "PUT /api/v2/retention", "{'history_bytes':2500}", by: "root")
        let limits = await node.expect(200, "PUT /api/v2/retention", "{'history_secs':600}", by: "root")
        expectSame(limits["history_bytes"], 2500)
        let blue = await store("t", "first", in: "blue", by: "blue")
        _ = await store("t", "second", in: "blue", by: "blue")
        var red = ""
        for round in 0..<20 { red = await store("t", "\(round) " + String(repeating: "x", count: 700)) }
        expectSame(values("content", await history(blue, by: "blue")), ["second", "first"])
        expectSame(values("content", await history(red)).map { String($0.prefix(2)) }, ["19", "18", "17"])
    }

    @Test(arguments: ["history_secs", "namespace_bytes", "history_bytes"])
    func `a lowered limit has dropped every text when the request returns`(limit: String) async {
        var id = ""
        for round in 0..<1_010 { id = await store("t", "\(round)") }
        await node.expect(200, "PUT /api/v2/retention", "{'\(limit)':0}", by: "root")
        expectSame(values("content", await history(id)), ["1009"])
    }

    @Test func `a deletion removes the text from requests and aliases, and a purge from the history`() async {
        let entity = await node.expect(
            201, "POST entities", "{'canonical_name':'Ada','namespace':'red','aliases':['ada@secret.example']}",
            by: "red")
        await node.expect(200, "DELETE memories/\(entity["entity_id"]?.stringValue ?? "")", by: "red")
        await node.expect(
            201, "POST namespaces", "{'namespace':'red/a','governance':{'write':'approve','delete':'approve'}}",
            by: "red")
        func approve(_ line: String, _ json: String? = nil) async -> JSONValue {
            let request = await node.expect(202, line, json, by: "rita")["pending_id"]?.stringValue ?? ""
            await node.expect(409, "DELETE /api/v2/pending/\(request)", by: "red")
            return await node.expect(200, "POST pending/\(request)/approve", by: "red")
        }
        let stored = await approve("POST memories", "{'title':'secret title','content':'secret','namespace':'red/a'}")
        let id = stored["memory_id"]?.stringValue ?? ""
        _ = await approve("PUT memories/\(id)", "{'title':'secret name','content':'secret too'}")
        #expect(await node.call("GET pending", by: "root").text.contains("secret too"))
        _ = await approve("DELETE memories/\(id)")
        for line in ["GET pending", "GET export", "GET /api/v2/audit"] {
            #expect(await !node.call(line, by: "root").text.contains("secret"), "\(line)")
        }
        expectSame(values("content", await history(id)), ["secret too", "secret"])
        await node.expect(404, "DELETE /api/v2/pending/\(stored["id"]?.stringValue ?? "")", by: "blue")
        await node.expect(200, "DELETE /api/v2/pending/\(stored["id"]?.stringValue ?? "")", by: "red")
        expectSame(await node.expect(200, "GET pending", by: "red")["count"], 2)

        let purged = await store("p", "secret")
        let retried = node.with("idempotency-key", "k")
        await retried.expect(200, "PUT memories/\(purged)", "{'priority':1}", by: "red")
        await node.expect(200, "POST archive", "{'ids':['\(purged)']}", by: "red")
        await node.expect(200, "DELETE archive", by: "red")
        await node.expect(404, "GET /api/v2/memories/\(purged)/history", by: "red")
        expectSame(
            await retried.expect(200, "PUT memories/\(purged)", "{'priority':1}", by: "red")["content"], "(removed)")
    }

    @Test func `removed links and purges stay in the audit log of their namespace`() async {
        let (source, target) = (await store("s", "c"), await store("t", "c"))
        await node.expect(201, "POST links", "{'source_id':'\(source)','target_id':'\(target)'}", by: "red")
        await node.expect(200, "POST forget", "{'namespace':'red'}", by: "red")
        await node.expect(200, "DELETE archive", by: "red")
        let expected = ["archived", "archived", "linked", "purged", "purged", "stored", "stored", "unlinked"]
        for (query, agent) in [("", "red"), ("?namespace=red", "root")] {
            expectSame(
                await node.expect(200, "GET /api/v2/audit" + query, by: agent).column("kind", of: "changes"), expected)
        }
        expectSame(await node.expect(200, "GET /api/v2/audit", by: "blue")["count"], 0)
    }
}
