import JSON
import Testing

@testable import HTTPServer
@testable import Operations
@testable import TestSupport

/// An export includes signers and link signatures, and an import verifies every signature.
struct SignatureExportTests {
    @Test func `attested memories and links stay attested after an export and import`() async throws {
        let node = try await KeyedNode.withRootKey()
        let key = try await RootSigner.register(on: node)
        let signature = try RootSigner.field(
            MemorySignature.message(title: "t", namespace: "n", content: "c", tags: []))
        let id = await node.store(in: "n", signature, by: "root")
        let target = await node.store(in: "m", by: "root")
        let link = try RootSigner.field(MemorySignature.message(source: id, target: target, relation: "related_to"))
        await node.expect(201, "POST links", "{'source_id':'\(id)','target_id':'\(target)'\(link)}", by: "root")
        await node.expect(201, "POST /api/v2/signers", "{'agent_id':'old','public_key':'\(key)'}", by: "root")
        await node.expect(200, "DELETE /api/v2/signers/old", by: "root")
        let file = await node.expect(200, "GET export", by: "root")
        let next = try await KeyedNode.withRootKey()
        await next.grant("a", "write:n")
        await next.expect(200, "POST import", file.text, by: "a")
        await next.expect(404, "GET /api/v2/signers/root", by: "root")
        for _ in 0..<2 { expectSame(await next.expect(200, "POST import", file.text, by: "root")["errors"], []) }
        expectSame(await next.expect(200, "GET memories/\(id)", by: "root")["attested"]?.stringValue, "root")
        await next.expect(200, "POST import", file.text.replacing("related_to", with: "supersedes"), by: "root")
        for list in ["signers", "link_signatures"] {
            expectSame(file[list]?.arrayValue?.isEmpty, false)
            expectSame(await next.expect(200, "GET export", by: "root")[list], file[list])
            expectSame(await next.expect(200, "GET export", by: "a")[list], [])
        }
    }
}
