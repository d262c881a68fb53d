import JSON
import MnemeStore
import Testing

@testable import HTTPServer
@testable import TestSupport

/// Isolation between the keys of two teams that share a store.
struct TwoTeamsTests {
    private static let blueID = "abcdef12-0000-4000-8000-000000000000"
    private let node: KeyedNode

    init() async throws { node = try await KeyedNode.withTeams() }

    private func importRows(_ rows: String..., by agent: String) async {
        let report = await node.expect(200, "POST import", "{'memories':[\(rows.joined(separator: ","))]}", by: agent)
        expectSame(report["errors"], [])
    }

    private func memory(_ id: String) async -> JSONValue? {
        await node.expect(200, "GET memories/\(id)", by: "root")["memory"]
    }

    // MARK: Export

    @Test func `a team's export has its archived links and aliases, and can be imported`() async throws {
        for team in ["red", "blue"] {
            let source = await node.store(201, "source", in: team, by: team)
            let target = await node.store(201, "target", in: team, by: team)
            let link = "{'source_id':'\(source)','target_id':'\(target)','relation':'related_to'}"
            await node.expect(201, "POST links", link, by: team)
            await node.expect(200, "POST kg/invalidate", link, by: team)
            node.clock.advance(seconds: 1)
            await node.expect(201, "POST links", link, by: team)
            let body = "{'canonical_name':'e','namespace':'\(team)','aliases':['\(team) alias']}"
            let entity = await node.expect(201, "POST entities", body, by: team)["entity_id"]?.stringValue ?? ""
            await node.expect(200, "POST archive", "{'ids':['\(target)','\(entity)']}", by: team)
        }
        let export = await node.expect(200, "GET export", by: "blue")
        let lists = ["archived_links", "link_history", "aliases"]
        expectSame(lists.map { export[$0]?.arrayValue?.count }, [1, 1, 1])
        #expect(export.text.contains("blue alias") && !export.text.contains("red alias"))
        let other = try await KeyedNode.withTeams()
        expectSame(await other.expect(200, "POST import", export.text, by: "blue")["errors"], [])
        let moved = await other.expect(200, "GET export", by: "blue")
        expectSame(lists.map { moved[$0] }, lists.map { export[$0] })
    }

    // MARK: Import

    @Test func `a writer becomes the author of the rows it imports, but an admin does not`() async {
        await node.grant("writer", "write:red/**")
        let future = KeyedNode.row("future", in: "red").replacing("2025-", with: "2125-")
        await importRows(
            KeyedNode.row("plain", in: "red"), KeyedNode.row("null", in: "red", ",'metadata':{'agent_id':null}"),
            future, by: "writer")
        let archived = KeyedNode.row("old", in: "red", ",'archived_at':\(KeyedNode.day),'archive_reason':'r'")
        await node.expect(200, "POST /cluster/v1/import", "{'archived':[\(archived)]}", by: "writer")
        await node.expect(200, "POST archive/old/restore", by: "writer")
        for id in ["plain", "null", "future", "old"] {
            expectSame(await memory(id)?["metadata"]?["agent_id"], "writer")
        }
        expectSame(await memory("future")?["updated_at"]?.stringValue, TestClock.startText)

        for agent in ["red", "writer"] {
            await importRows(KeyedNode.row("kept", in: "red"), by: agent)
            expectSame(await memory("kept")?["metadata"], [:])
        }
    }

    // MARK: Short ids

    @Test(arguments: [["DELETE memories/abcdef12"], ["POST archive"], ["POST archive", "DELETE archive"]])
    func `another team's id does not shadow a prefix, even after its removal`(steps: [String]) async {
        await importRows(KeyedNode.row(Self.blueID, in: "blue"), by: "blue")
        await importRows(KeyedNode.row("abcdef12", in: "red"), KeyedNode.row("abcdef123", in: "red"), by: "red")
        await node.expect(200, "GET memories/abcdef12", by: "blue")
        for step in steps {
            await node.expect(200, step, step == "POST archive" ? "{'ids':['abcdef12']}" : nil, by: "red")
            await node.expect(200, "PUT memories/abcdef12", "{'priority':7}", by: "blue")
            // For its own team and for the admin, a removed id is still not treated as a prefix.
            for agent in ["red", "root"] { await node.expect(404, "DELETE memories/abcdef12", by: agent) }
        }
        expectSame(await memory(Self.blueID)?["priority"], 7)
    }

    @Test func `an id that was moved out of a team's namespaces is not treated as a prefix`() async {
        await importRows(KeyedNode.row("note-1", in: "blue"), KeyedNode.row("note-10", in: "blue"), by: "blue")
        await node.expect(200, "PUT memories/note-1", "{'namespace':'vault'}", by: "root")
        await node.expect(404, "DELETE memories/note-1", by: "blue")
    }

    // MARK: Standards

    private func setStandard(of namespace: String, _ more: String = "") async {
        let id = await node.store(201, "rules of \(namespace)", in: "global", by: "root")
        await node.expect(201, "POST namespaces", "{'namespace':'\(namespace)','id':'\(id)'\(more)}", by: "root")
    }

    private func inherited(_ namespace: String, by agent: String) async -> JSONValue {
        await node.expect(200, "GET namespaces?inherit=true&namespace=\(namespace)", by: agent)
    }

    @Test func `a key sees the standards that its namespaces inherit, and no others`() async throws {
        await node.grant("leaf", "read:red/x")
        await setStandard(of: "red", ",'parent':'company'")
        for namespace in ["*", "company", "blue", "red/y"] { await setStandard(of: namespace) }
        for agent in ["red", "leaf"] {
            expectSame(
                await inherited("red/x", by: agent).column("namespace", of: "standards"), ["*", "company", "red"])
            expectSame(await inherited("blue", by: agent).column("namespace", of: "standards"), ["*"])
            let session = await node.rpc("tools/call", "'name':'memory_session_start'", by: agent)
            #expect(session.text.contains("rules of *"), "\(session.text)")
            expectSame(await node.expect(200, "GET memories", by: agent)["count"], 0)
        }
        expectSame(await inherited("red/y", by: "leaf")["count"], 3)
        expectSame(await inherited("red", by: "blue")["chain"], ["*", "red"])

        let start = await node.rpc("mneme/updated", "'uris':[]", by: "leaf").json["result"]?["last"]?.text ?? ""
        await node.expect(200, "DELETE namespaces/company/standard", by: "root")
        let uris = "['memory://standards/company','memory://standards/blue']"
        let notice = await node.rpc("mneme/updated", "'uris':\(uris),'after':\(start)", by: "leaf")
        expectSame(notice.json["result"]?["updated"], ["memory://standards/company"])
    }

    @Test func `a key can set a parent namespace only if it may read that namespace`() async {
        await node.grant("x", "admin:blue-x admin:blue-y admin:blue-z")
        await node.grant("reader", "admin:blue-r read:blue")
        await setStandard(of: "blue")
        await node.expect(201, "POST namespaces", "{'namespace':'blue-x'}", by: "x")
        await node.expect(201, "POST namespaces", "{'namespace':'blue-r'}", by: "reader")
        await node.expect(403, "POST namespaces", "{'namespace':'blue-y','parent':'blue'}", by: "x")
        let standard = "{'namespace':'blue-z','standard_id':'z','parent_namespace':'red','updated_at':\(KeyedNode.day)}"
        let rows = "{'memories':[\(KeyedNode.row("z", in: "blue-z"))],'standards':[\(standard)]}"
        expectSame(await node.expect(200, "POST import", rows, by: "x")["errors"]?.arrayValue?.count, 1)
        let export = await node.expect(200, "GET export", by: "root")
        expectSame(export.column("parent_namespace", of: "standards"), ["blue"])
        expectSame(await inherited("blue-r", by: "reader")["chain"], ["*", "blue", "blue-r"])
    }

    @Test func `a parent set by an import or a read-only grant stays hidden from later keys`() async throws {
        await node.grant("reader", "admin:green read:blue")
        await node.grant("green", "admin:green")
        await setStandard(of: "blue")
        let body = "{'namespace':'green','parent':'blue'}"
        for agent in ["reader", "green"] { await node.expect(201, "POST namespaces", body, by: agent) }
        let path = "GET namespaces/green/standard?inherit=true"
        expectSame(await node.expect(200, path, by: "green")["chain"], ["*", "green"])

        let other = try await KeyedNode.withTeams()
        await other.grant("green", "admin:green")
        await other.expect(200, "POST import", node.expect(200, "GET export", by: "root").text, by: "root")
        expectSame(await other.expect(200, path, by: "green")["chain"], ["*", "green"])
        await other.expect(201, "POST namespaces", body, by: "root")
        expectSame(await other.expect(200, path, by: "green")["chain"], ["*", "blue", "green"])
    }

    /// At level 7, the admin `x` of `blue-x` set its standard. It named the parent `blue`, or got it by the name's prefix.
    @Test(arguments: ["implied-parent", "named-parent"])
    func `a parent that a key set below feature level 8 is hidden from that key`(name: String) async throws {
        let old = try await SavedStores(name).upgraded().node("s1")
        await old.expect(201, "POST namespaces", "{'namespace':'blue-x'}", by: "x")
        let path = "GET namespaces/blue-x/standard?inherit=true"
        expectSame(await old.expect(200, path, by: "root")["chain"], ["*", "blue", "blue-x"])
        expectSame(await old.expect(200, path, by: "x")["chain"], ["*", "blue-x"])
        expectSame(await old.expect(200, "GET export", by: "x").column("parent_namespace", of: "standards"), [])
    }
}

extension KeyedNode {
    /// Returns a node that requires authentication, with the agents `red` and `blue` as admins of `red/**` and
    /// `blue/**`.
    static func withTeams(
        featureLevel: UInt16 = FeatureLevel.max, options: StoreOptions = StoreOptions()
    ) async throws -> KeyedNode {
        let node = try KeyedNode(ahead: LocalService(featureLevel: featureLevel, options: options))
        await node.expect(201, "POST \(keys)", body("root", "admin:**"), by: nil)
        for team in ["red", "blue"] { await node.grant(team, "admin:\(team)/**") }
        return node
    }
}
