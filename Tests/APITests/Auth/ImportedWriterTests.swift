import JSON
import Testing

@testable import HTTPServer
@testable import TestSupport

/// An import cannot attribute text to another agent.
struct ImportedWriterTests {
    @Test(arguments: [false, true])
    func `an import that changes the text records the importer in updated_by`(isRenamed: Bool) async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("a", "write:ops")
        let row = KeyedNode.row("m", in: "ops", ",'metadata':{'agent_id':'root'}")
        await node.expect(200, "POST import", "{'memories':[\(row)]}", by: "root")
        let changed = KeyedNode.row("m", in: "ops", ",'metadata':{}").replacing(
            isRenamed ? "title m" : "lantern", with: "other")
        for sent in [changed, changed.replacing("{}", with: "{'updated_by':null}")] {
            await node.expect(200, "POST import", "{'on_conflict':'replace','memories':[\(sent)]}", by: "a")
            let found = await node.expect(200, "GET memories", by: "root")["memories"]?.arrayValue?.first
            expectSame(found?["metadata"]?["updated_by"]?.stringValue, "a")
        }
    }
}
