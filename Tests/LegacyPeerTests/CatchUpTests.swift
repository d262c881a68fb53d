import JSON
import TestSupport
import Testing

@testable import LegacyPeer

/// Tests catch-up, the only repair mechanism of v0.6.3, including the changes that it misses.
@Suite struct CatchUpTests {
    private static func time(_ second: Int) -> String { "2026-05-20T10:00:\(second < 10 ? "0" : "")\(second)+00:00" }

    /// Inserts rows directly into one node's store, without pushing them to its peers.
    private func fill(_ peer: LegacyNode, _ rows: [PeerMemory]) throws {
        try peer.store { (store) throws(StoreError) in for row in rows { try store.insert(row) } }
    }

    @Test func `a pass requests one page after its watermark and sends no credentials`() async throws {
        try await withPeers(2) { peers in
            try fill(peers[1], [row("a", "A", at: Self.time(1))])
            await peers[0].catchUp()
            try fill(peers[1], [row("b", "B", at: Self.time(2)), row("old", "O", at: Self.time(1))])
            await peers[0].catchUp()
            let calls = peers[1].received
            let first = "/api/v1/sync/since?peer=\(peers[0].senderID)"
            #expect(calls.map(\.target) == [first, first + "&since=2026-05-20T10%3A00%3A01%2B00%3A00"])
            #expect(calls.allSatisfy { $0.header("X-Agent-Id") == nil && $0.header("X-API-Key") == nil })
            // A row that later appears at or below the watermark is never fetched.
            #expect(peers[0].memories.map(\.id) == ["a", "b"])
        }
    }

    @Test func `catch-up repairs only memories`() async throws {
        try await withPeers(2) { peers in
            try fill(peers[1], [row("a", "A"), row("b", "B"), row("c", "C")])
            await peers[0].catchUp()
            try peers[1].store { (store) throws(StoreError) in
                _ = try store.link("a", "b", "related_to")
                _ = store.archive("c", reason: "test")
            }
            await peers[0].catchUp()
            #expect(peers[0].links.isEmpty && peers[0].archive.isEmpty && peers[0].memories.count == 3)
        }
    }

    @Test func `a full page of invalid rows is fetched again on every pass`() async throws {
        try await withPeers(2) { peers in
            // Scenario S16. The valid row has a later timestamp than the invalid ones.
            let bad = (0..<500).map { index in
                row("bad \(index)", "bad \(index)", at: Self.time(1)) { $0.source = "curator" }
            }
            try fill(peers[1], bad + [row("good", "good", at: Self.time(2))])
            for _ in 1...2 { await peers[0].catchUp() }
            #expect(peers[0].memories.isEmpty && Set(peers[1].received.map(\.target)).count == 1)
        }
    }

    @Test func `one future timestamp hides all rows with earlier timestamps`() async throws {
        try await withPeers(2) { peers in
            // Scenario S17.
            try fill(peers[1], [row("future", "F", at: "2026-05-20T11:00:00+00:00")])
            await peers[0].catchUp()
            try fill(peers[1], [row("present", "P", at: "2026-05-20T10:05:00+00:00")])
            await peers[0].catchUp()
            #expect(peers[0].memories.map(\.id) == ["future"])
        }
    }

    @Test func `a failed request leaves the watermark unchanged`() async throws {
        try await withPeers(2) { peers in
            try fill(peers[1], [row("a", "A")])
            peers[1].inject(PeerFault(.unauthorized, times: 1))
            await peers[0].catchUp()
            #expect(peers[0].memories.isEmpty && peers[0].clockRows.isEmpty)
            await peers[0].catchUp()
            #expect(peers[0].memories.map(\.id) == ["a"])
            #expect(
                peers[0].clockRows
                    == [PeerClockRow(agentID: peers[0].senderID, peerID: "peer-0", lastSeenAt: Self.time(0))])
        }
    }

    @Test func `catch-up runs automatically when its interval is set`() async throws {
        func often(_ index: Int, _ options: inout LegacyNodeOptions) {
            options.catchupDelay = .zero
            options.catchupInterval = .milliseconds(20)
        }
        try await withPeers(2, often) { peers in
            try fill(peers[1], [row("a", "A")])
            try await waitUntil("a pass fetches the row") { peers[0].memory("a") != nil }
        }
    }
}
