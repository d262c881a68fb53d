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
}
