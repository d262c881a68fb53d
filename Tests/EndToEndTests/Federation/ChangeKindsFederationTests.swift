import Client
import ClusterTools
import JSON
import LegacyPeer
import TestSupport
import Testing

/// Each of v0.6.3's ten kinds of change is pushed to a v0.6.3 node in that release's format.
@Suite(.serialized) struct ChangeKindsFederationTests {
    /// Uses W = 2 with one peer, so the peer has a write by the time it is acknowledged.
    private func withPeer(_ body: (MemoryClient, LegacyNode) async throws -> Void) async throws {
        var options = Mesh.Options()
        options.peers = 1
        try await Mesh.run(options) { mesh in
            // A new peer first receives a full copy of the store. Writes made during the copy would arrive twice.
            try await waitUntil("the first copy is over") {
                let peers = try await mesh.client.status(of: 0).document["federation"]?["peers"]?.arrayValue
                return peers?.first?["copying"]?.boolValue == false
            }
            try await body(mesh.client, mesh.peers[0])
        }
    }

    /// Runs one request and returns the pushes that the peer received for it.
    private func recordPushes(
        _ peer: LegacyNode, _ status: Int, sourceLocation: SourceLocation = #_sourceLocation,
        _ request: () async throws -> TimedReply
    ) async throws -> (pushes: [PushSummary], reply: TimedReply) {
        peer.clearReceived()
        let reply = try await request()
        #expect(reply.status == status, "\(reply.json.text)", sourceLocation: sourceLocation)
        return (peer.pushSummaries, reply)
    }

    @Test func `stores, deletions, archives, restores, links and consolidations are pushed`() async throws {
        try await withPeer { client, peer in
            var (pushes, reply) = try await recordPushes(peer, 201) {
                try await client.callAPI("POST", "/memories", ["title": "a", "content": "c"])
            }
            let a = reply.id
            #expect(pushes == [PushSummary(list: "memories", key: a)])
            #expect(peer.memory(a)?.content == "c")
            #expect(peer.receivedPushes.first?.header("X-Agent-Id")?.hasPrefix("host:") == true)
            let b = try await client.remember("b")

            pushes = try await recordPushes(peer, 201) {
                try await client.callAPI("POST", "/links", ["source_id": .string(a), "target_id": .string(b)])
            }.pushes
            #expect(pushes == [PushSummary(list: "links", key: "\(a)\u{2192}\(b)")])
            #expect(peer.links.map { [$0.sourceID, $0.targetID, $0.relation] } == [[a, b, "related_to"]])

            pushes = try await recordPushes(peer, 200) {
                try await client.callAPI("POST", "/archive", ["ids": [.string(a)]])
            }
            .pushes
            #expect(pushes == [PushSummary(list: "archives", key: a)])
            #expect(peer.memory(a) == nil && peer.archive.map(\.memory.id) == [a])

            pushes = try await recordPushes(peer, 200) { try await client.callAPI("POST", "/archive/\(a)/restore") }
                .pushes
            #expect(pushes.contains(PushSummary(list: "restores", key: a)))
            #expect(peer.memory(a)?.content == "c" && peer.archive.isEmpty)

            (pushes, reply) = try await recordPushes(peer, 201) {
                try await client.callAPI(
                    "POST", "/consolidate", ["ids": [.string(a), .string(b)], "title": "ab", "summary": "both"])
            }
            #expect(pushes == [PushSummary(list: "deletions", count: 2), PushSummary(list: "memories", key: reply.id)])
            #expect(peer.memories.map(\.id) == [reply.id])

            pushes = try await recordPushes(peer, 200) { try await client.callAPI("DELETE", "/memories/\(reply.id)") }
                .pushes
            #expect(pushes == [PushSummary(list: "deletions", key: reply.id)])
            #expect(peer.memories.isEmpty)
        }
    }

    @Test func `changes to standards, pending actions and decisions are pushed`() async throws {
        try await withPeer { client, peer in
            var (pushes, reply) = try await recordPushes(peer, 201) {
                try await client.callAPI(
                    "POST", "/namespaces/ops/standard", ["governance": ["write": "approve", "approver": "human"]])
            }
            #expect(pushes.map(\.list) == ["memories", "namespace_meta"])
            #expect(pushes.last?.key == "ops")
            #expect(peer.standards.map(\.namespace) == ["ops"] && peer.memories.count == 1)

            (pushes, reply) = try await recordPushes(peer, 202) {
                try await client.callAPI(
                    "POST", "/memories", ["title": "asked", "content": "c", "namespace": "ops"], agent: "bob")
            }
            let pending = try #require(reply.json["pending_id"]?.stringValue)
            #expect(pushes == [PushSummary(list: "pendings", key: pending)])
            #expect(peer.pendings.map(\.status) == ["pending"] && peer.memory(title: "asked", namespace: "ops") == nil)

            pushes = try await recordPushes(peer, 200) {
                try await client.callAPI("POST", "/pending/\(pending)/approve", agent: "ada")
            }.pushes
            #expect(pushes.map(\.list) == ["memories", "pendings", "pending_decisions"])
            #expect(pushes.last?.key == pending)
            #expect(peer.pendings.map(\.status) == ["approved"])
            // The peer receives the result of the approval and does not execute the action itself.
            let all = try await client.allMemories()
            #expect(peer.rows == all && all.count == 2)

            // v0.6.3 cannot execute an update, so it gets only the result.
            let made = try #require(all.values.first { $0.title == "asked" })
            reply = try await client.callAPI("PUT", "/memories/\(made.id)", ["content": "edited"], agent: "bob")
            let edit = try #require(reply.json["pending_id"]?.stringValue)
            pushes = try await recordPushes(peer, 200) {
                try await client.callAPI("POST", "/pending/\(edit)/approve", agent: "ada")
            }.pushes
            #expect(pushes.map(\.list) == ["memories"] && peer.memory(made.id)?.content == "edited")

            (pushes, reply) = try await recordPushes(peer, 202) {
                try await client.callAPI(
                    "POST", "/memories", ["title": "refused", "content": "c", "namespace": "ops"], agent: "bob")
            }
            let refused = try #require(reply.json["pending_id"]?.stringValue)
            pushes = try await recordPushes(peer, 200) {
                try await client.callAPI("POST", "/pending/\(refused)/reject", agent: "ada")
            }.pushes
            #expect(pushes == ["pendings", "pending_decisions"].map { PushSummary(list: $0, key: refused) })
            #expect(peer.pendings.map(\.status) == ["approved", "rejected"])

            pushes = try await recordPushes(peer, 200) {
                try await client.callAPI("DELETE", "/namespaces/ops/standard")
            }.pushes
            #expect(pushes == [PushSummary(list: "namespace_meta_clears", key: "ops")])
            #expect(peer.standards.isEmpty)
        }
    }

    /// A v0.6.3 node that receives an approval stores the requested memory again, with its own timestamp.
    @Test func `an edit to an approved memory survives when the peer receives the approval late`() async throws {
        try await withPeer { client, peer in
            _ = try await client.callAPI("POST", "/namespaces/ops/standard", ["governance": ["write": "approve"]])
            let asked: JSONValue = ["title": "asked", "content": "as asked", "namespace": "ops"]
            let reply = try await client.callAPI("POST", "/memories", asked, agent: "bob")
            let pending = try #require(reply.json["pending_id"]?.stringValue)
            peer.inject(PeerFault(.error))
            _ = try await client.callAPI("POST", "/pending/\(pending)/approve", agent: "ada")
            _ = try await client.callAPI("POST", "/namespaces/ops/standard", ["governance": ["write": "any"]])
            let made = try #require(try await client.allMemories().values.first { $0.title == "asked" })
            _ = try await client.callAPI("PUT", "/memories/\(made.id)", ["content": "changed"], agent: "bob")
            peer.inject(nil)
            try await waitUntil("the peer has the decision") { peer.pendings.map(\.status) == ["approved"] }
            #expect(peer.memory(title: "asked", namespace: "ops")?.content == "changed")
        }
    }

    @Test func `a rename reaches the peer and keeps the memory's links`() async throws {
        try await withPeer { client, peer in
            let (a, b) = (try await client.remember("T1"), try await client.remember("other"))
            _ = try await client.callAPI("POST", "/links", ["source_id": .string(a), "target_id": .string(b)])
            #expect(try await client.callAPI("PUT", "/memories/\(a)", ["title": "T2"]).status == 200)
            #expect(peer.memory(a)?.title == "T2")
            #expect(peer.links.count == 1)
            // Another memory can reuse the old title.
            let next = try await client.remember("T1", "next")
            #expect(peer.memory(next)?.content == "next" && peer.memories.count == 3)
        }
    }
}
