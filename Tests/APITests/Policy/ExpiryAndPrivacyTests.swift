import JSON
import MnemeStore
import Testing

@testable import TestSupport

/// Explicit expiries, visibility of private memories, authorship, and the scope of idempotency keys.
@Suite struct ExpiryAndPrivacyTests {
    private let node: PolicyNode
    init() throws { node = try PolicyNode() }

    @Test func `recall keeps an explicit expiry and promotes a memory with a default TTL`() async throws {
        try await node.store("minute", "'ttl_secs':60")
        try await node.store("year", "'expires_at':'2099-01-01T00:00:00Z'")
        try await node.setPolicy("late", "'write':'approve'")
        let request = try await node.store("approved", in: "late", "'ttl_secs':90")
        try await node.expect(200, "POST pending/\(request)/approve")
        let expiries = try await node.get("memories").column("expires_at")
        let withDefaultTTL = try await node.store("usual")
        for _ in 0..<6 { try await node.call("GET recall?context=lantern") }
        expectSame(expiries.count, 3)
        expectSame(try await node.get("memories").column("expires_at"), expiries)
        expectSame(try await node.get("memories/\(withDefaultTTL)")["tier"], "long")
    }

    @Test func `storing a title again keeps its explicit expiry`() async throws {
        for fields in ["'ttl_secs':60", "'ttl_secs':9999999", "'ttl_secs':60,'tier':'long'"] {
            let id = try await node.store("t\(fields.count)", fields)
            let expiry = try await node.get("memories/\(id)")["expires_at"]
            try await node.store("t\(fields.count)", text: "again")
            expectSame(try await node.get("memories/\(id)")["expires_at"], expiry)
        }
    }

    @Test func `raising the tier applies the new tier's default TTL`() async throws {
        let id = try await node.store("t", "'tier':'short'")
        let short = try await node.get("memories/\(id)")["expires_at"]?.stringValue ?? ""
        let mid = try await node.expect(200, "PUT memories/\(id)", "{'tier':'mid'}")["expires_at"]?.stringValue ?? ""
        expectSame(mid > short, true)
        expectSame(try await node.expect(200, "PUT memories/\(id)", "{'tier':'long'}")["expires_at"], nil)
    }

    @Test func `sending back the current expiry does not make it explicit`() async throws {
        let id = try await node.store("t")
        let expiry = try await node.get("memories/\(id)")["expires_at"]?.text ?? ""
        let raised = try await node.expect(200, "PUT memories/\(id)", "{'tier':'long','expires_at':\(expiry)}")
        expectSame(raised["expires_at"], nil)
    }

    @Test func `an expired memory does not reserve its title`() async throws {
        let (first, second, third) = (
            try await node.store("a"), try await node.store("b"), try await node.store("back")
        )
        try await node.expect(200, "POST archive", "{'ids':['\(third)']}")
        for title in ["renamed", "summary", "entity", "back"] {
            let id = try await node.store(title)
            try await node.expect(200, "PUT memories/\(id)", "{'expires_at':'2001-01-01T00:00:00Z'}")
        }
        try await node.expect(200, "PUT memories/\(first)", "{'title':'renamed'}")
        let body = "{'ids':['\(first)','\(second)'],'title':'summary','summary':'s','namespace':'notes'}"
        try await node.expect(201, "POST consolidate", body)
        try await node.expect(201, "POST entities", "{'canonical_name':'entity','namespace':'notes'}")
        try await node.expect(200, "POST archive/\(third)/restore")
    }

    @Test func `a summary has the narrowest scope and all origins of its sources`() async throws {
        var id = try await node.store("secret", by: "ada")
        for author in ["bob", "cyd"] {
            let open = try await node.store("open", "'scope':'collective'", by: author)
            let body = "{'ids':['\(id)','\(open)'],'title':'\(author)','summary':'s'}"
            id = try await node.expect(201, "POST consolidate", body, by: "ada")["id"]?.stringValue ?? ""
        }
        let metadata = try await node.get("memories/\(id)")["metadata"]
        expectSame(metadata?["scope"], "private")
        expectSame(metadata?["consolidated_from_agents"], ["ada", "cyd", "bob"])
        expectSame(metadata?["derived_from"]?.arrayValue?.count, 4)
        expectSame(try await node.get("archive")["count"], 4)
    }

    @Test func `no route reveals a memory that is hidden from the viewing namespace`() async throws {
        let open = try await node.store("open", in: "a/eve", "'scope':'collective'")
        let hidden = try await node.store("plan", in: "a/secret")
        let gone = try await node.store("gone", in: "a/secret")
        try await node.expect(200, "POST archive", "{'ids':['\(gone)']}")
        try await node.expect(201, "POST links", node.link(open, hidden))
        try await node.expect(201, "POST entities", "{'canonical_name':'e','namespace':'a/secret','aliases':['e']}")
        try await node.setPolicy("a/secret", "'write':'any','promote':'approve'")
        try await node.expect(202, "POST memories/\(hidden)/promote")
        func shows(_ body: JSONValue) -> Bool { body.text.contains("secret") || body.text.contains(hidden) }
        let reads = [
            "memories?", "memories/\(hidden)?", "memories/\(hidden.prefix(8))?", "memories/\(open)?", "links/\(open)?",
            "kg/timeline?source_id=\(open)&", "contradictions?topic=plan&", "entities/by_alias?alias=e&", "archive?",
            "archive/stats?", "stats?", "namespaces?", "taxonomy?", "pending?", "export?", "search?q=lantern&",
        ]
        for path in reads {
            let (own, other) = (
                try await node.get(path + "as_agent=a/secret"), try await node.get(path + "as_agent=a/eve")
            )
            #expect(shows(own) && !shows(other), "\(path)")
        }
        for path in ["kg/query", "session/start"] {
            let body = try await node.expect(200, "POST \(path)", "{'source_id':'\(open)','as_agent':'a/eve'}")
            expectSame(shows(body), false)
        }
        let hinted = "{'title':'plan B','content':'c','namespace':'a/secret','as_agent':'a/eve'}"
        expectSame(try await node.expect(201, "POST memories", hinted)["potential_contradictions"], nil)
        try await node.expect(404, "PUT memories/\(hidden)", "{'priority':1,'as_agent':'a/eve'}")
        try await node.expect(400, "GET memories?as_agent=a//b")
    }

    @Test func `visibility is case-sensitive and works in a top-level namespace`() async throws {
        try await node.store("upper", in: "ACME/eng/x", "'scope':'team'")
        try await node.store("lower", in: "acme/eng/x", "'scope':'team'")
        try await node.store("flat", in: "flat", "'scope':'team'")
        for path in ["search?q=lantern", "recall?context=lantern"] {
            expectSame(try await node.get("\(path)&as_agent=acme/eng/y").column(), ["lower"])
            expectSame(try await node.get("\(path)&as_agent=flat").column(), ["flat"])
        }
    }

    @Test func `overwriting another author's memory counts as a delete and records the writer`() async throws {
        let id = try await node.store("t", by: "alice")
        try await node.store("t", text: "changed", by: "bob")
        expectSame(try await node.get("memories/\(id)")["metadata"], ["agent_id": "alice", "updated_by": "bob"])
        try await node.setPolicy("notes", "'write':'any','delete':'owner'")
        try await node.expect(403, "POST memories", "{'title':'t','content':'x','namespace':'notes'}", by: "mallory")
        try await node.expect(403, "PUT memories/\(id)", "{'content':'x'}", by: "mallory")
        let own = try await node.expect(200, "PUT memories/\(id)", "{'content':'mine'}", by: "alice")
        expectSame(own["metadata"], ["agent_id": "alice"])
    }

    @Test func `an idempotency key is scoped to its caller and covers the If-Match condition`() async throws {
        for name in ["ada", "bob"] { try await node.call("POST agents", "{'agent_id':'\(name)','agent_type':'human'}") }
        let id = try await node.store("t")
        try await node.setPolicy("law", "'write':'approve','approver':{'consensus':2}")
        let vote = "POST pending/\(try await node.store("t", in: "law"))/approve"
        try await node.expect(403, vote, by: "eve", key: "k")
        try await node.expect(202, vote, by: "ada", key: "k")
        for _ in 0..<2 { try await node.expect(200, vote, by: "bob", key: "k") }
        expectSame(try await node.call("DELETE memories/\(id)", key: "d", version: 900).status, 409)
        expectSame(try await node.call("DELETE memories/\(id)", key: "d", version: 901).status, 422)
        for process in ["host:h:pid-1-0a", "host:h:pid-2-0b"] {
            try await node.expect(200, "DELETE memories/\(id)", by: process, key: "again")
        }
    }
}
