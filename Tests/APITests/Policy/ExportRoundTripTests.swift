import JSON
import Testing

@testable import TestSupport

/// An export can be imported without loss, and consolidation and updates keep rows within the import's rules.
@Suite struct ExportRoundTripTests {
    private let node: PolicyNode
    init() throws { node = try PolicyNode() }

    @Test func `importing an export into an empty node restores everything`() async throws {
        let (first, second) = (try await node.store("a", "'ttl_secs':900"), try await node.store("b"))
        let gone = try await node.store("gone")
        for path in ["links", "kg/invalidate", "links", "kg/invalidate"] {
            try await node.call("POST \(path)", node.link(first, second))
            node.fixture.clock.advance(seconds: 1)
        }
        try await node.expect(201, "POST links", node.link(first, gone))
        try await node.expect(200, "POST archive", "{'ids':['\(gone)']}")
        try await node.expect(201, "POST entities", "{'canonical_name':'e','namespace':'notes','aliases':['E']}")
        try await node.expect(201, "POST subscriptions", "{'namespace':'notes','secret':'s'}", by: "ada")
        try await node.setPolicy("notes", "'write':'approve'")
        try await node.store("earlier", by: "eve")
        let request = try await node.store("waits", "'ttl_secs':60", by: "eve")
        let (file, new) = (try await node.get("export"), try PolicyNode(isLocal: true))
        let backup = file.adding("restores", true).text
        for _ in 0..<2 { expectSame(try await new.expect(200, "POST import", backup)["errors"], []) }
        let again = try await new.get("export")
        let lists =
            "memories links aliases archived pending subscriptions set_lives archived_links link_history standards"
        for name in lists.split(separator: " ").map(String.init) {
            #expect(file[name]?.arrayValue?.isEmpty == false, "\(name)")
            expectSame(again[name]?.text, file[name]?.text)
        }
        try await new.expect(403, "DELETE namespaces/notes/standard")
        try await new.expect(200, "POST pending/\(request)/approve", by: "sam")
        try await new.expect(200, "POST archive/\(gone)/restore", by: "sam")
        expectSame(try await new.get("links/\(gone)").column("source_id", of: "links"), [first])
        try await new.expect(400, "POST import", "{'memories':[],'format_version':7}")
    }

    @Test func `consolidate refuses a summary that would exceed the tag limit`() async throws {
        var ids: [String] = []
        for name in ["a", "b"] {
            let tags = (0..<30).map { "'\(name)\($0)'" }.joined(separator: ",")
            ids.append(try await node.store(name, "'tags':[\(tags)]"))
        }
        let body = "{'ids':['\(ids[0])','\(ids[1])'],'title':'s','summary':'s'}"
        expectSame(try await node.expect(400, "POST consolidate", body)["error"]?.stringValue?.contains("max 50"), true)
        expectSame(try await node.get("memories").column(), ["a", "b"])
    }

    @Test func `an entity survives a store and an update, and a shared alias finds both entities`() async throws {
        let entity = "{'canonical_name':'Ada','namespace':'notes','aliases':['A']}"
        try await node.expect(201, "POST entities", entity)
        let id = try await node.store("Ada")
        let changed = try await node.expect(200, "PUT memories/\(id)", "{'metadata':{'born':1815}}")
        expectSame(changed["metadata"]?["kind"], "entity")
        try await node.expect(200, "POST entities", entity)
        try await node.expect(201, "POST entities", "{'canonical_name':'Alan','namespace':'notes','aliases':['A']}")
        expectSame(
            try await node.get("entities/by_alias?alias=A").column("canonical_name", of: "entities"), ["Ada", "Alan"])
    }
}
