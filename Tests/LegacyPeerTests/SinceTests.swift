import JSON
import Testing

@testable import LegacyPeer

/// Tests `GET /api/v1/sync/since`, the route through which peers pull from a v0.6.3 node.
@Suite struct SinceTests {
    private func withRows(_ body: (LegacyNode) async throws -> Void) async throws {
        try await withPeers(1, quorum: 0) { peers in
            let rows = [
                row("c", "3", at: "2026-05-20T10:00:02+00:00"), row("a", "1", at: "2026-05-20T10:00:00+00:00"),
                row("b", "2", at: "2026-05-20T10:00:01+00:00") { $0.expiresAt = "2026-05-20T10:00:03+00:00" },
            ]
            _ = try await peers[0].push(JSONObject([("memories", .array(rows.map(\.json)))]))
            try await body(peers[0])
        }
    }

    @Test func `rows strictly after the watermark are returned in time order, including expired ones`() async throws {
        try await withRows { peer in
            let all = try await peer.call("GET", "/api/v1/sync/since")
            #expect(all.json["memories"]?.arrayValue?.compactMap { $0["id"]?.stringValue } == ["a", "b", "c"])
            #expect(all.json["limit"] == 500 && all.json["count"] == 3 && all.json["updated_since"] == .null)
            #expect(all.json["earliest_updated_at"] == "2026-05-20T10:00:00+00:00")
            let later = try await peer.call("GET", "/api/v1/sync/since?since=2026-05-20T10:00:00%2B00:00&limit=1")
            #expect(later.json["memories"]?.arrayValue?.compactMap { $0["id"]?.stringValue } == ["b"])
            #expect(later.json["updated_since"] == "2026-05-20T10:00:00+00:00")
            let none = try await peer.call("GET", "/api/v1/sync/since?limit=0&since=")
            #expect(none.json["count"] == 0 && none.json["latest_updated_at"] == .null)
            #expect(try await peer.call("GET", "/api/v1/sync/since?limit=99999").json["limit"] == 10_000)
        }
    }

    @Test(arguments: ["limit=abc", "limit=-1", "limit=", "limit=1&limit=1"])
    func `an invalid parameter is rejected with a plain-text error`(query: String) async throws {
        try await withRows { peer in
            let reply = try await peer.call("GET", "/api/v1/sync/since?\(query)")
            #expect(reply.status == 400 && reply.text.hasPrefix("Failed to deserialize query string: "))
        }
    }

    @Test func `an unencoded plus sign makes the timestamp invalid`() async throws {
        try await withRows { peer in
            let reply = try await peer.call("GET", "/api/v1/sync/since?since=2026-05-20T10:00:00+00:00")
            #expect(reply.status == 400)
            #expect(reply.json["error"] == "invalid `since` parameter — expected RFC 3339 timestamp")
        }
    }

    @Test func `progress is recorded only for a valid peer id and a non-empty page`() async throws {
        try await withRows { peer in
            let before = peer.clockRows.count
            _ = try await peer.call("GET", "/api/v1/sync/since?peer=host:me")
            _ = try await peer.call("GET", "/api/v1/sync/since?peer=not%20me")
            _ = try await peer.call("GET", "/api/v1/sync/since?peer=host:me&since=2027-01-01T00:00:00Z")
            let rows = peer.clockRows.dropFirst(before)
            #expect(rows.map(\.peerID) == ["host:me"] && rows.first?.lastSeenAt == "2026-05-20T10:00:02+00:00")
        }
    }
}
