import Client
import ClusterTools
import Foundation
import JSON
import LegacyPeer
import TestSupport
import Testing

/// Federation with many rows, large rows, rows with equal timestamps, and rows that a peer rejects.
@Suite(.serialized) struct VolumeFederationTests {
    /// Unoptimised nodes and peers need minutes on a slow machine.
    private static let transferTimeout = Duration.seconds(300)

    /// Returns pushes of up to 1,000 rows each. All rows have the same timestamp.
    private static func pushes(_ count: Int) -> [JSONValue] {
        stride(from: 0, to: count, by: 1_000).map { start in
            let rows = (start..<min(count, start + 1_000)).map { MeshRow.pushed("row-\($0)") }
            return ["sender_agent_id": "host:elsewhere", "memories": .array(rows)]
        }
    }

    @Test func `10,000 rows with one timestamp are pulled from a peer that pages only by time`() async throws {
        var options = Mesh.Options()
        options.peers = 1
        options.catchUpSeconds = 1
        // Adds an earlier and a later row, so that a page boundary falls inside the group of equal timestamps.
        let others = [
            MeshRow.pushed("earlier", at: "2026-05-20T09:00:00+00:00"),
            MeshRow.pushed("later", at: "2026-05-20T11:00:00+00:00"),
        ]
        // Rows this old that reached the peer after the first pull would be found only by the daily full pass.
        options.initialPushes =
            Self.pushes(9_998) + [["sender_agent_id": "host:elsewhere", "memories": .array(others)]]
        try await Mesh.run(options) { mesh in
            let peer = mesh.peers[0]
            let time = try await waitUntil("all rows were read", within: Self.transferTimeout) {
                try await mesh.client.callAPI("GET", "/stats").json["total"]?.integerValue == 10_000
            }
            print("10 000 rows read in \(time)")
            #expect(try await mesh.client.allMemories() == peer.rows)
        }
    }

    @Test func `10,000 rows with one timestamp are pushed to a peer and pulled by another in one page`() async throws {
        var options = Mesh.Options()
        options.quorum = 1
        // This is also the timeout of a pull.
        options.configure = { $1.quorumTimeout = Self.transferTimeout }
        try await Mesh.run(options) { mesh in
            let (receiving, reading) = (mesh.peers[0], mesh.peers[1])
            reading.inject(PeerFault(.unauthorized))
            for push in Self.pushes(10_000) {
                #expect(try await mesh.client.callAPI("POST", "/sync/push", push).status == 200)
            }
            let time = try await waitUntil("the peer has all", within: Self.transferTimeout) {
                receiving.memories.count == 10_000
            }
            print("10 000 rows pushed in \(time)")
            // If a page ended inside the group of equal timestamps, v0.6.3 would never read the rest.
            try reading.setPeers([mesh.urls[0]])
            let start = ContinuousClock.now
            await reading.catchUp()
            print("10 000 rows read by v0.6.3 in \(ContinuousClock.now - start)")
            #expect(reading.memories.count == 10_000)
        }
    }

    @Test func `large rows are pulled from a peer`() async throws {
        var options = Mesh.Options()
        options.peers = 1
        options.catchUpSeconds = 1
        try await Mesh.run(options) { mesh in
            let peer = mesh.peers[0]
            // The total exceeds the response size limit, and each page needs more than one log entry.
            let content = String(repeating: "x", count: 65_000)
            for minute in 0..<28 {
                let time = "2026-05-20T10:\(10 + minute):00+00:00"
                let rows = (0..<25).map { MeshRow.pushed("large-\(minute)-\($0)", content: content, at: time) }
                let push: JSONValue = ["sender_agent_id": "host:elsewhere", "memories": .array(rows)]
                #expect(try await peer.call("POST", "/api/v1/sync/push", push).status == 200)
            }
            try await waitUntil("all rows were read", within: Self.transferTimeout) {
                try await mesh.client.callAPI("GET", "/stats").json["total"]?.integerValue == 700
            }
        }
    }

    @Test func `an item that a peer rejects is logged, and later changes still arrive`() async throws {
        var options = Mesh.Options()
        options.peers = 1
        try await Mesh.run(options) { mesh in
            let peer = mesh.peers[0]
            // Each store has the title under its own id, so the link's source memory does not exist at the peer.
            peer.inject(PeerFault(.error))
            let mine = try await mesh.client.callAPI("POST", "/memories", ["title": "T", "content": "mine"])
            #expect(mine.status == 503)
            let id = try #require(try await mesh.client.allMemories().keys.first)
            try peer.setPeers([])
            let theirs = try await peer.remember("T", "theirs")
            peer.inject(nil)
            let other = try await mesh.client.remember("other")
            let link = try await mesh.client.callAPI(
                "POST", "/links", ["source_id": .string(id), "target_id": .string(other)])
            #expect(link.status == 201)
            try await mesh.client.remember("after")
            #expect(peer.memory(title: "after") != nil && peer.memory(id) == nil && peer.memory(theirs) != nil)
            try await waitUntil("the log names the link") {
                try Storage.text(mesh.real.cluster.layout.members[0].logPath).contains(
                    "rejected the change 'linked' of \(id)")
            }
        }
    }

    @Test func `a new peer receives the existing data, and new writes do not wait for that copy`() async throws {
        var options = Mesh.Options()
        options.peers = 1
        options.configure = { _, settings in settings.quorumWrites = 0 }
        try await Mesh.run(options) { mesh in
            let peer = mesh.peers[0]
            peer.inject(PeerFault(.error))
            for push in Self.pushes(5_000) {
                #expect(try await mesh.client.callAPI("POST", "/sync/push", push).status == 200)
            }
            // A new address counts as a new peer, which has received nothing yet.
            var settings = LegacyNodeOptions(port: 0)
            settings.catchupInterval = .zero
            let late = LegacyNode(settings)
            try await late.start()
            late.inject(PeerFault(.slowAnswer(.milliseconds(400))))
            let member = mesh.real.cluster.layout.members[0]
            try await mesh.real.cluster.stop(0, within: .seconds(20))
            let node = try await SingleNode.start(
                data: member.dataDirectory, output: member.logPath + "-2",
                Mesh.arguments(peers: [late.url], quorum: 2))
            let time = try await waitUntil("a write is acknowledged during the copy", within: .seconds(30)) {
                try await node.client.callAPI("POST", "/memories", ["title": "new", "content": "c"]).status == 201
            }
            print("a write counted \(time) after the start, beside a copy at \(late.memories.count)")
            #expect(late.memories.count < 5_000)
            late.inject(nil)
            try await waitUntil("the late peer has all", within: Self.transferTimeout) { late.memories.count == 5_001 }
            await node.stop()
            await late.stop()
        }
    }
}
