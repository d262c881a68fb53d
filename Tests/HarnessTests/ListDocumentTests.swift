import JSON
import Testing

@testable import Harness

/// Tests how the list-append workload executes transactions on a document.
@Suite struct ListDocumentTests {
    @Test func `a transaction reads its own earlier appends but not its later ones`() {
        let document = JSONObject([("a", [1])])
        let steps: [JSONValue] = [["r", "a", .null], ["append", "a", 2], ["r", "a", .null], ["r", "b", .null]]
        let (results, changed) = ListAppendWorkload.execute(steps, on: document)
        #expect(results == [["r", "a", [1]], ["append", "a", 2], ["r", "a", [1, 2]], ["r", "b", []]])
        #expect(changed?["a"] == [1, 2])
    }

    @Test func `a read-only transaction does not change the document`() {
        #expect(ListAppendWorkload.execute([["r", "a", .null]], on: JSONObject()).1 == nil)
    }
}
