import JSON
import MnemeStore
import Testing

@testable import HTTPServer
@testable import TestSupport

/// A recall promotes only where its caller could promote without approval.
struct RecallPromotionTests {
    /// Recalls the memory ten times, and returns its tier, priority and access count.
    private func recall(_ id: String, on node: KeyedNode, by agent: String?) async throws -> String {
        for _ in 0..<10 {
            await node.expect(200, "GET recall?context=lantern", by: agent)
            try await node.service.applyTouches(atNanoseconds: node.clock.nanoseconds)
        }
        let memory = await node.expect(200, "GET memories/\(id)", by: agent)["memory"]
        return ["tier", "priority", "access_count"].compactMap { memory?[$0]?.text }.joined(separator: " ")
    }

    private func govern(_ node: KeyedNode, promote: String, by agent: String?) async {
        let body = "{'namespace':'red','governance':{'write':'any','promote':'\(promote)'}}"
        await node.expect(201, "POST namespaces", body, by: agent)
    }

    @Test(arguments: [
        ("read", "any", false), ("read", "approve", false), ("write", "approve", false), ("write", "owner", false),
        ("write", "any", true),
    ])
    func `both the key and the policy must allow the promotion`(
        role: String, policy: String, promotes: Bool
    ) async throws {
        let node = try await KeyedNode.withTeams()
        await node.grant("a", "\(role):red")
        await govern(node, promote: policy, by: "red")
        let id = await node.store(201, "lantern", in: "red", by: "red")
        expectSame(try await recall(id, on: node, by: "a"), promotes ? #""long" 6 10"# : #""mid" 5 10"#)
        let audit = await node.expect(200, "GET /api/v2/audit?key=\(KeyedNode.hash("a").prefix(16))", by: "root")
        expectSame(audit.column("agent_id", of: "changes"), promotes ? ["a"] : [])
    }

    @Test func `without authentication the policy applies to the caller's agent id`() async throws {
        let node = try KeyedNode()
        await govern(node, promote: "owner", by: nil)
        let id = await node.with("X-Agent-Id", "ada").store(201, "lantern", in: "red", by: nil)
        expectSame(try await recall(id, on: node.with("X-Agent-Id", "bob"), by: nil), #""mid" 5 10"#)
        expectSame(try await recall(id, on: node.with("X-Agent-Id", "ada"), by: nil), #""long" 6 20"#)
    }
}
