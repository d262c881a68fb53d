import Client
import ClusterTools
import Foundation
import JSON
import LegacyPeer
import Posix
import TestSupport
import Testing

/// The scenarios in which v0.6.3 diverges or loses acknowledged writes, run with one Mneme node in the mesh.
///
/// They are numbered as in docs/reference/federation.md. Where a mesh with Mneme also loses data, the test
/// expects that loss.
@Suite(.serialized) struct ScenarioFederationTests {
    private static func withPeer(
        quorum: Int = 2, catchUpSeconds: Int = 30, arguments: [String] = [],
        configure: @escaping @Sendable (Int, inout LegacyNodeOptions) -> Void = { _, _ in },
        _ body: (MemoryClient, LegacyNode) async throws -> Void
    ) async throws {
        var options = Mesh.Options()
        options.peers = 1
        options.quorum = quorum
        options.timeoutMilliseconds = 2_000
        options.catchUpSeconds = catchUpSeconds
        options.arguments = arguments
        options.configure = configure
        try await Mesh.run(options) { try await body($0.client, $0.peers[0]) }
    }

    @Test func `S1: of two concurrent updates the later one wins and the other is lost`() async throws {
        try await Self.withPeer(quorum: 1) { client, peer in
            let id = try await client.remember("M")
            try await waitUntil("both have it") { peer.memory(id) != nil }
            peer.inject(PeerFault(.hold(.milliseconds(300)), times: 1))
            #expect(try await client.callAPI("PUT", "/memories/\(id)", ["content": "x"]).status == 200)
            #expect(try await peer.call("PUT", "/api/v1/memories/\(id)", ["content": "y"]).status == 200)
            try await waitUntil("both agree") {
                try await client.allMemories()[id]?.content == "y" && peer.memory(id)?.content == "y"
            }
        }
    }

    @Test func `S2: a local update wins even if the previous writer's clock was ahead`() async throws {
        try await Self.withPeer { client, peer in
            peer.setClockOffset(.seconds(3_600))
            let id = try await peer.remember("M", "from the future")
            try await waitUntil("it is here") { try await client.allMemories()[id] != nil }
            #expect(try await client.callAPI("PUT", "/memories/\(id)", ["content": "now"]).status == 200)
            #expect(peer.memory(id)?.content == "now")
        }
    }

    @Test func `S3: v0_6_3 ignores a lowered priority and sends the higher one back`() async throws {
        try await Self.withPeer { client, peer in
            func priority() async throws -> JSONValue? {
                try await client.callAPI("GET", "/memories").json["memories"]?.arrayValue?.first?["priority"]
            }
            let id = try await client.remember("M", "text", JSONObject([("priority", 9)]))
            #expect(try await client.callAPI("PUT", "/memories/\(id)", ["priority": 1]).status == 200)
            #expect(try await priority() == 1 && peer.memory(id)?.priority == 9)
            #expect(try await peer.call("PUT", "/api/v1/memories/\(id)", ["content": "new"]).status == 200)
            try await waitUntil("the old priority is back") { try await priority() == 9 }
        }
    }

    @Test func `S4: a rename at one v0_6_3 node reaches the other through Mneme`() async throws {
        var options = Mesh.Options()
        // A v0.6.3 peer tries to push a change at most twice. Catch-up pulls any change that it failed to push.
        options.quorum = 3
        options.catchUpSeconds = 2
        try await Mesh.run(options) { mesh in
            let id = try await mesh.client.remember("T1")
            #expect(try await mesh.peers[0].call("PUT", "/api/v1/memories/\(id)", ["title": "T2"]).status == 200)
            try await waitUntil("all know the new title") {
                try await mesh.client.allMemories()[id]?.title == "T2" && mesh.peers[1].memory(id)?.title == "T2"
            }
        }
    }

    @Test func `S5: concurrent stores of one title keep two ids, and one deletion removes both`() async throws {
        try await Self.withPeer(quorum: 1, catchUpSeconds: 1) { client, peer in
            try peer.setPeers([])
            // Neither store receives the other's memory until both have stored the title.
            peer.inject(PeerFault(.error))
            let mine = try await client.remember("T", "mine")
            let theirs = try await peer.remember("T", "theirs")
            peer.inject(nil)
            try await waitUntil("the contents agree", within: .seconds(20)) {
                try await client.allMemories()[mine]?.content == "theirs"
            }
            #expect(mine != theirs && peer.memories.map(\.id) == [theirs])
            #expect(try await client.callAPI("DELETE", "/memories/\(mine)").status == 200)
            try await waitUntil("the peer deletes it under its own id", within: .seconds(20)) { peer.memories.isEmpty }
            try await Task.sleep(for: .seconds(2))
            #expect(try await client.allMemories().isEmpty, "two catch-up rounds restore nothing")
        }
    }

    @Test func `S8: a missed deletion is sent again, even if the peer has updated the memory since`() async throws {
        try await Self.withPeer(quorum: 1) { client, peer in
            let id = try await client.remember("M")
            try await waitUntil("both have it") { peer.memory(id) != nil }
            peer.inject(PeerFault(.error))
            #expect(try await client.callAPI("DELETE", "/memories/\(id)").status == 200)
            #expect(try await peer.call("PUT", "/api/v1/memories/\(id)", ["content": "again"]).status == 200)
            peer.inject(nil)
            try await waitUntil("it is gone there too") { peer.memory(id) == nil }
            #expect(try await client.allMemories().isEmpty)
        }
    }

    @Test func `S9: a deletion that arrives before its memory still takes effect`() async throws {
        try await Self.withPeer { client, peer in
            try await client.push("deletions", ["m"])
            let reply = try await client.push("memories", [MeshRow.pushed("m")])
            #expect(reply.json["noop"] == 1)
            #expect(try await client.allMemories().isEmpty)
            try await waitUntil("the peer receives the deletion") {
                peer.pushSummaries.contains { $0.list == "deletions" }
            }
            // In the other direction, a delayed push reaches the peer after its deletion, and the memory is deleted
            // again.
            peer.inject(PeerFault(.hold(.milliseconds(5_500)), times: 1))
            #expect(try await client.callAPI("POST", "/memories", ["title": "M", "content": "c"]).status == 503)
            let id = try #require(try await client.allMemories().keys.first)
            _ = try await client.callAPI("DELETE", "/memories/\(id)")
            try await waitUntil("the memory arrives late") { peer.memory(id) != nil }
            await peer.catchUp()
            #expect(try await peer.call("PUT", "/api/v1/memories/\(id)", ["content": "again"]).status == 200)
            try await waitUntil("it is deleted again") { peer.memory(id) == nil }
        }
    }

    @Test func `S11: a memory archived locally and updated at the peer ends up live in both stores`() async throws {
        try await Self.withPeer(quorum: 1) { client, peer in
            let id = try await client.remember("M")
            try await waitUntil("both have it") { peer.memory(id) != nil }
            peer.inject(PeerFault(.error))
            #expect(try await client.callAPI("POST", "/archive", ["ids": [.string(id)]]).status == 200)
            #expect(try await peer.call("PUT", "/api/v1/memories/\(id)", ["content": "again"]).status == 200)
            try await waitUntil("it is live here") { try await client.allMemories()[id]?.content == "again" }
            #expect(try await client.callAPI("GET", "/archive").json["count"] == 0)
            peer.inject(nil)
            try await client.remember("later")
            try await waitUntil("the peer has every change") { peer.memory(title: "later") != nil }
            #expect(peer.memory(id)?.content == "again" && peer.archive.isEmpty)
        }
    }

    @Test func `S16 and S17: invalid rows and future timestamps do not hide other rows from catch-up`() async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-poison")
        var lines = ""
        for number in 0..<1_500 {
            guard
                var row = MeshRow.pushed("bad-\(number)", at: "2026-05-20T10:00:\(10 + number / 30)+00:00").objectValue
            else { continue }
            row["priority"] = 99
            let line: JSONValue = ["table": "memories", "key": .string("bad-\(number)"), "row": .object(row)]
            lines += line.text + "\n"
        }
        let file = directory.path + "/peer.jsonl"
        try lines.write(toFile: file, atomically: true, encoding: .utf8)
        try await Self.withPeer(catchUpSeconds: 1, configure: { $1.file = file }) { client, peer in
            #expect(peer.memories.count == 1_500)
            try peer.setPeers([])
            peer.setClockOffset(.seconds(3_600))
            try await peer.remember("ahead")
            try await waitUntil("the row after the invalid ones is pulled") {
                try await client.allMemories().count == 1
            }
            peer.setClockOffset(.seconds(-60))
            try await peer.remember("behind")
            try await waitUntil("an earlier one is read too") { try await client.allMemories().count == 2 }
        }
        try directory.remove()
    }

    @Test func `S20: changes that v0_6_3 keeps local are pushed if its protocol can express them`() async throws {
        try await Self.withPeer { client, peer in
            let (a, b) = (try await client.remember("a"), try await client.remember("b"))
            _ = try await client.callAPI("POST", "/links", ["source_id": .string(a), "target_id": .string(b)])
            let unlinked = try await client.callAPI(
                "DELETE", "/links", ["source_id": .string(a), "target_id": .string(b), "relation": "related_to"])
            #expect(unlinked.status == 200 && peer.links.count == 1, "the v0.6.3 protocol cannot remove a link")
            #expect(try await client.callAPI("POST", "/forget", ["pattern": "a"]).status == 200)
            let old = "2020-01-01T00:00:00+00:00"
            let imported = try await client.callAPI("POST", "/import", ["memories": [MeshRow.pushed("old", at: old)]])
            #expect(imported.status == 200, "\(imported.json.text)")
            let entity = try await client.callAPI(
                "POST", "/entities", ["canonical_name": "Ada", "namespace": "people"])
            #expect((200..<300).contains(entity.status), "\(entity.json.text)")
            let all = try await client.allMemories()
            try await waitUntil("the peer has the same memories") { peer.rows == all }
            #expect(all["old"] != nil && all[a] == nil)
        }
    }

    @Test func `S25: peers that require an API key accept writes`() async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-key")
        let file = directory.path + "/key"
        try "open sesame\n".replacingOccurrences(of: " ", with: "-").write(
            toFile: file, atomically: true, encoding: .utf8)
        try await Self.withPeer(
            arguments: ["--quorum-api-key-file", file], configure: { $1.apiKey = "open-sesame" }
        ) { client, peer in
            let id = try await client.remember("M")
            #expect(peer.memory(id) != nil)
        }
        try directory.remove()
    }

    @Test func `S26: a decided action stays decided when a peer sends an older copy`() async throws {
        try await Self.withPeer { client, peer in
            let request: JSONValue = [
                "id": "p", "action_type": "store", "memory_id": .null, "namespace": "global",
                "payload": MeshRow.pushed("x", title: "asked"), "requested_by": "bob",
                "requested_at": "2026-05-20T10:00:00+00:00", "status": "pending", "approvals": [],
            ]
            try await client.push("pendings", [request])
            #expect(try await client.callAPI("POST", "/pending/p/approve", agent: "ada").status == 200)
            try await client.push("pendings", [request])
            let decision: JSONValue = ["id": "p", "approved": true, "decider": "eve"]
            #expect(try await client.push("pending_decisions", [decision]).json["noop"] == 1)
            #expect(try await client.callAPI("POST", "/pending/p/approve", agent: "eve").status != 200)
            #expect(try await client.allMemories().count == 1)
        }
    }

    @Test func `S28: any number of writes leaves one clock row at a peer`() async throws {
        try await Self.withPeer { client, peer in
            for number in 0..<10 { try await client.remember("\(number)") }
            #expect(peer.memories.count == 10 && peer.clockRows.count == 1, "\(peer.clockRows)")
        }
    }
}
