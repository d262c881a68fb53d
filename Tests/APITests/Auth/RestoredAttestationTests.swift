import JSON
import Testing

@testable import HTTPServer
@testable import Operations
@testable import TestSupport

/// An attested memory is still attested after it is restored from the archive.
struct RestoredAttestationTests {
    @Test func `a revoked signer's memory can be restored`() async throws {
        let node = try await KeyedNode.withRootKey()
        try await RootSigner.register(on: node)
        let signature = try RootSigner.field(
            MemorySignature.message(title: "t", namespace: "n", content: "c", tags: []))
        let id = await node.store(in: "n", signature, by: "root")
        await node.expect(
            201, "POST namespaces", "{'namespace':'n','governance':{'write':'any','attested':true}}", by: "root")
        await node.expect(200, "DELETE /api/v2/signers/root", by: "root")
        await node.expect(200, "POST archive", "{'ids':['\(id)']}", by: "root")
        await node.expect(200, "POST archive/\(id)/restore", by: "root")
        expectSame(await node.expect(200, "GET memories/\(id)", by: "root")["attested"]?.stringValue, "root")
    }
}
