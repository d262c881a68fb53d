import JSON
import Testing

@testable import TestSupport

/// Unrelated rows never hide a result, and a destructive request removes only the rows that it specifies.
@Suite struct SearchAndDeletionTests {
    private let node: PolicyNode
    init() throws { node = try PolicyNode() }

    @Test func `recall finds one old tagged memory among thousands with similar tags`() async throws {
        try await node.store("old", "'tags':['user-17']", text: "lantern and other words")
        try await node.fill(8_000, in: "notes", title: "new") { "user-\(20 + $0 % 40)" }
        expectSame(try await node.get("recall?context=lantern&tags=user-17&ranking=keyword").column(), ["old"])
    }

    @Test func `a large namespace does not crowd out contradiction hints in another`() async throws {
        let byTitle = try await node.store("Database is Postgres")
        let byText = try await node.store("Stack", text: "our database")
        try await node.fill(1_100, in: "busy", title: "Database is")
        let body = "{'title':'Database is MySQL','content':'c','namespace':'notes'}"
        let made = try await node.expect(201, "POST memories", body)
        expectSame(made["potential_contradictions"], [.string(byTitle), .string(byText)])
    }

    @Test func `contradictions of a topic are found among other rows and report truncation`() async throws {
        for title in ["a", "b"] { try await node.store(title, "'priority':1,'metadata':{'topic':'db'}", text: title) }
        try await node.fill(60, in: "notes", title: "other")
        let all = try await node.get("contradictions?topic=db")
        expectSame(all.column(), ["a", "b"])
        expectSame(all["truncated"], nil)
        expectSame(try await node.get("contradictions?topic=db&limit=1")["truncated"], true)
    }

    @Test func `a destructive request refuses an unknown or invalid field and names it`() async throws {
        let id = try await node.store("kept")
        for (field, value) in ["patern": "'x'", "pattern": "null", "tags": "[]", "agent_id": "'ada'"] {
            let refusal = try await node.expect(400, "POST forget", "{'namespace':'notes','\(field)':\(value)}")
            expectSame(refusal["error"]?.stringValue?.contains(field), true)
        }
        try await node.expect(400, "POST forget?namespace=notes&tag=x")
        try await node.expect(400, "POST forget?tag=x", "{'namespace':'notes'}")
        try await node.expect(400, "POST archive", "{'ids':['\(id)'],'dryrun':true}")
        try await node.expect(400, "DELETE memories/\(id)?dry_run=true")
        try await node.expect(400, "DELETE archive?older_than=3")
        try await node.expect(400, "POST gc?namespace=x")
        expectSame(try await node.get("memories").column(), ["kept"])
    }

    @Test func `forget accepts tags, and a dry run only names`() async throws {
        try await node.store("kept")
        try await node.store("old", "'tags':['old']")
        let dry = try await node.expect(200, "POST forget?dry_run=true", "{'namespace':'notes'}")
        #expect(dry["deleted"] == 0 && dry["dry_run"] == true && dry["would_delete"] == 2)
        expectSame(dry.column(), ["kept", "old"])
        expectSame(try await node.expect(200, "POST forget", "{'tags':'old'}")["deleted"], 1)
        expectSame(try await node.get("memories").column(), ["kept"])
    }

    @Test func `a forget pattern matches only memories that contain all of its words`() async throws {
        for title in ["old plan", "old friend", "new plan", "approved", "not approved"] { try await node.store(title) }
        for pattern in ["old plan", "not approved"] {
            expectSame(try await node.expect(200, "POST forget", "{'pattern':'\(pattern)'}")["deleted"], 1)
        }
        expectSame(try await node.get("memories").column(), ["approved", "new plan", "old friend"])
    }

    @Test func `forget skips registrations and messages unless their namespace is given`() async throws {
        try await node.expect(201, "POST agents", "{'agent_id':'ada','agent_type':'human'}")
        try await node.expect(201, "POST notify", "{'target_agent_id':'bob','title':'Hi','payload':'ada'}")
        try await node.store("ada")
        expectSame(try await node.expect(200, "POST forget", "{'pattern':'ada'}")["deleted"], 1)
        expectSame(try await node.expect(200, "POST forget", "{'tier':'long'}")["deleted"], 0)
        expectSame(try await node.expect(200, "POST forget", "{'namespace':'_messages/bob'}")["deleted"], 1)
    }

    @Test func `a purge of one namespace leaves the others`() async throws {
        for name in ["x", "y"] { try await node.store(name, in: name) }
        try await node.expect(200, "POST forget", "{'tier':'mid'}")
        expectSame(try await node.expect(200, "DELETE archive?namespace=x")["purged"], 1)
        expectSame(try await node.expect(200, "DELETE archive?dry_run=true")["would_delete"], 1)
        expectSame(try await node.expect(200, "DELETE archive?dry_run=true").column(), ["y"])
        expectSame(try await node.get("archive").column(of: "archived"), ["y"])
    }

    @Test func `the id of a removed memory is never treated as a prefix`() async throws {
        let rows = ["note-1", "note-10", "note-2", "note-20", "other"].map { node.row($0) }
        try await node.expect(200, "POST import", "{'memories':[\(rows.joined(separator: ","))]}")
        try await node.expect(200, "DELETE memories/note-1")
        try await node.expect(200, "POST archive", "{'ids':['note-2']}")
        try await node.expect(200, "DELETE archive")
        for id in ["note-1", "NOTE-1", "note-2"] {
            try await node.expect(404, "PUT memories/\(id)", "{'content':'x'}")
            try await node.expect(404, "DELETE memories/\(id)")
        }
        try await node.expect(200, "DELETE memories/oth")
        expectSame(try await node.get("memories").column(), ["note-10", "note-20"])
    }
}
