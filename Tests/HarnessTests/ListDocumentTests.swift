import JSON
import Testing

@testable import Harness

/// Transactions over lists, as the workload carries them out on a document.
@Suite struct ListDocumentTests {
    @Test func `a transaction reads what it appended before, and nothing later`() {
        let document = JSONObject([("a", [1])])
        let steps: [JSONValue] = [["r", "a", .null], ["append", "a", 2], ["r", "a", .null], ["r", "b", .null]]
        let (results, changed) = ListAppendWorkload.execute(steps, on: document)
        #expect(results == [["r", "a", [1]], ["append", "a", 2], ["r", "a", [1, 2]], ["r", "b", []]])
        #expect(changed?["a"] == [1, 2])
    }

    @Test func `one that only reads changes nothing`() {
        #expect(ListAppendWorkload.execute([["r", "a", .null]], on: JSONObject()).1 == nil)
    }
}
