import JSON
import Testing

@testable import LegacyPeer

/// Tests the client routes of a single node that the federation tests do not cover.
@Suite struct ClientTests {
    private func withPeer(_ body: (LegacyNode) async throws -> Void) async throws {
        try await withPeers(1, quorum: 0) { peers in try await body(peers[0]) }
    }

    private func name(_ agent: String) -> [PeerHeader] { [PeerHeader("X-Agent-Id", agent)] }

    @Test func `an update keeps titles unique, never lowers the tier and preserves the author`() async throws {
        try await withPeer { peer in
            let id = try await peer.remember("one", "text", JSONObject([("agent_id", "alice"), ("tier", "mid")]))
            try await peer.remember("two")
            let clash = try await peer.call("PUT", "/api/v1/memories/\(id)", ["title": "two"])
            #expect(
                clash.status == 409 && clash.json["error"]?.stringValue?.contains("already exists in namespace") == true
            )
            let change: JSONValue = ["tier": "short", "priority": 1, "metadata": ["agent_id": "bob", "new": true]]
            let changed = try await peer.call("PUT", "/api/v1/memories/\(id.prefix(13))", change)
            #expect(changed.json["tier"] == "mid" && changed.json["priority"] == 1)
            #expect(changed.json["metadata"] == ["agent_id": "alice", "new": true])
            let promoted = try await peer.call("POST", "/api/v1/memories/\(id)/promote")
            #expect(promoted.json["tier"] == "long" && peer.memory(id)?.expiresAt == nil)
            let list = try await peer.call("GET", "/api/v1/memories?agent_id=alice&limit=5")
            #expect(list.json["count"] == 1)
        }
    }

    @Test func `creating an existing title updates the existing memory`() async throws {
        try await withPeer { peer in
            let first = try await peer.remember("T", "old", JSONObject([("agent_id", "alice"), ("priority", 8)]))
            let reply = try await peer.call(
                "POST", "/api/v1/memories", ["title": "T", "content": "new"], headers: name("bob"))
            // The response echoes the request, except for the id.
            #expect(reply.json["id"] == .string(first) && reply.json["agent_id"] == "bob")
            #expect(reply.json["quorum_acks"] == nil)
            let stored = try #require(peer.memory(first))
            #expect(stored.content == "new" && stored.author == "alice" && stored.priority == 8)
        }
    }

    @Test func `only registered agents can vote, and each vote counts once`() async throws {
        try await withPeer { peer in
            let policy: JSONValue = ["governance": ["write": "approve", "approver": ["consensus": 2]]]
            #expect(try await peer.call("POST", "/api/v1/namespaces/ops/standard", policy).status == 201)
            for agent in ["alice", "bob"] {
                let body: JSONValue = ["agent_id": .string(agent), "agent_type": "human"]
                #expect(try await peer.call("POST", "/api/v1/agents", body).status == 201)
            }
            let request: JSONValue = ["title": "T", "content": "text", "namespace": "ops"]
            let queued = try await peer.call("POST", "/api/v1/memories", request)
            let path = "/api/v1/pending/\(queued.json["pending_id"]?.stringValue ?? "")"
            #expect(try await peer.call("POST", path + "/approve", headers: name("carol")).status == 403)
            for _ in 1...2 {
                let vote = try await peer.call("POST", path + "/approve", headers: name("alice"))
                #expect(vote.status == 202 && vote.json["votes"] == 1)
            }
            #expect(peer.memory(title: "T", namespace: "ops") == nil)
            #expect(try await peer.call("POST", path + "/approve", headers: name("bob")).status == 200)
            #expect(peer.memory(title: "T", namespace: "ops") != nil)
            #expect(try await peer.call("POST", path + "/approve", headers: name("bob")).status == 403)
            #expect(try await peer.call("POST", path + "/reject", headers: name("bob")).status == 404)
            #expect(try await peer.call("GET", "/api/v1/pending?status=approved").json["count"] == 1)
        }
    }

    @Test func `an owner policy allows only the owner to delete`() async throws {
        try await withPeer { peer in
            let id = try await peer.remember("T", "text", JSONObject([("namespace", "ops"), ("agent_id", "alice")]))
            #expect(try await peer.call("DELETE", "/api/v1/memories/\(id)", headers: name("a b")).status == 400)
            let policy: JSONValue = ["governance": ["write": "any"]]
            _ = try await peer.call("POST", "/api/v1/namespaces/ops/standard", policy)
            let shown = try await peer.call("GET", "/api/v1/namespaces?namespace=ops")
            #expect(shown.json["governance"]?["delete"] == "owner")
            let refused = try await peer.call("DELETE", "/api/v1/memories/\(id)", headers: name("bob"))
            #expect(refused.status == 403)
            #expect(refused.json["error"]?.stringValue?.hasPrefix("delete denied by governance: ") == true)
            #expect(try await peer.call("DELETE", "/api/v1/memories/\(id)", headers: name("alice")).status == 200)
        }
    }

    @Test func `a message overwrites an earlier one with the same title, and its sender id is rewritten`() async throws
    {
        try await withPeer { peer in
            var ids: Set<String> = []
            for text in ["first", "second"] {
                let body: JSONValue = ["target_agent_id": "bob", "title": "Hi", "payload": .string(text)]
                let sent = try await peer.call("POST", "/api/v1/notify", body, headers: name("ai:alice"))
                #expect(sent.status == 201 && sent.json["from"]?.stringValue?.hasPrefix("ai:ai-alice@") == true)
                ids.insert(try #require(sent.json["id"]?.stringValue))
            }
            #expect(ids.count == 1 && peer.memories.map(\.content) == ["second"])
        }
    }

    @Test func `linking or consolidating a missing memory returns 500`() async throws {
        try await withPeer { peer in
            let id = try await peer.remember("T")
            let link: JSONValue = ["source_id": .string(id), "target_id": "none"]
            #expect(try await peer.call("POST", "/api/v1/links", link).status == 500)
            let both: JSONValue = ["ids": [.string(id), "none"], "title": "sum", "summary": "both"]
            #expect(try await peer.call("POST", "/api/v1/consolidate", both).status == 500)
            #expect(try await peer.call("POST", "/api/v1/archive/none/restore").status == 404)
            #expect(peer.memories.count == 1)
        }
    }
}
