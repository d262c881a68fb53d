import Client
import JSON
import LegacyPeer
import TestSupport
import Testing

/// The later change of a standard wins, in whatever order the changes arrive.
@Suite(.serialized) struct StandardFederationTests {
    @Test func `a full copy does not undo the peer's later changes of standards`() async throws {
        try await MnemePair.run { pair in
            let old = try await pair[0].remember("old", "anyone may write")
            let new = try await pair[0].remember("new", "only owners may write")
            for namespace in ["replaced", "cleared", "again"] { try await bind(namespace, to: old, at: pair[0]) }
            try await bind("again", to: nil, at: pair[0])
            try await pair.settle()
            await pair.stop(1)
            try await pair.start(1, peers: [])
            let expected: [String: String?] = ["replaced": new, "cleared": nil, "again": new]
            for (namespace, id) in expected { try await bind(namespace, to: id, at: pair[1]) }
            // A third store's standard is not relayed, so its arrival shows that the copy has sent the standards.
            try await push("third", standard: old, to: pair[0])
            try await pair[0].forgetPeer(pair.url(1))
            try await waitUntil("the copy has arrived") { try await standard(of: "third", at: pair[1]) == old }
            for (namespace, id) in expected { #expect(try await standard(of: namespace, at: pair[1]) == id) }
        }
    }

    @Test func `a resend repairs a legacy node that is behind, and reports its own standards`() async throws {
        try await Mesh.run(Mesh.Options(peers: 1)) { mesh in
            let peer = mesh.peers[0]
            let older = try await mesh.client.remember("older")
            let own = try await mesh.client.remember("own")
            try await bind("outdated", to: older, at: mesh.client)
            for namespace in ["a%2Freplaced", "cleared", "lost", "outdated"] {
                try await bind(namespace, to: own, at: mesh.client)
            }
            try await bind("cleared", to: nil, at: mesh.client)
            try await bindUnannounced(
                ["a%2Freplaced": older, "cleared": older, "lost": nil, "outdated": older], at: peer)
            try await mesh.client.forgetPeer(peer.url)
            try await waitUntil("the copy has arrived") { standards(at: peer)["outdated"] == own }
            try #require(standards(at: peer) == ["a/replaced": older, "cleared": older, "lost": own, "outdated": own])
            try await waitForRejections(2, at: mesh.client)
            try await mesh.client.waitUntilPeersHaveAll()
            #expect(try await peerStatus(at: mesh.client)?["acked_at"]?.stringValue != nil)
            for namespace in ["a%2Freplaced", "cleared"] { try await bind(namespace, to: own, at: mesh.client) }
            try await waitForRejections(0, at: mesh.client)
            #expect(Set(standards(at: peer).values) == [own])
        }
    }

    @Test func `the copy after a long outage changes only the standards that the legacy node missed`() async throws {
        var options = Mesh.Options(peers: 1)
        options.quorum = 1
        try await Mesh.run(options) { mesh in
            let peer = mesh.peers[0]
            let former = try await mesh.client.remember("former")
            let own = try await mesh.client.remember("own")
            for namespace in ["missed", "reverted"] { try await bind(namespace, to: former, at: mesh.client) }
            for namespace in ["cleared", "kept", "reverted"] { try await bind(namespace, to: own, at: mesh.client) }
            try await mesh.client.waitUntilPeersHaveAll()
            try await bindUnannounced(["cleared": nil, "reverted": former], at: peer)
            peer.inject(PeerFault(.cutOff))
            try await bind("missed", to: own, at: mesh.client)
            try await overflowAuditLog(of: mesh.client)
            peer.inject(nil)
            try await mesh.client.waitUntilPeersHaveAll()
            try #require(standards(at: peer) == ["kept": own, "missed": own, "reverted": former])
            try await waitForRejections(2, at: mesh.client)
        }
    }

    @Test func `a standard from a fast clock can be changed, and does not return when it is sent again`() async throws {
        try await MnemePair.run { pair in
            let old = try await pair[0].remember("old", "anyone may write")
            let new = try await pair[0].remember("new", "only owners may write")
            try await pair.settle()
            let times: JSONValue = [
                "standard:a92c36e66a25ee99ff862faa8e87987be6c7cd13c3ee661c400a45b0f1e3b132": "2200-01-01T00:00:00Z"
            ]
            for index in 0..<2 { try await push("ops", standard: old, times: times, to: pair[index]) }
            let changes: [(writer: Int, id: String?)] = [(0, new), (1, nil), (0, new)]
            for (writer, id) in changes {
                try await bind("ops", to: id, at: pair[writer])
                try await pair.settle()
                for index in 0..<2 {
                    try await push("ops", standard: old, times: times, to: pair[index])
                    #expect(try await standard(of: "ops", at: pair[index]) == id)
                }
            }
            // An earlier release sends no time.
            try await push("ops", standard: old, to: pair[0])
            #expect(try await standard(of: "ops", at: pair[0]) == old)
        }
    }

    private func bind(_ namespace: String, to id: String?, at client: MemoryClient) async throws {
        let path = "/namespaces/\(namespace)/standard"
        if let id {
            #expect(try await client.callAPI("POST", path, ["id": .string(id)]).status == 201)
        } else {
            #expect(try await client.callAPI("DELETE", path).status == 200)
        }
    }

    /// Changes standards at a legacy node whose pushes do not arrive.
    private func bindUnannounced(_ ids: [String: String?], at peer: LegacyNode) async throws {
        try peer.setPeers([])
        for (namespace, id) in ids {
            let path = "/api/v1/namespaces/\(namespace)/standard"
            if let id {
                #expect(try await peer.call("POST", path, ["id": .string(id)]).status == 201)
            } else {
                #expect(try await peer.call("DELETE", path).status == 200)
            }
        }
    }

    private func standards(at peer: LegacyNode) -> [String: String] {
        Dictionary(uniqueKeysWithValues: peer.standards.map { ($0.namespace, $0.standardID) })
    }

    private func waitForRejections(_ count: Int, at client: MemoryClient) async throws {
        try await waitUntil("the status shows \(count) rejected changes") {
            try await peerStatus(at: client)?["refused_changes"]?.integerValue == count
        }
    }

    private func peerStatus(at client: MemoryClient) async throws -> JSONValue? {
        try await client.status(of: 0).document["federation"]?["peers"]?.arrayValue?.first
    }

    /// Makes every change so far leave the change stream and the audit log.
    private func overflowAuditLog(of client: MemoryClient) async throws {
        let limits: JSONValue = ["stream_changes": 1_000, "namespace_changes": 0]
        let request = ClientRequest(method: "PUT", target: "/api/v2/retention", body: limits.encoded())
        #expect(try await client.sendOnce(request, to: 0, timeoutMilliseconds: 30_000).response.status == 200)
        for round in 0..<14 {
            let rows = (0..<100).map { number -> JSONValue in
                ["title": .string("filler \(number)"), "content": .string("round \(round)")]
            }
            #expect(try await client.callAPI("POST", "/memories/bulk", .array(rows)).status == 200)
        }
    }

    private func standard(of namespace: String, at client: MemoryClient) async throws -> String? {
        try await client.callAPI("GET", "/namespaces/\(namespace)/standard").json["standard_id"]?.stringValue
    }

    private func push(
        _ namespace: String, standard id: String, times: JSONValue = [:], to client: MemoryClient
    ) async throws {
        let body: JSONValue = [
            "sender_agent_id": "host:third", "sender_store_id": "third", "memories": [], "revival_times": times,
            "namespace_meta": [["namespace": .string(namespace), "standard_id": .string(id)]],
        ]
        #expect(try await client.callAPI("POST", "/sync/push", body).json["skipped"] == 0)
    }
}
