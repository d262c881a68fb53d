import Client
import ClusterTools
import JSON
import LegacyPeer
import Testing

/// The ten kinds of change that v0.6.3 has, each told to a node of v0.6.3 in the form that it knows.
@Suite(.serialized) struct KindsFederationTests {
    /// W = 2 with one peer: when a write is answered, the peer has it.
    private func withPeer(_ body: (MemoryClient, FormerPeer) async throws -> Void) async throws {
        var options = Mesh.Options()
        (options.peers, options.timeoutMilliseconds) = (1, 5_000)
        try await Mesh.run(options) { mesh in
            // A new peer is sent the whole store, and would hear twice of what is written meanwhile.
            try await eventually("the first copy is over") {
                let peers = try await mesh.client.status(of: 0).document["federation"]?["peers"]?.arrayValue
                return peers?.first?["copying"]?.boolValue == false
            }
            try await body(mesh.client, mesh.peers[0])
        }
    }

    /// What the peer hears of one request.
    private func heard(
        _ peer: FormerPeer, _ status: Int, sourceLocation: SourceLocation = #_sourceLocation,
        _ request: () async throws -> TimedReply
    ) async throws -> (pushes: [HeardPush], reply: TimedReply) {
        peer.forgetReceived()
        let reply = try await request()
        #expect(reply.status == status, "\(reply.json.text)", sourceLocation: sourceLocation)
        return (peer.heard, reply)
    }

    @Test func `memories stored, deleted, archived, restored, linked and consolidated`() async throws {
        try await withPeer { client, peer in
            var (pushes, reply) = try await heard(peer, 201) {
                try await client.ask("POST", "/memories", ["title": "a", "content": "c"])
            }
            let a = reply.id
            #expect(pushes == [HeardPush(list: "memories", key: a)])
            #expect(peer.memory(a)?.content == "c")
            #expect(peer.receivedPushes.first?.header("X-Agent-Id")?.hasPrefix("host:") == true)
            let b = try await client.remember("b")

            pushes = try await heard(peer, 201) {
                try await client.ask("POST", "/links", ["source_id": .string(a), "target_id": .string(b)])
            }.pushes
            #expect(pushes == [HeardPush(list: "links", key: "\(a)\u{2192}\(b)")])
            #expect(peer.links.map { [$0.sourceID, $0.targetID, $0.relation] } == [[a, b, "related_to"]])

            pushes = try await heard(peer, 200) { try await client.ask("POST", "/archive", ["ids": [.string(a)]]) }
                .pushes
            #expect(pushes == [HeardPush(list: "archives", key: a)])
            #expect(peer.memory(a) == nil && peer.archive.map(\.memory.id) == [a])

            pushes = try await heard(peer, 200) { try await client.ask("POST", "/archive/\(a)/restore") }.pushes
            #expect(pushes.contains(HeardPush(list: "restores", key: a)))
            #expect(peer.memory(a)?.content == "c" && peer.archive.isEmpty)

            (pushes, reply) = try await heard(peer, 201) {
                try await client.ask(
                    "POST", "/consolidate", ["ids": [.string(a), .string(b)], "title": "ab", "summary": "both"])
            }
            #expect(pushes == [HeardPush(list: "deletions", count: 2), HeardPush(list: "memories", key: reply.id)])
            #expect(peer.memories.map(\.id) == [reply.id])

            pushes = try await heard(peer, 200) { try await client.ask("DELETE", "/memories/\(reply.id)") }.pushes
            #expect(pushes == [HeardPush(list: "deletions", key: reply.id)])
            #expect(peer.memories.isEmpty)
        }
    }

    @Test func `standards set and cleared, requests queued and decided`() async throws {
        try await withPeer { client, peer in
            var (pushes, reply) = try await heard(peer, 201) {
                try await client.ask(
                    "POST", "/namespaces/ops/standard", ["governance": ["write": "approve", "approver": "human"]])
            }
            #expect(pushes.map(\.list) == ["memories", "namespace_meta"])
            #expect(pushes.last?.key == "ops")
            #expect(peer.standards.map(\.namespace) == ["ops"] && peer.memories.count == 1)

            (pushes, reply) = try await heard(peer, 202) {
                try await client.ask(
                    "POST", "/memories", ["title": "asked", "content": "c", "namespace": "ops"], agent: "bob")
            }
            let pending = try #require(reply.json["pending_id"]?.stringValue)
            #expect(pushes == [HeardPush(list: "pendings", key: pending)])
            #expect(peer.pendings.map(\.status) == ["pending"] && peer.memory(title: "asked", namespace: "ops") == nil)

            pushes = try await heard(peer, 200) {
                try await client.ask("POST", "/pending/\(pending)/approve", agent: "ada")
            }.pushes
            #expect(pushes.map(\.list) == ["memories", "pendings", "pending_decisions"])
            #expect(pushes.last?.key == pending)
            #expect(peer.pendings.map(\.status) == ["approved"])
            // The peer is told what came of it, and carries nothing out by itself.
            let all = try await client.allMemories()
            #expect(peer.rows == all && all.count == 2)

            (pushes, reply) = try await heard(peer, 202) {
                try await client.ask(
                    "POST", "/memories", ["title": "refused", "content": "c", "namespace": "ops"], agent: "bob")
            }
            let refused = try #require(reply.json["pending_id"]?.stringValue)
            pushes = try await heard(peer, 200) {
                try await client.ask("POST", "/pending/\(refused)/reject", agent: "ada")
            }.pushes
            #expect(pushes == ["pendings", "pending_decisions"].map { HeardPush(list: $0, key: refused) })
            #expect(peer.pendings.map(\.status) == ["approved", "rejected"])

            pushes = try await heard(peer, 200) { try await client.ask("DELETE", "/namespaces/ops/standard") }.pushes
            #expect(pushes == [HeardPush(list: "namespace_meta_clears", key: "ops")])
            #expect(peer.standards.isEmpty)
        }
    }

    /// A node of v0.6.3 that hears of a decision stores what was asked for anew, with its own time.
    @Test func `what an approved request made keeps what was changed before the peer heard of it`() async throws {
        try await withPeer { client, peer in
            _ = try await client.ask("POST", "/namespaces/ops/standard", ["governance": ["write": "approve"]])
            let asked: JSONValue = ["title": "asked", "content": "as asked", "namespace": "ops"]
            let reply = try await client.ask("POST", "/memories", asked, agent: "bob")
            let pending = try #require(reply.json["pending_id"]?.stringValue)
            peer.inject(PeerFault(.error))
            _ = try await client.ask("POST", "/pending/\(pending)/approve", agent: "ada")
            _ = try await client.ask("POST", "/namespaces/ops/standard", ["governance": ["write": "any"]])
            let made = try #require(try await client.allMemories().values.first { $0.title == "asked" })
            _ = try await client.ask("PUT", "/memories/\(made.id)", ["content": "changed"], agent: "bob")
            peer.inject(nil)
            try await eventually("the peer has the decision") { peer.pendings.map(\.status) == ["approved"] }
            #expect(peer.memory(title: "asked", namespace: "ops")?.content == "changed")
        }
    }

    @Test func `a new title arrives, and so do the links of the renamed memory`() async throws {
        try await withPeer { client, peer in
            let (a, b) = (try await client.remember("T1"), try await client.remember("other"))
            _ = try await client.ask("POST", "/links", ["source_id": .string(a), "target_id": .string(b)])
            #expect(try await client.ask("PUT", "/memories/\(a)", ["title": "T2"]).status == 200)
            #expect(peer.memory(a)?.title == "T2")
            #expect(peer.links.count == 1)
            // The old title is free for something else.
            let next = try await client.remember("T1", "next")
            #expect(peer.memory(next)?.content == "next" && peer.memories.count == 3)
        }
    }
}
