import JSON
import Testing

@testable import TestSupport

/// Policies also apply to indirect changes of a memory, and do not lock out clients without a permanent agent id.
struct OwnershipPolicyTests {
    @Test(arguments: ["ai:editor@host:pid-", "host:laptop:pid-"])
    func `a restarted client can still change its memories and its policy`(_ client: String) async throws {
        let node = try PolicyNode()
        try await node.expect(
            201, "POST namespaces", "{'namespace':'notes','governance':{'write':'any'}}", by: client + "1")
        let id = try await node.store("mine", by: client + "1")
        try await node.expect(403, "PUT memories/\(id)", "{'content':'x'}", by: "ai:other@host:pid-1")
        try await node.expect(200, "PUT memories/\(id)", "{'content':'x'}", by: client + "2")
        try await node.store("mine", by: client + "3")
        try await node.expect(200, "POST forget", "{'namespace':'notes'}", by: client + "4")
        try await node.expect(200, "DELETE namespaces?namespace=notes", by: client + "5")
    }

    @Test func `unowned memories can be forgotten by anonymous callers and by policy owners`() async throws {
        let node = try PolicyNode()
        try await node.setPolicy("notes", "'write':'any'")
        for agent in [nil, "sam"] {
            let id = try await node.store("unowned")
            let refusal = try await node.expect(403, "POST forget", "{'namespace':'notes'}", by: "mallory")
            #expect(refusal.text.contains(id))
            expectSame(try await node.expect(200, "POST forget", "{'namespace':'notes'}", by: agent)["deleted"], 1)
        }
    }

    @Test func `a bulk store records the author in a namespace whose policy needs one`() async throws {
        let (node, row) = (try PolicyNode(), "{'title':'t','content':'c','namespace':'notes'}")
        try await node.setPolicy("notes", "'write':'any'")
        try await node.expect(200, "POST memories/bulk", "[\(row)]", by: "alice")
        try await node.expect(403, "POST memories", row, by: "mallory")
        let id = try await node.store("t", "'agent_id':'alice'")
        try await node.expect(200, "PUT memories/\(id)", "{'content':'d','agent_id':'alice'}")
    }

    @Test func `storing a title again needs approval to shorten its TTL or promote it`() async throws {
        let node = try PolicyNode()
        try await node.setPolicy("notes", "'write':'any','delete':'approve','promote':'approve'")
        try await node.store("t", by: "alice")
        for more in ["'ttl_secs':1", "'tier':'long'"] {
            try await node.expect(
                202, "POST memories", "{'title':'t','content':'c','namespace':'notes',\(more)}", by: "alice")
        }
    }

    @Test func `an unowned policy can be set again unchanged, and a denial says how to clear it`() async throws {
        let node = try PolicyNode()
        try await node.expect(201, "POST namespaces", "{'namespace':'notes','governance':{'write':'approve'}}")
        try await node.setPolicy("notes", "'write':'approve'")
        let refusal = try await node.expect(403, "DELETE namespaces?namespace=notes", by: "sam")
        #expect(refusal.text.contains("clear it without an agent id"))
    }

    @Test func `invalidating a link with dry_run or deleting it with a null relation is refused`() async throws {
        let node = try PolicyNode()
        let link = try await node.link(node.store("a"), node.store("b"))
        try await node.expect(201, "POST links", link)
        try await node.expect(400, "POST kg/invalidate?dry_run=true", link)
        try await node.expect(400, "DELETE links", link.replacing("'related_to'", with: "null"))
    }

    @Test func `a large namespace does not crowd out contradiction hints for non-ASCII titles`() async throws {
        let node = try PolicyNode()
        let ids = try await [node.store("数据库选择"), node.store("Überblick")]
        try await node.fill(1_100, in: "other", title: "数据库 überblick")
        for (id, title) in zip(ids, ["数据库引擎", "überblick neu"]) {
            let stored = try await node.expect(
                201, "POST memories", "{'title':'\(title)','content':'c','namespace':'notes'}")
            expectSame(stored["potential_contradictions"], [.string(id)])
        }
    }
}
