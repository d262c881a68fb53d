import JSON
import Testing

@testable import HTTPServer
@testable import TestSupport

/// A stored outcome is replayed only if the key that retries the request may see it.
struct RetryPermissionTests {
    @Test func `a retry with a more restricted key of the same agent does not return the memory`() async throws {
        let node = try await KeyedNode.withRootKey()
        let narrow = KeyedNode.body("narrow", "write:ops").replacing("'narrow'", with: "'root'")
        await node.expect(201, "POST " + KeyedNode.keys, narrow, by: "root")
        let (id, again) = (await node.store(in: "vault", by: "root"), node.with("Idempotency-Key", "k"))
        for (status, agent) in [(200, "root"), (404, "narrow"), (200, "root")] {
            await again.expect(status, "PUT memories/\(id)", "{'priority':9}", by: agent)
        }
    }
}
