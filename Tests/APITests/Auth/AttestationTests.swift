import JSON
import Operations
import Testing

@testable import HTTPServer
@testable import TestSupport

/// A memory is attested for exactly as long as its signed fields are unchanged.
struct AttestationTests {
    private static let secret = [UInt8](repeating: 7, count: 32)
    private let node: KeyedNode

    init() async throws {
        node = try await KeyedNode.withRootKey()
        for agent in ["a", "b"] { await node.grant(agent, "write:**") }
        await node.expect(
            201, "POST /api/v2/signers", "{'public_key':'\(hexadecimal(try Ed25519.publicKey(of: Self.secret)))'}",
            by: "a")
    }

    private func signature(_ title: String = "t", in namespace: String = "n", content: String = "c") throws -> String {
        let message = MemorySignature.message(title: title, namespace: namespace, content: content, tags: [])
        return MemorySignature(signer: "a", bytes: try Ed25519.sign(message, with: Self.secret)).json.text
    }

    private func attested(_ id: String) async -> String? {
        await node.expect(200, "GET memories/\(id)", by: "b")["attested"]?.stringValue
    }

    @Test(arguments: ["'title':'u'", "'namespace':'m'", "'content':'d'", "'tags':['x']"])
    func `changing a signed field removes the attestation, and other changes keep it`(change: String) async throws {
        let id = await node.store(in: "n", ",'signature':\(try signature())", by: "a")
        let kept = await node.expect(200, "PUT memories/\(id)", "{'priority':9,'metadata':{'k':1}}", by: "b")
        await node.expect(200, "POST archive", "{'ids':['\(id)']}", by: "b")
        await node.expect(200, "POST archive/\(id)/restore", by: "b")
        expectSame([kept["attested"]?.stringValue, await attested(id)], ["a", "a"])
        await node.expect(422, "PUT memories/\(id)", "{\(change),'signature':\(try signature())}", by: "a")
        let changed = await node.expect(200, "PUT memories/\(id)", "{\(change)}", by: "a")
        #expect(changed["attested"] == nil && !changed.text.contains("signature"))
        expectSame(await attested(id), nil)
        let again = await node.expect(
            200, "PUT memories/\(id)",
            "{'title':'t','namespace':'n','content':'e','tags':[],'signature':\(try signature(content: "e"))}", by: "a")
        #expect(again["attested"] == "a" && again["metadata"]?["k"] == 1)
    }

    @Test func `a wrong signature, another agent's signature and a revoked signer are refused`() async throws {
        let signed = ",'signature':\(try signature())"
        await node.store(422, "other", in: "n", signed, by: "a")
        await node.store(422, in: "n", signed, by: "b")
        await node.store(400, in: "n", ",'signature':{'key':'a','value':'00'}", by: "a")
        let bulk = await node.expect(
            200, "POST memories/bulk", "[{'title':'t','content':'d','namespace':'n'\(signed)}]", by: "a")
        #expect(bulk["created"] == 0 && bulk.text.contains("invalid signature"))
        await node.expect(409, "POST /api/v2/signers", "{'public_key':'\(KeyedNode.hash("x"))'}", by: "a")
        await node.expect(403, "DELETE /api/v2/signers/a", by: "b")
        let id = await node.store(in: "n", signed, by: "a")
        await node.expect(200, "DELETE /api/v2/signers/a", by: "a")
        await node.store(422, in: "n", signed, by: "a")
        expectSame(await attested(id), "a")
    }

    @Test func `a small-order public key, for which signatures can be forged, is refused`() async throws {
        let (zeros, ones) = (String(repeating: "00", count: 30), String(repeating: "ff", count: 30))
        let eighth = "c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac03fa"
        for key in ["00\(zeros)00", "01\(zeros)80", "ec\(ones)7f", "ee\(ones)ff", eighth] {
            await node.expect(400, "POST /api/v2/signers", "{'public_key':'\(key)'}", by: "b")
        }
        let neutral: [UInt8] = [1] + [UInt8](repeating: 0, count: 63)
        expectSame(try Ed25519.isValid(neutral, of: [1], by: Array(neutral.prefix(32))), false)
    }

    @Test func `import and sync keep a valid signature and do not attest altered content`() async throws {
        let id = await node.store(in: "n", ",'signature':\(try signature())", by: "a")
        let rows = try #require(await node.call("GET memories", by: "root").text.splitOnce("\"memories\":")?.after)
        for route in ["POST import", "POST sync/push"] {
            for content in ["c", "forged"] {
                let other = try await AttestationTests()
                let body = "{'sender_agent_id':'p','memories':" + rows.replacing("\"c\"", with: "'\(content)'")
                for _ in 0..<2 { await other.node.expect(200, route, body, by: "root") }
                expectSame(await other.attested(id), content == "c" ? "a" : nil)
                expectSame(await other.node.expect(200, "GET /api/v2/audit?id=\(id)", by: "root")["count"], 1)
            }
        }
    }

    @Test func `an archived link keeps its signature, and a recreated link does not inherit it`() async throws {
        let (source, target) = (await node.store(in: "n", by: "a"), await node.store(in: "m", by: "a"))
        let message = Array("mneme link 1\n36:\(source),36:\(target),10:related_to,".utf8)
        let signature = MemorySignature(signer: "a", bytes: try Ed25519.sign(message, with: Self.secret)).json
        let ends = "'source_id':'\(source)','target_id':'\(target)'"
        await node.expect(422, "POST links", "{\(ends),'relation':'supersedes','signature':\(signature.text)}", by: "a")
        await node.grant("c", "write:n")
        for (agent, status) in ["a": 201, "b": 422, "c": 404] {
            await node.expect(status, "POST links", "{\(ends),'signature':\(signature.text)}", by: agent)
        }
        await node.expect(200, "POST archive", "{'ids':['\(target)']}", by: "b")
        await node.expect(200, "POST archive/\(target)/restore", by: "b")
        let link = try #require(await node.expect(200, "GET links/\(source)", by: "b")["links"]?.arrayValue?.first)
        #expect(link["attested"] == "a" && link["signature"] == signature)
        await node.expect(200, "DELETE links", link.text, by: "b")
        await node.expect(201, "POST links", "{\(ends)}", by: "b")
        expectSame(await node.expect(200, "GET links/\(source)", by: "b").column("attested", of: "links"), [])
    }

    @Test func `a policy that requires signatures applies to every write path`() async throws {
        let gone = await node.store(201, "gone", in: "n", by: "a")
        await node.expect(200, "POST archive", "{'ids':['\(gone)']}", by: "a")
        await node.expect(
            201, "POST namespaces", "{'namespace':'n','governance':{'write':'any','attested':true}}", by: "root")
        let (id, below) = (
            await node.store(in: "n", ",'signature':\(try signature())", by: "a"),
            await node.store(201, "u", in: "n/x", by: "a")
        )
        let requests: KeyValuePairs<String, String?> = [
            "POST memories": "{'title':'t','content':'d','namespace':'n'}",
            "POST memories/bulk": "[{'title':'v','content':'d','namespace':'n'}]",
            "PUT memories/\(id)": "{'tags':['x']}", "PUT memories/\(below)": "{'namespace':'n'}",
            "POST archive/\(gone)/restore": nil,
            "POST entities": "{'canonical_name':'e','namespace':'n'}",
            "POST import": "{'memories':[\(KeyedNode.row("i", in: "n"))]}",
            "POST consolidate": "{'ids':['\(id)','\(below)'],'title':'s','summary':'s','namespace':'n'}",
        ]
        for (line, body) in requests {
            #expect(await node.call(line, body, by: "a").text.contains("only signed"), "\(line)")
        }
        let copy = await node.rpc(
            "tools/call", "'name':'memory_promote','arguments':{'id':'\(below)','to_namespace':'n'}", by: "a")
        #expect(copy.text.contains("only signed"))
        await node.expect(200, "PUT memories/\(id)", "{'priority':9}", by: "a")
        await node.expect(
            201, "POST namespaces", "{'namespace':'n','governance':{'write':'approve','attested':true}}", by: "root")
        let pendingID = await node.store(202, "w", in: "n", ",'signature':\(try signature("w"))", by: "a")
        let done = await node.expect(200, "POST pending/\(pendingID)/approve", by: "root")
        expectSame(await attested(done["memory_id"]?.stringValue ?? ""), "a")
    }
}
