import JSON
import Operations
import Testing

@testable import TestSupport

/// `team/**` in a policy, a webhook filter and an audit query.
@Suite struct SubtreeTests {
    private let node: PolicyNode
    init() throws { node = try PolicyNode() }

    private func store(_ status: Int, in namespace: String, by agent: String = "eve") async throws {
        let body = "{'title':'t','content':'c','namespace':'\(namespace)'}"
        try await node.expect(status, "POST memories", body, by: agent)
    }

    @Test func `a subtree policy holds for its root and below, until it is cleared`() async throws {
        try await node.setPolicy("t\u{E9}am/**", "'write':'approve'")
        for name in ["t\u{E9}am", "t\u{E9}am/a/b", "te\u{301}am/c"] { try await store(202, in: name) }
        for name in ["t\u{E9}ams", "other/t\u{E9}am"] { try await store(201, in: name) }
        try await node.expect(403, "DELETE namespaces?namespace=t%C3%A9am/**", by: "eve")
        try await node.expect(200, "DELETE namespaces?namespace=t%C3%A9am/**", by: "sam")
        try await store(201, in: "t\u{E9}am/a/b")
    }

    @Test func `the strictest of all policies wins, and each is shown`() async throws {
        try await node.setPolicy("team/a", "'write':'any'")
        try await node.setPolicy("team/**", "'write':'approve'")
        try await node.setPolicy("**", "'write':'registered'")
        try await store(403, in: "team/a")
        try await node.expect(201, "POST agents", "{'agent_id':'eve','agent_type':'human'}")
        try await store(202, in: "team/a")
        for path in ["namespaces?namespace=team/a", "namespaces?namespace=team/b&inherit=true"] {
            expectSame(try await node.get(path).column("namespace", of: "subtree_policies"), ["**", "team/**"])
        }
    }

    @Test func `a child's policy adds an approver, and cannot replace the subtree's`() async throws {
        try await node.setPolicy("team/**", "'write':'approve','approver':{'agent':'boss'}")
        try await node.setPolicy("team/a", "'write':'approve','approver':{'agent':'lead'}")
        try await node.setPolicy("team/b", "'write':'any','approver':{'agent':'lead'}")
        let (both, one) = (try await node.store("t", in: "team/a"), try await node.store("t", in: "team/b"))
        for (request, agent, status) in [(both, "lead", 202), (both, "BOSS", 403), (both, "boss", 200)]
            + [(one, "lead", 403), (one, "boss", 200)]
        {
            try await node.expect(status, "POST pending/\(request)/approve", by: agent)
        }
    }

    @Test func `a quorum does not stand in for a named approver`() async throws {
        try await node.setPolicy("team/**", "'write':'approve','approver':{'agent':'boss'}")
        try await node.setPolicy("team/a", "'write':'approve','approver':{'consensus':2}")
        let approve = "POST pending/\(try await node.store("t", in: "team/a"))/approve"
        try await node.expect(403, approve, by: "stranger")
        for (agent, status) in [("ada", 202), ("BOSS", 202), ("boss", 200)] {
            try await node.expect(201, "POST agents", "{'agent_id':'\(agent)','agent_type':'human'}")
            try await node.expect(status, approve, by: agent)
        }
    }

    @Test func `owning a child's policy lifts nothing of the subtree's`() async throws {
        let kept = try await node.store("kept", in: "team/a", by: "ada")
        try await node.setPolicy("team/**", "'write':'approve','promote':'approve'")
        let own = "{'namespace':'team/a','governance':{'write':'any','delete':'any'}"
        try await node.expect(403, "POST namespaces", own + ",'id':'\(kept)'}", by: "lead")
        try await node.expect(201, "POST namespaces", own + "}", by: "lead")
        try await node.expect(403, "POST archive", "{'ids':['\(kept)']}", by: "lead")
        let standard = try await node.get("namespaces?namespace=team/**")["standard_id"]?.stringValue ?? ""
        try await node.expect(403, "DELETE memories/\(standard)", by: "lead")
        let row = node.row("new", in: "team/a")
        let request = """
            {'id':'p','action_type':'store','namespace':'team/a','requested_by':'x','status':'pending',\
            'requested_at':'2020-01-01T00:00:00Z','payload':\(row)}
            """
        let imported = try await node.expect(
            200, "POST import", "{'memories':[\(row)],'pending':[\(request)]}", by: "lead")
        expectSame([imported["imported"], try await node.get("pending")["count"]], [0, 0])
    }

    @Test func `choosing or clearing a standard below a subtree is a write there`() async throws {
        let text = try await node.store("unapproved", in: "open", by: "eve")
        try await node.setPolicy("team/**", "'write':'approve'")
        let chosen = "{'namespace':'team/a','id':'\(text)'}"
        try await node.expect(403, "POST namespaces", chosen, by: "eve")
        try await node.expect(403, "POST namespaces", "{'namespace':'team/a','parent':'open'}", by: "eve")
        let row = "{'namespace':'team/a','standard_id':'\(text)','updated_at':'2020-01-01T00:00:00Z'}"
        try await node.expect(200, "POST import", "{'memories':[],'standards':[\(row)]}", by: "eve")
        #expect(try await node.get("namespaces?namespace=team/a")["content"] == nil)
        try await node.expect(201, "POST namespaces", chosen, by: "sam")
        try await node.expect(403, "DELETE namespaces?namespace=team/a", by: "eve")

        let copy = try PolicyNode()
        let imported = try await copy.expect(200, "POST import", try await node.get("export").text, by: "eve")
        expectSame(imported["errors"], [])
        try await node.expect(200, "DELETE namespaces?namespace=team/a", by: "sam")
    }

    @Test func `a subtree can require signatures`() async throws {
        try await node.setPolicy("team/a", "'write':'any','attested':false")
        try await node.setPolicy("team/**", "'write':'any','attested':true")
        try await store(403, in: "team/a")
    }

    @Test func `a key needs the whole subtree to govern it or subscribe to it`() async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("part", "admin:team admin:team/a/**")
        await node.grant("whole", "admin:team/**")
        for (agent, pattern, status) in [("part", "team/**", 403), ("whole", "**", 403), ("whole", "team/**", 201)] {
            let hook = "{'url':'https://hooks.example.org/h','namespace_filter':'\(pattern)'}"
            await node.expect(status, "POST subscriptions", hook, by: agent)
            await node.expect(
                status, "POST namespaces", "{'namespace':'\(pattern)','governance':{'write':'approve'}}", by: agent)
        }
        let shown = await node.expect(200, "GET namespaces?namespace=team/a", by: "part")
        expectSame(shown.column("namespace", of: "subtree_policies"), ["team/**"])
        let hidden = await node.expect(200, "GET namespaces?namespace=team/b", by: "part")
        expectSame(hidden["subtree_policies"], nil)
    }

    @Test func `a webhook filter matches a subtree`() async throws {
        let names = ["team", "team/a/b", "team/**", "teams"]
        for (filter, wanted) in ["team/**": Array(names.prefix(3)), "team": ["team"], "**": names] {
            let hook = "{'url':'https://hooks.example.org/h','namespace_filter':'\(filter)'}"
            try await node.expect(201, "POST subscriptions", hook, by: "ada")
            let all = try await MemoryOperations(service: node.fixture.service)
                .subscriptions(owner: nil, Caller(permissions: .all)).value
            let made = try #require(all.first { $0.namespaceFilter == filter })
            expectSame(names.filter { made.wants("memory_store", namespace: $0, agent: nil) }, wanted)
        }
    }

    @Test func `the audit of a subtree keeps removed links, purges and moves, within the key's grants`() async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("part", "audit:blue/x")
        let first = await node.store(201, "a", in: "blue/x", by: "root")
        let second = await node.store(201, "b", in: "blue/x", by: "root")
        let moved = await node.store(in: "blue", by: "root")
        await node.store(in: "blues", by: "root")
        await node.expect(200, "PUT memories/\(moved)", "{'namespace':'red'}", by: "root")
        let link = "{'source_id':'\(first)','target_id':'\(second)'}"
        await node.expect(201, "POST links", link, by: "root")
        await node.expect(200, "DELETE links", link, by: "root")
        await node.expect(200, "POST archive", "{'ids':['\(first)']}", by: "root")
        await node.expect(200, "DELETE archive", by: "root")
        let own = await node.expect(200, "GET /api/v2/audit?namespace=blue/**", by: "part")
        expectSame(own.column("kind", of: "changes"), ["archived", "linked", "purged", "stored", "stored", "unlinked"])
        let all = await node.expect(200, "GET /api/v2/audit?namespace=blue/**", by: "root")
        expectSame(Set(all.column("namespace", of: "changes")), ["blue", "blue/x", "red"])
        let everything = await node.expect(200, "GET /api/v2/audit?namespace=**", by: "root")
        #expect(everything.column("namespace", of: "changes").contains("blues"))
    }
}
