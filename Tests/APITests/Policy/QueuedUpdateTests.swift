import JSON
import Operations
import Testing

@testable import TestSupport

/// An update that needs approval waits for it, and every request shows what it would replace.
@Suite struct QueuedUpdateTests {
    private let node: PolicyNode
    private let id: String

    init() async throws {
        node = try PolicyNode()
        id = try await node.store("rule", "'tier':'short'", text: "old", by: "ada")
    }

    private func request(_ change: String, by agent: String? = "ada", version: Int? = nil) async throws -> String {
        let reply = try await node.call("PUT memories/\(id)", "{\(change)}", by: agent, version: version)
        #expect(reply.status == 202 && reply.body["action"] == "update", "\(reply.body.text)")
        return "POST pending/\(reply.body["pending_id"]?.stringValue ?? "")/approve"
    }

    private func current(_ field: String = "content") async throws -> JSONValue? {
        try await node.get("memories/\(id)")[field]
    }

    private func version() async throws -> Int {
        let memory = try await MemoryOperations(service: node.fixture.service).memory(id: id, Caller(permissions: .all))
        return Int(memory.value.memory.version)
    }

    @Test func `an update waits, shows both texts, and is applied as its requester`() async throws {
        try await node.setPolicy("notes", "'write':'approve','approver':{'agent':'boss'}")
        let approve = try await request("'content':'new'", by: "eve")
        let row = try await node.get("pending")["pending"]?.arrayValue?.first
        expectSame([row?["replaces"]?["content"], row?["payload"]?["content"]], ["old", "new"])
        expectSame(try await current(), "old")
        try await node.expect(403, approve, by: "bob")
        try await node.expect(200, approve, by: "boss")
        expectSame([try await current(), try await current("metadata")?["updated_by"]], ["new", "eve"])
        expectSame(try await node.get("pending")["pending"]?.arrayValue?.first?["replaces"], nil)
        expectSame(try await node.get("archive")["count"], 0)
    }

    @Test func `an update that could not be applied is refused at once, and a retry is queued once`() async throws {
        try await node.store("taken")
        try await node.setPolicy("notes", "'write':'approve'")
        try await node.expect(403, "PUT memories/\(id)", "{'namespace':'elsewhere'}", by: "eve")
        try await node.expect(409, "PUT memories/\(id)", "{'title':'taken'}", by: "ada")
        expectSame(try await node.call("PUT memories/\(id)", "{'content':'x'}", by: "ada", version: 999).status, 409)
        for _ in 1...2 { try await node.expect(202, "PUT memories/\(id)", "{'content':'x'}", by: "ada", key: "k") }
        expectSame(try await node.get("pending")["count"], 1)
    }

    @Test func `a namespace cannot approve an edit that its subtree's policy reserves for the owner`() async throws {
        try await node.setPolicy("notes", "'write':'approve'")
        try await node.setPolicy("notes/**", "'write':'any','delete':'owner'")
        try await node.expect(403, "PUT memories/\(id)", "{'content':'x'}", by: "eve")
    }

    @Test func `a late approval honours If-Match, and otherwise archives the text written meanwhile`() async throws {
        try await node.setPolicy("notes", "'write':'approve'")
        let conditional = try await request("'content':'conditional'", version: version())
        let late = try await request("'content':'late'")
        try await node.expect(200, request("'content':'between'"), by: "boss")
        try await node.expect(409, conditional, by: "boss")
        expectSame(try await node.get("archive")["count"], 0)
        try await node.expect(200, late, by: "boss")
        expectSame(try await current(), "late")
        expectSame(try await node.get("archive").column("content", of: "archived"), ["between"])
    }

    @Test func `an approval does not override a policy that now denies the update`() async throws {
        try await node.setPolicy("notes", "'write':'approve'")
        let approve = try await request("'content':'new'")
        try await node.setPolicy("notes", "'write':'registered'")
        try await node.expect(403, approve, by: "boss")
        expectSame(try await current(), "old")
    }

    @Test func `promoting and shortening wait under their own levels`() async throws {
        try await node.setPolicy("notes", "'write':'any','promote':'approve','delete':'approve'")
        try await node.expect(200, "PUT memories/\(id)", "{'content':'free'}", by: "ada")
        _ = try await request("'expires_at':'2001-01-01T00:00:00Z'")
        try await node.expect(200, request("'tier':'long'"), by: "boss")
        expectSame([try await current("tier"), try await current("expires_at")], ["long", nil])
    }

    @Test func `a move needs the approvers of both namespaces`() async throws {
        try await node.setPolicy("notes", "'write':'approve','approver':{'agent':'here'}")
        try await node.setPolicy("rules", "'write':'approve','approver':{'agent':'there'}")
        let approve = try await request("'namespace':'rules'")
        try await node.expect(403, approve, by: "bob")
        for _ in 1...2 { expectSame(try await node.expect(202, approve, by: "there")["votes"], 1) }
        try await node.expect(200, approve, by: "here")
        expectSame(try await current("namespace"), "rules")
    }

    @Test func `an export carries a waiting update and its condition to another store`() async throws {
        try await node.setPolicy("notes", "'write':'approve'")
        let approve = try await request("'content':'new','tags':['t'],'priority':9", version: version())
        let other = try PolicyNode()
        expectSame(try await other.expect(200, "POST import", node.get("export").text)["errors"], [])
        try await other.expect(200, approve, by: "boss")
        let memory = try await other.get("memories/\(id)")
        expectSame([memory["content"], memory["tags"], memory["priority"]], ["new", ["t"], 9])
    }

    @Test func `a store or deletion shows the memory that it would replace, if the caller sees it`() async throws {
        try await node.setPolicy("notes", "'write':'approve','delete':'approve'")
        try await node.store("fresh", "'scope':'collective'", by: "ada")
        try await node.store("rule", "'scope':'collective'", by: "ada")
        try await node.expect(202, "DELETE memories/\(id)", by: "ada")
        func replaced(_ query: String) async throws -> [JSONValue?] {
            try await node.get("pending" + query)["pending"]?.arrayValue?.map { $0["replaces"].map { $0["id"] ?? $0 } }
                ?? []
        }
        expectSame(try await replaced(""), [.string(id), .string(id), .null])
        expectSame(try await replaced("?as_agent=elsewhere"), [.null, .null])
    }

    @Test func `the approver's key needs no write permission, and the requester's must still have it`() async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("ada", "write:notes")
        await node.grant("boss", "approve:notes")
        let path = "PUT memories/\(await node.store(in: "notes", by: "ada"))"
        await node.expect(201, "POST namespaces", "{'namespace':'**','governance':{'write':'approve'}}", by: "root")
        for status in [200, 403] {
            let request = await node.expect(202, path, "{'content':'\(status)'}", by: "ada")["pending_id"]?.stringValue
            if status == 403 { await node.expect(200, "DELETE \(KeyedNode.path("ada"))", by: "root") }
            await node.expect(status, "POST pending/\(request ?? "")/approve", by: "boss")
        }
    }
}
