import HTTPServer
import JSON
import MnemeStore
import Testing

@testable import TestSupport

/// Revert, purge and erasure in combination with approval requests, consolidation, expiry and imports.
@Suite struct RemovalAndRevertTests {
    private let node: KeyedNode

    init() async throws {
        node = try await KeyedNode.withTeams()
        await node.grant("rita", "write:red/**")
    }

    private func store(_ title: String, _ text: String, status: Int = 201) async -> String {
        let json = "{'title':'\(title)','content':'\(text)','namespace':'red'}"
        return await node.expect(status, "POST memories", json, by: "rita")[status == 201 ? "id" : "pending_id"]?
            .stringValue ?? ""
    }

    private func requireApproval() async {
        await node.expect(
            201, "POST namespaces", "{'namespace':'red','governance':{'write':'approve','delete':'any'}}", by: "red")
    }

    @discardableResult
    private func revertToFirst(_ id: String, status: Int) async -> JSONValue {
        let versions = await node.expect(200, "GET /api/v2/memories/\(id)/history", by: "red")["versions"]
        let body = "{'version':\(versions?.arrayValue?.last?["version"]?.text ?? "")}"
        return await node.expect(status, "POST /api/v2/memories/\(id)/revert", body, by: "rita")
    }

    private func importing(_ id: String) -> String {
        """
        {'memories':[{'id':'\(id)','tier':'long','namespace':'red','title':'secret','content':'old','tags':[],\
        'priority':5,'confidence':1,'source':'api','access_count':0,'created_at':'2020-01-01T00:00:00Z',\
        'updated_at':'2020-01-01T00:00:00Z','metadata':{}}]}
        """
    }

    private func erase(_ id: String) async {
        let response = await node.call("POST /api/v2/memories/\(id)/erase", "{'wait_ms':0}", by: "root")
        #expect([200, 202].contains(response.status), "\(response.text)")
    }

    @Test func `a waiting revert keeps its id, replaces no other memory, and ends with a purge`() async {
        var ids: [String] = []
        for title in ["free", "taken", "purged"] {
            ids.append(await store(title, "first \(title)"))
            _ = await store(title, "second")
        }
        await node.expect(200, "POST forget", "{'namespace':'red'}", by: "red")
        await requireApproval()
        var requests: [String] = []
        for id in ids { requests.append(await revertToFirst(id, status: 202)["pending_id"]?.stringValue ?? "") }
        expectSame(
            await node.expect(200, "POST pending/\(requests[0])/approve", by: "red")["memory_id"], .string(ids[0]))
        await node.expect(200, "POST pending/\(await store("taken", "another", status: 202))/approve", by: "red")
        await node.expect(409, "POST pending/\(requests[1])/approve", by: "red")
        await node.expect(200, "DELETE archive", by: "red")
        #expect(await !node.call("GET pending", by: "root").text.contains("first purged"))
    }

    @Test func `a revert takes back a shortened expiry and a consolidation`() async {
        let (id, other) = (await store("a", "1"), await store("b", "1"))
        await node.expect(200, "PUT memories/\(id)", "{'expires_at':'2200-01-01T00:00:00Z'}", by: "rita")
        let history = await node.expect(200, "GET /api/v2/memories/\(id)/history", by: "red")
        let version = history["versions"]?.arrayValue?.first?["version"]?.text ?? ""
        await node.expect(200, "PUT memories/\(id)", "{'expires_at':'2199-01-01T00:00:00Z'}", by: "rita")
        let back = await node.expect(200, "POST /api/v2/memories/\(id)/revert", "{'version':\(version)}", by: "rita")
        expectSame(back["expires_at"]?.stringValue?.prefix(4), "2200")

        let kept = await store("c", "1")
        await node.expect(201, "POST links", "{'source_id':'\(other)','target_id':'\(kept)'}", by: "rita")
        await node.expect(
            201, "POST consolidate", "{'ids':['\(id)','\(other)'],'title':'sum','summary':'s','namespace':'red'}",
            by: "rita")
        await revertToFirst(other, status: 200)
        expectSame(await node.expect(200, "GET archive", by: "red")["count"], 1)
        #expect(await node.call("GET links/\(other)", by: "red").text.contains(kept))
    }

    @Test func `an erasure spares a request for another memory, and takes a request's short id`() async {
        let erased = await store("notes", "secret")
        await node.expect(200, "PUT memories/\(erased)", "{'title':'renamed'}", by: "rita")
        _ = await store("notes", "another memory")
        await requireApproval()
        let request = await store("notes", "innocent", status: 202)
        await erase(erased)
        #expect(await node.call("GET pending", by: "root").text.contains("innocent"))
        await erase(String(request.prefix(8)))
        #expect(await !node.call("GET pending", by: "root").text.contains("innocent"))
        let audit = await node.expect(200, "GET /api/v2/audit?id=\(request)", by: "red")
        expectSame(audit.column("kind", of: "changes"), ["decided", "erased", "queued"])
    }

    @Test func `an erasure removes the title from the report of an import that merged another id into it`() async {
        let id = await store("secret", "new")
        func reportHasTitle() async -> Bool {
            await node.with("idempotency-key", "k").expect(200, "POST import", importing("other"), by: "root")
                .text.contains("secret")
        }
        #expect(await reportHasTitle())
        await erase(id)
        #expect(await !reportHasTitle())
    }

    @Test func `a purge leaves the history of another team's deleted memory with the same id`() async {
        let stored = await node.expect(
            201, "POST memories", "{'title':'t','content':'c','namespace':'blue'}", by: "blue")
        let id = stored["id"]?.stringValue ?? ""
        await node.expect(200, "DELETE memories/\(id)", by: "blue")
        await node.expect(200, "POST import", importing(id), by: "red")
        await node.expect(200, "POST forget", "{'namespace':'red'}", by: "red")
        expectSame(await node.expect(200, "DELETE archive", by: "red")["purged"], 1)
        await node.expect(200, "GET /api/v2/memories/\(id)/history", by: "blue")
        await node.expect(404, "GET /api/v2/memories/\(id)/history", by: "red")
    }
}
