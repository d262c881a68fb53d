import Foundation
import JSON
import Testing

@testable import API
@testable import HTTPServer
@testable import Operations
@testable import TestSupport

/// A node serves another shard only with proof of the fleet's secret, and only with the rights of the client.
struct ShardEnvelopeTests {
    private static let memory = "{'title':'t','content':'c','namespace':'eu'}"

    /// Returns the request that `s1` forwards to `s2` for a store.
    private func forwardedStore(in fleet: TestFleet) async throws -> ShardRequest {
        await fleet.node("s1").store(in: "eu", by: nil)
        return try #require(fleet.network.sent.last?.request)
    }

    private func status(of request: ShardRequest, at api: MemoryAPI) async -> Int {
        let headers = APIHeaders(request.headers.map { ($0.name, $0.value) })
        return await api.respond(
            to: APIRequest(method: request.method, path: request.target, headers: headers, body: request.body)
        ).status
    }

    @Test func `a request is refused if it was changed, or reaches another shard or cluster`() async throws {
        let fleet = try await TestFleet(shards: 3, placing: ["eu": "s2"])
        let (request, owner) = (try await forwardedStore(in: fleet), fleet["s2"].api)
        #expect(await status(of: request, at: owner) == 201)
        #expect(await status(of: request, at: fleet["s3"].api) == 421)
        #expect(await status(of: request, at: try APIFixture().api) == 421)
        var (otherPath, otherBody, unproved) = (request, request, request)
        otherPath.target += "/bulk"
        otherBody.body.append(UInt8(ascii: " "))
        unproved.headers.removeAll { $0.name == ShardEnvelope.proofHeader }
        #expect(await status(of: otherPath, at: owner) == 421)
        #expect(await status(of: otherBody, at: owner) == 400)
        #expect(await status(of: unproved, at: owner) == 421)

        let stranger = try TestFleet(unjoined: 1)
        var state = try #require(fleet["s2"].service.fleet())
        state.secret[0] ^= 1
        try await stranger.apply(.fleet(.enter(EnterFleetCommand(state))), on: "s1")
        #expect(await status(of: request, at: stranger["s1"].api) == 421)
    }

    @Test func `a client cannot make a call between shards`() async throws {
        let fleet = try await TestFleet(shards: 1)
        for call in ShardCalls.all where !call.isOpenToAdministrators {
            await fleet.node("s1").expect(403, "POST \(ShardCalls.pathPrefix)\(call.name)", "{}", by: nil)
        }
    }

    @Test func `every call is listed under a name of its own`() throws {
        let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent().path + "/../../../Sources/Server/"
        var declared: [String] = []
        for file in try FileManager.default.subpathsOfDirectory(atPath: folder) where file.hasSuffix(".swift") {
            let source = try String(contentsOfFile: folder + file, encoding: .utf8)
            guard source.contains(": ShardCall") else { continue }
            declared += source.matches(of: #/struct (\w+): ShardCall/#).map { String($0.output.1) }
        }
        #expect(ShardCalls.all.map { "\($0)" }.sorted() == declared.sorted())
        #expect(Set(ShardCalls.all.map { $0.name }).count == declared.count)
    }

    @Test func `the owner sees the client's key, token, certificate and address, and no secret`() async throws {
        let (fleet, issuer) = (try await TestFleet(shards: 2, placing: ["eu": "s2"]), try TestIssuer())
        var node = fleet.node("s1")
        await node.expect(201, "POST \(KeyedNode.keys)", KeyedNode.body("root", "admin:**"), by: nil)
        await node.grant("ann", "write:eu/ann")
        await node.grant("cert", "write:eu/cert", ",'certificate_sha256':'\(KeyedNode.hash("cert"))'")
        await node.expect(201, "POST \(KeyedNode.keys)", issuer.key(for: "*", "write:eu/**"), by: "root")
        fleet.network.clearSent()
        node.source = RequestSource(address: "192.0.2.7")
        var certified = node
        certified.source.certificate = .init(fingerprint: SHA256Digest.of(Array("mneme_cert".utf8)))
        let token = try issuer.token("tom", "write:eu/tom")
        for (agent, client, key) in [("ann", node, "ann"), ("cert", certified, nil), ("tom", node.bearing(token), nil)]
        {
            let id = await client.store(in: "eu/\(agent)", by: key)
            await client.store(403, in: "eu/other", by: key)
            let shown = await client.expect(200, "GET memories/\(id)", by: key)
            #expect(shown["memory"]?["metadata"]?["agent_id"] == .string(agent))
        }
        let sent = fleet.network.sent.flatMap(\.request.headers).map(\.value).joined()
        #expect(!sent.contains("mneme_ann") && !sent.contains(token))
        #expect(await fleet.node("s2").call("GET /api/v2/audit", by: "root").text.contains("192.0.2.7"))
    }

    @Test func `the owner refuses a caller without a key if it requires keys itself`() async throws {
        let fleet = try await TestFleet(shards: 2, placing: ["eu": "s2"]) {
            $1.auth.sharedKeyHash = $0 == "s2" ? [0] : nil
        }
        await fleet.node("s1").store(401, in: "eu", by: nil)
        let tool = await fleet.node("s1").rpc("tools/call", "'name':'memory_store','arguments':\(Self.memory)", by: nil)
        #expect(tool.json["result"]?["isError"] == true && tool.text.contains(OperationError.unauthenticatedMessage))
    }

    @Test func `the first key cannot be created through another shard`() async throws {
        let fleet = try await TestFleet(shards: 2)
        await fleet.node("s2").expect(403, "POST \(KeyedNode.keys)", KeyedNode.body("root", "admin:**"), by: nil)
    }
}
