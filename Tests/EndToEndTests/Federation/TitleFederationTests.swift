import Client
import ClusterTools
import JSON
import LegacyPeer
import TestSupport
import Testing

/// Reusing, renaming and swapping titles with a v0.6.3 peer, which merges by title and keeps no tombstones.
@Suite(.serialized) struct TitleFederationTests {
    /// Catch-up is off, so that only pushes can bring the peer up to date.
    private static func withPeer(_ body: (MemoryClient, LegacyNode) async throws -> Void) async throws {
        var options = Mesh.Options()
        options.peers = 1
        options.quorum = 1
        options.catchUpSeconds = 0
        try await Mesh.run(options) { mesh in
            try await mesh.client.waitUntilPeersHaveAll()
            try await body(mesh.client, mesh.peers[0])
        }
    }

    @Test func `a title that the peer stores, deletes and stores again converges over a slow link`() async throws {
        try await Self.withPeer { client, peer in
            peer.inject(PeerFault(.hold(.milliseconds(30))))
            var expected: [String: String] = [:]
            for number in 0..<15 {
                let old = try await peer.remember("plan \(number)", "old")
                #expect(try await peer.call("DELETE", "/api/v1/memories/\(old)").status == 200)
                expected[try await peer.remember("plan \(number)", "new")] = "new"
            }
            try await client.waitUntilPeersHaveAll()
            #expect(try await client.texts() == expected)
            #expect(peer.rows.mapValues(\.content) == expected)
            #expect(!peer.pushSummaries.contains { $0.list == "memories" }, "its own rows are not sent back")
        }
    }

    @Test func `a late deletion does not remove a newer memory with the same title`() async throws {
        try await Mesh.run(.init(peers: 1, quorum: 1, catchUpSeconds: 1)) { mesh in
            let client = mesh.client
            let peer = mesh.peers[0]
            try peer.setPeers([])
            let old = try await peer.remember("plan", "old")
            try await client.push("memories", [try #require(peer.memory(old)).json])
            // The row is relayed to the peer, where it would return if it arrived after the deletion.
            try await client.waitUntilPeersHaveAll()
            _ = try await peer.call("DELETE", "/api/v1/memories/\(old)")
            let new = try await peer.remember("plan", "new")
            try #require(new != old)
            try await client.push("memories", [try #require(peer.memory(new)).json])
            try await client.push("deletions", [.string(old)])
            try await waitUntil("a pull confirms the new id") { try await client.texts() == [new: "new"] }
            try await client.waitUntilPeersHaveAll()
            #expect(peer.rows.mapValues(\.content) == [new: "new"])
        }
    }

    /// Without a new text, the late relay brings the deleted memory back to the node (S32) until Mneme gets the deletion.
    @Test(arguments: [true, false]) func `a relay that arrives after the deletion loses no new text`(
        storesAgain: Bool
    )
        async throws
    {
        try await Mesh.run(.init(peers: 1, quorum: 1, catchUpSeconds: 1)) { mesh in
            let client = mesh.client
            let peer = mesh.peers[0]
            try peer.setPeers([])
            try await client.waitUntilPeersHaveAll()
            peer.inject(PeerFault(.gate))
            let old = try await peer.remember("plan", "old")
            try await client.push("memories", [try #require(peer.memory(old)).json])
            _ = try await peer.call("DELETE", "/api/v1/memories/\(old)")
            let expected = storesAgain ? [try await peer.remember("plan", "new"): "new"] : [:]
            peer.inject(nil)
            try await waitUntil("the relay") { peer.pushSummaries.contains { $0.list == "memories" } }
            try await client.waitUntilPeersHaveAll()
            #expect(peer.rows.mapValues(\.content) == (storesAgain ? expected : [old: "old"]))
            try await client.push("memories", peer.memories.filter { $0.id != old }.map(\.json))
            try await client.push("deletions", [.string(old)])
            try await waitUntil("both have only the new text") {
                try await client.texts() == expected && peer.rows.mapValues(\.content) == expected
            }
        }
    }

    @Test(arguments: [false, true])
    func `a title swap keeps the contents, both in the stream and in a full copy`(isCopied: Bool) async throws {
        try await Self.withPeer { client, peer in
            let (blue, green) = (try await client.remember("blue", "b"), try await client.remember("green", "g"))
            let red = try await client.remember("red", "r")
            try await client.waitUntilPeersHaveAll()
            peer.inject(PeerFault(.error))
            try await client.swap(blue, titled: "blue", green, titled: "green")
            #expect(try await client.callAPI("PUT", "/memories/\(red)", ["title": "pink"]).status == 200)
            if isCopied {
                try await client.forgetPeer(peer.url)
                try await waitUntil("the copy has begun") {
                    try await client.status(of: 0).document["federation"]?["peers"]?.arrayValue?.first?["copying"]
                        == true
                }
            }
            peer.inject(nil)
            try await client.waitUntilPeersHaveAll()
            #expect(try await peer.rows == client.allMemories())
            #expect(try await client.callAPI("DELETE", "/memories/\(blue)").status == 200)
            try await client.waitUntilPeersHaveAll()
            #expect(peer.rows.mapValues(\.content) == [green: "g", red: "r"])
        }
    }

    @Test func `a policy still applies at the peer after its standard is renamed`() async throws {
        try await Self.withPeer { client, peer in
            let policy: JSONValue = ["governance": ["write": "owner"]]
            let id = try await client.remember(
                "rules", "text", JSONObject([("namespace", "ops"), ("agent_id", "ada"), ("metadata", policy)]))
            #expect(
                try await client.callAPI("POST", "/namespaces/ops/standard", ["id": .string(id)], agent: "ada").status
                    == 201)
            try await client.waitUntilPeersHaveAll()
            #expect(
                try await client.callAPI("PUT", "/memories/\(id)", ["title": "new rules"], agent: "ada").status == 200)
            try await client.waitUntilPeersHaveAll()
            #expect(peer.memory(id)?.title == "new rules")
            let write: JSONValue = ["title": "t", "content": "c", "namespace": "ops", "agent_id": "stranger"]
            #expect(try await peer.call("POST", "/api/v1/memories", write).status == 403)
        }
    }

    @Test func `content that the peer wrote after a local rename wins in both stores`() async throws {
        try await Self.withPeer { client, peer in
            let id = try await client.remember("old title", "earlier")
            try await client.waitUntilPeersHaveAll()
            try peer.setPeers([])
            peer.inject(PeerFault(.error))
            #expect(try await client.callAPI("PUT", "/memories/\(id)", ["title": "new title"]).status == 200)
            #expect(try await peer.call("PUT", "/api/v1/memories/\(id)", ["content": "later"]).status == 200)
            peer.inject(nil)
            try await client.waitUntilPeersHaveAll()
            #expect(try await client.texts() == [id: "later"])
            #expect(try await peer.rows == client.allMemories())
        }
    }

    @Test func `a peer that rejects a renamed row is not sent a deletion of the old row`() async throws {
        try await Self.withPeer { client, peer in
            let id = try await client.remember("old title")
            try await client.waitUntilPeersHaveAll()
            peer.clearReceived()
            peer.inject(PeerFault(.rejection))
            #expect(try await client.callAPI("PUT", "/memories/\(id)", ["title": "new title"]).status == 200)
            try await client.waitUntilPeersHaveAll()
            #expect(!peer.pushSummaries.contains { $0.list == "deletions" })
        }
    }
}
