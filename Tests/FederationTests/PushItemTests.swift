import StateMachine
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
        var items: [PushItem] = []
        var next: FullCopyCursor? = FullCopyCursor(through: 1 << 40, isKnown: isKnown, acked: 0, ackedAt: nil)
        while let cursor = next.flatMap({ FullCopyCursor(text: $0.text) }) {
            let page = try node.fixture.service.store.read { reader throws(StoreError) in try cursor.page(reader) }
            items += page.items
            next = page.next
        }
        expectSame(items.filter { $0.list == .clears }.map(\.id), isKnown ? ["cleared"] : [])
        expectSame(items.count { $0.list == .linkRemovals }, isKnown ? 1 : 0)
        expectSame(items.count { $0.list == .linkEnds }, 1)
    }
}
