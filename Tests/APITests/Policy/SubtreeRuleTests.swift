import JSON
import Testing

@testable import HTTPServer
@testable import MnemeStore
@testable import StateMachine
@testable import TestSupport

/// Subtree rules on one cluster. `FleetGovernanceTests` has those that need shards or regions.
struct SubtreeRuleTests {
    private static let put = "PUT /api/v2/subtrees"

    private func makeNode(rule: String, own: String? = nil) async throws -> KeyedNode {
        let node = try await KeyedNode.withRootKey()
        for agent in ["ada", "cfo", "lead"] { await node.grant(agent, "admin:org/**") }
        if let own {
            await node.expect(201, "POST namespaces", "{'namespace':'org/é/x','governance':\(own)}", by: "ada")
        }
        await node.expect(200, Self.put, "{'pattern':'org/e\u{301}/*','governance':\(rule)}", by: "root")
        return node
    }

    @Test func `a rule holds in its whole subtree, and only an administrator of all changes it`() async throws {
        let node = try await makeNode(rule: "{'write':'registered'}", own: "{'write':'any'}")
        for namespace in ["org/é", "org/e\u{301}/a/b", "org/é/x", "org/é/**"] {
            await node.store(403, in: namespace, by: "ada")
        }
        let outside = await node.store(in: "org/éa", by: "ada")
        await node.expect(403, "PUT memories/\(outside)", "{'namespace':'org/é'}", by: "ada")
        let shown = await node.expect(200, "GET namespaces?namespace=org/%C3%A9/x", by: "ada")["subtree_policies"]
        expectSame(shown?.arrayValue?.first?["namespace"], "org/é/**")
        await node.expect(403, Self.put, "{'pattern':'org/é','governance':null}", by: "ada")
        await node.expect(201, "POST agents", "{'agent_id':'ada','agent_type':'human'}", by: "root")
        await node.store(in: "org/é", by: "ada")

        for isRemoved in [true, false] {
            let answer = await node.expect(200, "DELETE /api/v2/subtrees?pattern=org/%C3%A9", by: "root")
            expectSame(answer["removed"], .bool(isRemoved))
        }
        await node.store(201, "other", in: "org/é", by: "lead")
    }

    @Test func `a rule holds on a cluster without keys or standards`() async throws {
        let node = try KeyedNode()
        await node.expect(200, Self.put, "{'pattern':'**','governance':{'write':'approve'}}", by: nil)
        await node.store(202, in: "a", by: nil)
        let bulk = await node.call("POST memories/bulk", "[{'title':'t','content':'c'}]", by: nil)
        expectSame(bulk.json["created"], 0)
        await node.expect(200, Self.put, "{'pattern':'**','governance':{'write':'any','attested':true}}", by: nil)
        await node.store(403, in: "a", by: nil)
    }

    @Test(arguments: [
        ("{'write':'any'}", "lead"), ("{'write':'approve'}", "lead"),
        ("{'write':'approve','approver':{'agent':'cfo'}}", "cfo"),
    ])
    func `the stricter policy wins, and a rule's own approver decides`(rule: String, approver: String) async throws {
        let node = try await makeNode(rule: rule, own: "{'write':'approve','approver':{'agent':'lead'}}")
        let pending = await node.store(202, in: "org/é/x", by: "ada")
        await node.expect(403, "POST pending/\(pending)/approve", by: approver == "cfo" ? "lead" : "cfo")
        let done = await node.expect(200, "POST pending/\(pending)/approve", by: approver)
        #expect(done["memory_id"]?.stringValue != nil, "\(done.text)")
    }

    @Test(arguments: [
        "'pattern':'org'", "'pattern':'','regions':[]", "'pattern':'a/*/b','regions':[]",
        "'pattern':'org','regions':'eu'", "'pattern':'org','regions':['e u']", "'pattern':'org','policy':{}",
        "'pattern':'org','governance':{}", "'pattern':'org','governance':{'write':'any','aprover':'human'}",
    ])
    func `an unusable rule is refused`(fields: String) async throws {
        await (try KeyedNode()).expect(400, Self.put, "{\(fields)}", by: nil)
    }
}
