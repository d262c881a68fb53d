import JSON
import MnemeStore
import Testing

@testable import Federation
@testable import TestSupport

/// The push items for a page of changes that later changes have superseded.
@Suite struct PushItemTests {
    @Test(arguments: [PushList.deletions, .archives])
    func `a rename frees its title at the peer even if the memory is gone`(list: PushList) async throws {
        let contract = try APIFixture()
        let id = try await contract.create(#"{"title":"blue","content":"c"}"#)
        #expect(await contract.send("PUT", "/api/v1/memories/\(id)", json: #"{"title":"red"}"#).status == 200)
        if list == .deletions {
            #expect(await contract.send("DELETE", "/api/v1/memories/\(id)").status == 200)
        } else {
            #expect(await contract.send("POST", "/api/v1/archive", json: #"{"ids":["\#(id)"]}"#).status == 200)
        }
        let items = try contract.service.store.read { reader throws(StoreError) in
            try reader.pushItems(reader.changes(after: 0, limit: 2).changes, for: "http://peer")
        }
        #expect(items.map(\.list) == [list] && items.first?.id == id)
    }

    @Test func `a peer's new text for an archived memory is relayed without deleting the row first`() async throws {
        let contract = try APIFixture()
        let id = try await contract.create(#"{"title":"blue","content":"mine"}"#)
        var row = try #require(
            try contract.service.store.read { reader throws(StoreError) in try reader.memory(id: id) })
        var change = Change(number: 1, kind: .restored, id: id)
        change.origin = "http://other"
        for archivedText in ["mine", "earlier"] {
            row.content = archivedText
            change.before = row
            let items = try contract.service.store.read { [change] reader throws(StoreError) in
                try reader.pushItems([change], for: "http://peer")
            }
            #expect(items.map(\.isOutdatedAtPeer) == [archivedText == "mine"])
        }
    }

    @Test(arguments: [true, false])
    func `a full copy tells only a known peer of cleared standards and removed links`(isKnown: Bool) async throws {
        let node = try PolicyNode(isLocal: true)
        for name in ["cleared", "again"] {
            try await node.setPolicy(name, "'write':'any'")
            try await node.expect(200, "DELETE namespaces?namespace=\(name)", by: "sam")
        }
        try await node.setPolicy("again", "'write':'any'")
        let (first, second) = (try await node.store("a"), try await node.store("b"))
        for (link, end) in [
            (node.link(first, second), "DELETE links"), (node.link(second, first), "POST kg/invalidate"),
        ] {
            try await node.expect(201, "POST links", link)
            try await node.expect(200, end, link)
        }
        let items = try Self.fullCopy(of: node.fixture, through: 1 << 40, isKnown: isKnown)
        expectSame(items.filter { $0.list == .clears }.map(\.id), isKnown ? ["cleared"] : [])
        expectSame(items.count { $0.list == .linkRemovals }, isKnown ? 1 : 0)
        expectSame(items.count { $0.list == .linkEnds }, 1)
    }

    @Test func `a full copy omits the links and marks the standards that a peer made after it started`() async throws {
        let fixture = try APIFixture()
        let first = try await fixture.create(#"{"title":"a","content":"c"}"#)
        let second = try await fixture.create(#"{"title":"b","content":"d"}"#)
        func push(namespace: String, relation: String) async {
            let body = """
                {"sender_agent_id":"host:peer","memories":[],
                "namespace_meta":[{"namespace":"\(namespace)","standard_id":"\(first)"}],
                "links":[{"source_id":"\(first)","target_id":"\(second)","relation":"\(relation)",
                "created_at":"2026-01-01T00:00:00+00:00"}]}
                """
            let response = await fixture.send("POST", "/api/v1/sync/push", json: body)
            #expect(response.json["namespace_meta_applied"] == 1)
            #expect(response.json["links_applied"] == 1)
        }
        await push(namespace: "before", relation: "related_to")
        let start = try fixture.service.store.read { reader throws(StoreError) in
            try reader.changes(after: 0, limit: 100).last
        }
        await push(namespace: "after", relation: "derived_from")
        let items = try Self.fullCopy(of: fixture, through: start, isKnown: false)
        expectSame(items.filter { $0.list == .standards }.map(\.id), ["after", "before"])
        expectSame(items.filter { $0.replaceable == .nothing }.map(\.id), ["after"])
        let relations = try items.filter { $0.list == .links }.map { try JSONValue.parse($0.json)["relation"] }
        #expect(relations == ["related_to"])
    }

    /// A v0.6.3 node that has decided the action meanwhile would make it pending again, and could run it twice.
    @Test func `a full copy omits the undecided actions that a peer queued after it started`() async throws {
        let fixture = try APIFixture()
        func push(_ id: String, status: String = "pending", vote: String = "") async {
            let body = """
                {"sender_agent_id":"host:peer","memories":[],"pendings":[{"id":"\(id)","action_type":"delete",
                "memory_id":"m","namespace":"ops","payload":{"id":"m"},"requested_by":"bob",
                "requested_at":"2026-01-01T10:00:00+00:00","status":"\(status)","approvals":[\(vote)]}]}
                """
            #expect(await fixture.send("POST", "/api/v1/sync/push", json: body).json["pendings_applied"] == 1)
        }
        await push("before")
        let start = try fixture.service.store.read { reader throws(StoreError) in
            try reader.changes(after: 0, limit: 100).last
        }
        await push("before", vote: #"{"agent_id":"eve","approved_at":"2026-01-01T11:00:00+00:00"}"#)
        await push("after")
        await push("decided")
        await push("decided", status: "rejected")
        let items = try Self.fullCopy(of: fixture, through: start, isKnown: false)
        expectSame(items.filter { $0.list == .pendings }.map(\.id), ["decided", "before"])
    }

    static func fullCopy(of fixture: APIFixture, through: Int64, isKnown: Bool, acked: Int64 = 0) throws -> [PushItem] {
        var items: [PushItem] = []
        var next: FullCopyCursor? = FullCopyCursor(through: through, isKnown: isKnown, acked: acked, ackedAt: nil)
        while let cursor = next.flatMap({ FullCopyCursor(text: $0.text) }) {
            let page = try fixture.service.store.read { reader throws(StoreError) in try cursor.page(reader) }
            items += page.items
            next = page.next
        }
        return items
    }
}
