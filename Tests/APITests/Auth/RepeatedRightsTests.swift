import JSON
import Testing

@testable import HTTPServer
@testable import TestSupport

/// A kept outcome is held to the key that repeats the request.
struct RepeatedRightsTests {
    @Test func `a narrower key of the same agent is not shown the memory`() async throws {
        let node = try await KeyedNode.closed()
        let narrow = KeyedNode.body("narrow", "write:ops").replacing("'narrow'", with: "'root'")
        await node.expect(201, "POST " + KeyedNode.keys, narrow, by: "root")
        let (id, again) = (await node.store(in: "vault", by: "root"), node.with("Idempotency-Key", "k"))
        for (status, agent) in [(200, "root"), (404, "narrow"), (200, "root")] {
            await again.expect(status, "PUT memories/\(id)", "{'priority':9}", by: agent)
        }
    }
}
