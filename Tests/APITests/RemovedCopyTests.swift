import JSON
import Testing

@testable import TestSupport

/// Deletion, purge and erasure remove or name each copy of a text, and leave the texts of others.
@Suite struct RemovedCopyTests {
    private let node: KeyedNode

    init() async throws {
        node = try await KeyedNode.withRootKey()
        await node.grant("ada", "admin:a/** write:_messages/**")
    }

    /// Returns the id of the memory or request in the response.
    @discardableResult
    private func send(_ line: String, _ json: String? = nil, by agent: String = "root") async -> String {
        node.clock.advance(seconds: 1)
        let response = await node.call(line, json, by: agent)
        #expect(response.status < 300, "\(line): \(response.text)")
        return ["pending_id", "memory_id", "id"].compactMap { response.json[$0]?.stringValue }.first ?? ""
    }

    private func store(_ text: String, as title: String = "t", in namespace: String = "a/x") async -> String {
        await send("POST memories", "{'title':'\(title)','content':'\(text)','namespace':'\(namespace)'}", by: "ada")
    }

    private func requireApproval(in namespace: String) async {
        await send("POST namespaces", "{'namespace':'\(namespace)','governance':{'write':'approve','delete':'any'}}")
    }

    @discardableResult
    private func erase(_ id: String) async -> JSONValue? {
        await node.expect(202, "POST /api/v2/memories/\(id)/erase", "{'wait_ms':0}", by: "root")["derived"]
    }

    private func marks(_ path: String) async -> [Substring] {
        let response = await node.call("GET \(path)", by: "root")
        #expect(response.status == 200, "\(path): \(response.text)")
        return Set(response.text.matches(of: /mark(\d)/).map(\.1)).sorted()
    }

    @Test func `a purge leaves the versions in namespaces that its key cannot write`() async {
        let id = await store("mark1")
        for (namespace, mark) in [("b/mark9", "mark2"), ("b/mark9", "mark3"), ("a/x", "mark4")] {
            await send("PUT memories/\(id)", "{'namespace':'\(namespace)','title':'\(mark)','content':'\(mark)'}")
        }
        await send("POST archive", "{'ids':['\(id)']}", by: "ada")
        await send("DELETE archive", by: "ada")
        expectSame(await marks("/api/v2/memories/\(id)/history"), ["2", "3", "9"])
        // The audit log names namespaces, but no texts.
        expectSame(await marks("/api/v2/audit"), ["9"])
    }

    @Test func `an earlier text in the archive is not taken for the deleted memory`() async {
        let id = await store("mark0")
        await requireApproval(in: "a/x")
        var requests: [String] = []
        for mark in 1...3 { requests.append(await send("PUT memories/\(id)", "{'content':'mark\(mark)'}", by: "ada")) }
        for request in [requests[1], requests[0]] { await send("POST pending/\(request)/approve") }
        await send("DELETE memories/\(id)", by: "ada")
        expectSame(await marks("pending"), [])
        expectSame(await node.expect(200, "GET pending?status=pending", by: "root")["count"], 0)
        await send("DELETE archive")
        expectSame(await marks("/api/v2/memories/\(id)/history"), ["0", "1"])
    }

    @Test(arguments: [5, 500])
    func `erasing a message empties its own request only`(subjectLength: Int) async {
        await requireApproval(in: "_messages/bob")
        var ids: [String] = []
        for mark in 1...3 {
            let request = await store(
                "mark\(mark)", as: String(repeating: "s", count: subjectLength), in: "_messages/bob")
            if mark < 3 { ids.append(await send("POST pending/\(request)/approve")) }
        }
        await erase(ids[1])
        expectSame(await marks("pending"), ["1", "3"])
        await erase(ids[0])
        expectSame(await marks("pending"), ["3"])
    }

    @Test func `an erasure names the derived memories that still have a text`() async {
        let (id, other) = (await store("mark1"), await store("mark2", as: "other"))
        let correction = await send("POST /api/v2/memories/\(id)/correct", "{'content':'mark3'}")
        let summary = await send(
            "POST consolidate", "{'ids':['\(correction)','\(other)'],'title':'s','summary':'s','namespace':'a/z'}")
        await send("DELETE memories/\(summary)")
        expectSame(await erase(id), .strings([correction, summary].sorted()))
        expectSame(await erase(correction), .strings([summary]))
        expectSame(await erase(id), .strings([summary]))
        expectSame(await erase(summary), [])
    }

    @Test func `an erasure removes the text of a peer that the deletion had archived`() async {
        let id = await store("mark1", as: "title twin")
        let more = ",'tier':'long','tags':['mark2'],'priority':5,'confidence':1,'source':'api','access_count':0"
        await send(
            "POST sync/push", "{'sender_agent_id':'root','memories':[\(KeyedNode.row("twin", in: "a/x", more))]}")
        await send("DELETE memories/\(id)")
        expectSame(await marks("archive"), ["2"])
        await erase(id)
        expectSame(await marks("archive"), [])
    }
}
