import Foundation
import JSON
import TestSupport
import Testing

@testable import LegacyPeer

/// Tests the scenarios in which v0.6.3 loses acknowledged writes or diverges, numbered as in the compatibility notes. A
/// model without these bugs would let the product pass for the wrong reason.
@Suite struct ScenarioTests {
    /// Waits until every node has the title, including through pushes that outlive their request.
    private func waitForReplication(_ peers: [LegacyNode], _ title: String) async throws {
        try await waitUntil("\(title) is everywhere") { peers.allSatisfy { $0.memory(title: title) != nil } }
    }

    @Test func `S2: a write from a node with a slow clock is acknowledged but ignored by peers`() async throws {
        try await withPeers(3, quorum: 3) { peers in
            peers[1].setClockOffset(.seconds(3600))
            let id = try await peers[1].remember("M", "from the future")
            let reply = try await peers[0].call("PUT", "/api/v1/memories/\(id)", ["content": "now"])
            #expect(reply.status == 200)
            #expect(peers.map { $0.memory(id)?.content } == ["now", "from the future", "from the future"])
            let times = peers.compactMap { $0.memory(id)?.updatedAt }
            #expect(times[1].isBytewise(greaterThan: times[0]), "the row went back in time")
        }
    }

    @Test func `S3: a lowered priority stays high on other nodes`() async throws {
        try await withPeers(3, quorum: 3) { peers in
            let id = try await peers[0].remember("M", "text", JSONObject([("priority", 9)]))
            #expect(try await peers[0].call("PUT", "/api/v1/memories/\(id)", ["priority": 1]).status == 200)
            #expect(peers.map { $0.memory(id)?.priority } == [1, 9, 9])
            // Any later write on another node restores the old priority.
            #expect(try await peers[1].call("PUT", "/api/v1/memories/\(id)", ["content": "new"]).status == 200)
            #expect(peers.map { $0.memory(id)?.priority } == [9, 9, 9])
        }
    }

    @Test func `S4: a rename is never replicated`() async throws {
        try await withPeers(3, quorum: 3) { peers in
            let id = try await peers[0].remember("T1")
            #expect(try await peers[0].call("PUT", "/api/v1/memories/\(id)", ["title": "T2"]).status == 200)
            #expect(peers.map { $0.memory(id)?.title } == ["T2", "T1", "T1"])
            // Writes that other nodes make under the old title do not reach the renaming node either.
            #expect(try await peers[1].remember("T1", "later") == id)
            for peer in peers { await peer.catchUp() }
            #expect(peers.map { $0.memory(id)?.content } == ["text", "later", "later"])
        }
    }

    @Test func `S5: concurrent stores of one title on two nodes keep different ids`() async throws {
        try await withPeers(2) { peers in
            for peer in peers { peer.inject(PeerFault(.gate)) }
            async let first = peers[0].remember("T", "from A")
            async let second = peers[1].remember("T", "from B")
            try await waitUntil("both have stored the title") { peers.allSatisfy { !$0.receivedPushes.isEmpty } }
            for peer in peers { peer.inject(nil) }
            let (a, b) = (try await first, try await second)
            #expect(a != b && peers[0].memories.map(\.id) == [a] && peers[1].memories.map(\.id) == [b])
            #expect(peers[0].memories.first?.content == peers[1].memories.first?.content)
            #expect(try await peers[1].call("GET", "/api/v1/memories/\(a)").status == 404)
            #expect(try await peers[0].call("DELETE", "/api/v1/memories/\(a)").status == 200)
            #expect(peers[0].memories.isEmpty && peers[1].memories.map(\.id) == [b])
        }
    }

    @Test func `S8: a node that missed a deletion resurrects the memory`() async throws {
        try await withPeers(3) { peers in
            let id = try await peers[0].remember("M")
            try await waitForReplication(peers, "M")
            // Advance the watermarks past M, as on nodes that have been running for a while.
            for peer in peers { await peer.catchUp() }
            peers[2].inject(PeerFault(.error))
            #expect(try await peers[0].call("DELETE", "/api/v1/memories/\(id)").status == 200)
            try await waitUntil("A gives up on C") { peers[0].tasks.isIdle }
            peers[2].inject(nil)
            for peer in peers { await peer.catchUp() }
            #expect(peers.map { $0.memory(id) != nil } == [false, false, true])
            #expect(try await peers[2].call("PUT", "/api/v1/memories/\(id)", ["content": "again"]).status == 200)
            try await waitUntil("it is alive everywhere") { peers.allSatisfy { $0.memory(id) != nil } }
        }
    }

    @Test func `S10: a deletion that missed its quorum cannot be retried`() async throws {
        try await withPeers(3) { peers in
            let id = try await peers[0].remember("M")
            try await waitForReplication(peers, "M")
            for peer in peers[1...] { peer.inject(PeerFault(.error)) }
            let failed = try await peers[0].call("DELETE", "/api/v1/memories/\(id)")
            #expect(failed.status == 503 && failed.json["got"] == 1)
            for peer in peers { peer.inject(nil) }
            #expect(try await peers[0].call("DELETE", "/api/v1/memories/\(id)").status == 404)
            for peer in peers[1...] {
                await peer.catchUp()
                #expect(peer.memory(id) != nil)
            }
        }
    }

    @Test func `S13: a link that a peer skipped counts as acknowledged`() async throws {
        try await withPeers(3) { peers in
            let from = try await peers[0].remember("Y")
            try await waitForReplication(peers, "Y")
            peers[2].inject(PeerFault(.error))
            let to = try await peers[0].remember("X")
            try await waitUntil("A gives up on C") { peers[0].tasks.isIdle }
            peers[2].inject(nil)
            peers[1].inject(PeerFault(.hang))
            let link: JSONValue = ["source_id": .string(from), "target_id": .string(to)]
            #expect(try await peers[0].call("POST", "/api/v1/links", link).status == 201)
            await peers[0].stop()
            #expect(peers[1].links.isEmpty && peers[2].links.isEmpty)
        }
    }

    @Test func `S15: catch-up never fetches rows beyond a full page with one timestamp`() async throws {
        try await withPeers(3, quorum: 1) { peers in
            try peers[2].setPeers([peers[0].url])
            // This fault fails immediately, so the test need not wait for timeouts.
            peers[2].inject(PeerFault(.unauthorized))
            let rows = (1...520).map { index -> JSONValue in ["title": .string("row \(index)"), "content": "c"] }
            #expect(try await peers[0].call("POST", "/api/v1/memories/bulk", .array(rows)).json["created"] == 520)
            try await waitUntil("A gives up on C") { peers[0].tasks.isIdle }
            peers[2].inject(nil)
            for _ in 1...3 { await peers[2].catchUp() }
            #expect(peers.map { $0.memories.count } == [520, 520, 500])
        }
    }

    @Test func `S18: catch-up progress is stored by position in the peer list`() async throws {
        let file = FileManager.default.temporaryDirectory.appendingPathComponent("former-peer-\(Identifier.random())")
            .path
        defer { remove(file) }
        try await withPeers(2, quorum: 0) { others in
            let (b, c) = (others[0], others[1])
            var options = LegacyNodeOptions(port: 0)
            options.quorumWrites = 1
            options.catchupInterval = .zero
            options.file = file
            options.quorumPeers = [b.url, c.url]
            let before = LegacyNode(options)
            try await before.start()
            _ = try await b.push(JSONObject([("memories", [row("new", "N", at: "2026-05-20T12:00:00+00:00").json])]))
            _ = try await c.push(JSONObject([("memories", [row("old", "O", at: "2026-05-20T11:00:00+00:00").json])]))
            c.inject(PeerFault(.unauthorized))
            await before.catchUp()
            await before.stop()
            c.inject(nil)

            options.quorumPeers = [c.url, b.url]
            let after = LegacyNode(options)
            try await after.start()
            await after.catchUp()
            #expect(after.memories.map(\.id) == ["new"], "C is asked for what B's mark leaves")
            await after.stop()
        }
    }

    @Test func `S23: a write that missed its quorum is readable at once and replicates later`() async throws {
        func impatient(_ index: Int, _ options: inout LegacyNodeOptions) {
            if index == 0 { options.quorumTimeout = .milliseconds(200) }
        }
        try await withPeers(3, impatient) { peers in
            peers[0].inject(PeerFault(.cutOff))
            let failed = try await peers[0].call("POST", "/api/v1/memories", ["title": "M", "content": "text"])
            #expect(failed.status == 503 && failed.json["reason"] == "unreachable")
            #expect(try await peers[0].call("GET", "/api/v1/memories").json["count"] == 1)
            try await waitUntil("A gives up") { peers[0].tasks.isIdle }
            peers[0].inject(nil)
            for peer in peers[1...] {
                await peer.catchUp()
                #expect(peer.memory(title: "M")?.content == "text")
            }
        }
    }
}
