import JSON
import Operations
import Testing

@testable import TestSupport

/// Policies apply to every write path, and links, standards and messages change only as requested.
@Suite struct GovernancePolicyTests {
    private let node: PolicyNode
    init() throws { node = try PolicyNode() }

    @Test func `a caller can neither remove another's policy nor approve its own request`() async throws {
        let rules = try await node.store("rules", in: "open")
        let set = "{'namespace':'notes','id':'\(rules)','governance':{'write':'approve'}}"
        try await node.expect(201, "POST namespaces", set, by: "sam")
        let request = try await node.store("t", by: "eve")
        for agent in ["eve", nil] {
            try await node.expect(403, "DELETE namespaces/notes/standard", by: agent)
            for name in ["notes", "mine"] {
                let lifted = "{'namespace':'\(name)','id':'\(rules)','governance':{'write':'any'}}"
                try await node.expect(403, "POST namespaces", lifted, by: agent)
            }
            try await node.expect(403, "PUT memories/\(rules)", "{'metadata':{'governance':null}}", by: agent)
            try await node.expect(403, "POST memories", "{'title':'rules','content':'x','namespace':'open'}", by: agent)
            try await node.expect(403, "POST archive", "{'ids':['\(rules)']}", by: agent)
            try await node.expect(403, "DELETE memories/\(rules)", by: agent)
        }
        try await node.expect(200, "DELETE namespaces/notes/standard", by: "sam")
        for agent in ["eve", "EVE"] { try await node.expect(403, "POST pending/\(request)/approve", by: agent) }
        try await node.expect(200, "POST pending/\(request)/approve", by: "sam")
    }

    @Test func `archive, forget, consolidate and import enforce the policy`() async throws {
        let kept = try await node.store("kept", by: "ada")
        let (first, second) = (try await node.store("a", in: "open"), try await node.store("b", in: "open"))
        try await node.setPolicy("notes", "'write':'approve','delete':'owner'")
        try await node.expect(403, "POST archive", "{'ids':['\(first)','\(kept)']}", by: "eve")
        try await node.expect(403, "POST forget", "{'pattern':'lantern'}", by: "eve")
        for (other, target) in [kept: "open", second: "notes"] {
            let body = "{'ids':['\(first)','\(other)'],'title':'s','summary':'s','namespace':'\(target)'}"
            try await node.expect(403, "POST consolidate", body, by: "eve")
        }
        try await node.expect(403, "POST entities", "{'canonical_name':'e','namespace':'notes'}", by: "eve")
        let file = "{'memories':[\(node.row("new"))]}"
        expectSame(try await node.expect(200, "POST import", file, by: "eve")["imported"], 0)
        expectSame(try await node.expect(200, "POST import", file, by: "sam")["imported"], 1)
        expectSame(try await node.get("search?q=lantern").column(), ["a", "b", "kept"])
    }

    @Test func `copying a memory into an ancestor needs that namespace's approver`() async throws {
        let id = try await node.store("t", in: "org/team")
        try await node.setPolicy("org", "'write':'approve','approver':{'agent':'boss'}")
        let operations = MemoryOperations(service: node.fixture.service)
        _ = try await operations.promote(id: id, toNamespace: "org", Caller(permissions: .all, name: "eve"))
        let request = try await node.get("pending").column("id", of: "pending").first ?? "none"
        try await node.expect(403, "POST pending/\(request)/approve", by: "bob")
        try await node.expect(200, "POST pending/\(request)/approve", by: "boss")
        expectSame(try await node.get("search?q=lantern").column("namespace"), ["org", "org/team"])
    }

    @Test func `a store that replaces the priority keeps the source`() async throws {
        let id = try await node.store("t", "'priority':9,'source':'user','tier':'long'", by: "ada")
        var input = CreateInput()
        (input.title, input.content, input.namespace, input.replacesRank) = ("t", "c", "notes", true)
        _ = try await MemoryOperations(service: node.fixture.service).store(input, Caller(permissions: .all))
        let memory = try await node.get("memories/\(id)")
        expectSame(memory["priority"], 5)
        expectSame(memory["source"], "user")
    }

    @Test func `approving the promotion of a deleted memory returns 404`() async throws {
        let id = try await node.store("t")
        try await node.setPolicy("notes", "'write':'any','promote':'approve','delete':'any'")
        let request = try await node.expect(202, "POST memories/\(id)/promote")["pending_id"]?.stringValue ?? ""
        try await node.expect(200, "DELETE memories/\(id)")
        try await node.expect(404, "POST pending/\(request)/approve")
        try await node.expect(200, "POST pending/\(request)/reject")
    }

    @Test func `a recreated link is valid and keeps its earlier validity interval`() async throws {
        let (source, target) = (try await node.store("a"), try await node.store("b"))
        for path in ["links", "kg/invalidate", "links"] {
            try await node.call("POST \(path)", node.link(source, target))
            node.fixture.clock.advance(seconds: 10)
        }
        let spans = try await node.get("kg/timeline?source_id=\(source)")
        expectSame(spans["count"], 2)
        for (field, count) in ["valid_from": 1, "valid_until": 0] {
            for time in spans.column(field, of: "events") {
                let walk = try await node.call("POST kg/query", "{'source_id':'\(source)','valid_at':'\(time)'}")
                expectSame(walk.body["count"]?.integerValue, count)
            }
        }
    }

    @Test func `deleting one relation leaves the others`() async throws {
        let (source, target) = (try await node.store("a"), try await node.store("b"))
        for name in ["related_to", "supersedes"] { try await node.call("POST links", node.link(source, target, name)) }
        try await node.expect(200, "DELETE links", node.link(source, target))
        expectSame(try await node.get("links/\(source)").column("relation", of: "links"), ["supersedes"])
        try await node.expect(200, "DELETE links", "{'source_id':'\(source)','target_id':'\(target)'}")
        expectSame(try await node.get("links/\(source)")["links"], [])
    }

    @Test func `an archived link is restored when both of its ends are restored`() async throws {
        let (source, target) = (try await node.store("a"), try await node.store("b"))
        for path in ["links", "kg/invalidate"] { try await node.call("POST \(path)", node.link(source, target)) }
        let before = try await node.get("kg/timeline?source_id=\(source)")
        try await node.expect(200, "POST forget", "{'namespace':'notes'}")
        try await node.expect(200, "POST archive/\(source)/restore")
        expectSame(try await node.get("links/\(source)")["links"], [])
        try await node.expect(200, "POST archive/\(target)/restore")
        expectSame(try await node.get("kg/timeline?source_id=\(source)"), before)
    }

    @Test func `setting a standard changes only what was sent`() async throws {
        let (first, second) = (try await node.store("first"), try await node.store("second"))
        try await node.expect(201, "POST namespaces/team/standard", "{'id':'\(first)','parent':'org'}")
        try await node.setPolicy("team", "'write':'registered'")
        expectSame(try await node.get("namespaces/team/standard")["title"], "first")
        try await node.expect(201, "POST namespaces/team/standard", "{'id':'\(second)'}", by: "sam")
        expectSame(try await node.get("namespaces/team/standard")["governance"]?["write"], "registered")
        expectSame(try await node.get("namespaces/team/standard?inherit=true")["chain"], ["*", "org", "team"])
    }

    @Test func `messages with the same title are kept, and are unread until the recipient recalls`() async throws {
        for name in ["ada", "cyd"] {
            try await node.expect(
                201, "POST notify", "{'target_agent_id':'bob','title':'Hi','payload':'lantern'}", by: name)
        }
        for agent in ["eve", nil] { try await node.call("GET recall?context=lantern", by: agent) }
        let unread = try await node.get("inbox?agent_id=bob&unread_only=true")
        expectSame(unread.column("from", of: "messages"), ["ada", "cyd"])
        expectSame(unread.column(of: "messages"), ["Hi", "Hi"])
        expectSame(try await node.call("POST session/start", "{'agent_id':'eve'}").body["count"], 0)
        expectSame(try await node.call("POST session/start", "{'agent_id':'bob'}").body["count"], 2)
        try await node.call("GET recall?context=lantern", by: "bob")
        expectSame(try await node.get("inbox?agent_id=bob&unread_only=true")["count"], 0)
    }

    @Test func `subscription event names are trimmed, and unknown ones are refused`() async throws {
        try await node.expect(201, "POST subscriptions", "{'namespace':'n','events':'memory_delete, memory_store'}")
        expectSame(
            try await node.get("subscriptions").column("events", of: "subscriptions"), ["memory_delete,memory_store"])
        try await node.expect(400, "POST subscriptions", "{'namespace':'n','events':'memory_stor'}")
    }
}
