import JSON
import Testing

@testable import HTTPServer
@testable import TestSupport

/// Write permission does not give control over a namespace's policy.
struct StandardPermissionTests {
    private let policy = "{'namespace':'ops','governance':{'write':'any'}}"

    @Test(arguments: [false, true])
    func `a writer's memory becomes the standard only if an admin selects it by id`(isTagged: Bool) async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("a", "write:ops")
        let (title, tags) = isTagged ? ("t", ",'tags':['_namespace_standard']") : ("_standard:ops", "")
        let id = await node.store(201, title, in: "ops", tags, by: "a")
        await node.expect(403, "POST namespaces", policy, by: "root")
        await node.expect(201, "POST namespaces", "{'namespace':'ops','id':'\(id)'}", by: "root")
    }

    @Test func `a writer cannot lock a policy by using its memory as another standard`() async throws {
        let node = try await KeyedNode.withRootKey()
        await node.grant("a", "write:ops admin:own")
        await node.grant("head", "admin:ops")
        let id = await node.expect(201, "POST namespaces", policy, by: "head")["standard_id"]?.stringValue ?? ""
        await node.expect(403, "POST namespaces", "{'namespace':'own','id':'\(id)'}", by: "a")
        let row = "{'namespace':'own','standard_id':'\(id)','updated_at':\(KeyedNode.day)}"
        await node.expect(200, "POST import", "{'memories':[],'standards':[\(row)]}", by: "a")
        await node.expect(201, "POST namespaces", policy, by: "head")
    }
}
