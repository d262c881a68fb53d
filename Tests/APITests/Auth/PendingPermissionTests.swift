import JSON
import Testing

@testable import HTTPServer
@testable import TestSupport

/// A pending action is checked against its requester's permissions when it is executed.
struct PendingPermissionTests {
    @Test(arguments: ["moved", "standard", "revoked", "rotated", "expired"])
    func `an approval does not make up for a permission that the requester lost`(event: String) async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("a", "write:ops", ",'ttl_secs':60")
        await node.grant("boss", "approve:**")
        await node.expect(
            201, "POST namespaces", "{'namespace':'ops','governance':{'write':'any','delete':'approve'}}", by: "root")
        let id = await node.store(in: "ops", by: "root")
        let pendingID = await node.expect(202, "DELETE memories/\(id)", by: "a")["pending_id"]?.stringValue ?? ""
        switch event {
        case "moved": await node.expect(200, "PUT memories/\(id)", "{'namespace':'vault'}", by: "root")
        case "standard": await node.expect(201, "POST namespaces", "{'namespace':'vault','id':'\(id)'}", by: "root")
        case "revoked": await node.expect(200, "DELETE " + KeyedNode.path("a"), by: "root")
        case "rotated": await node.expect(201, "POST \(KeyedNode.path("a"))/rotate", "{}", by: "root")
        default: node.clock.advance(seconds: 61)
        }
        let isExecuted = ["rotated", "expired"].contains(event)
        await node.expect(isExecuted ? 200 : 403, "POST pending/\(pendingID)/approve", by: "boss")
        await node.expect(isExecuted ? 404 : 200, "GET memories/\(id)", by: "root")
    }
}
