/// An export carries signers and the signatures of links, and an import believes none unchecked.
import JSON
import Testing

@testable import HTTP
@testable import Operations

struct MovedSignaturesTests {
    @Test func `what was attested is so in the next cluster`() async throws {
        let (node, secret) = (try await KeyedNode.closed(), [UInt8](repeating: 7, count: 32))
        func signed(_ message: [UInt8]) throws -> String {
            let signature = MemorySignature(signer: "root", bytes: try Ed25519.sign(message, with: secret))
            return ",'signature':" + signature.json.text
        }
        let key = hexadecimal(try Ed25519.publicKey(of: secret))
        await node.expect(201, "POST /api/v2/signers", "{'public_key':'\(key)'}", by: "root")
        let signature = try signed(MemorySignature.message(title: "t", namespace: "n", content: "c", tags: []))
        let id = await node.store(in: "n", signature, by: "root")
        let target = await node.store(in: "m", by: "root")
        let link = try signed(MemorySignature.message(source: id, target: target, relation: "related_to"))
        await node.expect(201, "POST links", "{'source_id':'\(id)','target_id':'\(target)'\(link)}", by: "root")
        await node.expect(201, "POST /api/v2/signers", "{'agent_id':'old','public_key':'\(key)'}", by: "root")
        await node.expect(200, "DELETE /api/v2/signers/old", by: "root")
        let file = await node.expect(200, "GET export", by: "root")
        let next = try await KeyedNode.closed()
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
