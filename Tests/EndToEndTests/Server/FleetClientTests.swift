import Foundation
import JSON
import Posix
import Testing

/// The commands that a fleet serves one shard at a time visit every shard.
@Suite struct FleetClientTests {
    @Test func `import, export, forget, the archive, the audit and erasure cover all shards`() async throws {
        try await ProcessFixture.run { fixture in
            let root = try await fixture.startNode(1)
            try await fixture.startNode(2)
            let at = "--endpoints \(fixture.http(1))"
            try await fixture.expect(0, "fleet add s2 \(fixture.http(2)) \(at)")
            try await fixture.expect(0, "retention --stream-changes 54321 \(at)")
            let limits = try await fixture.client(2).document("GET", "/api/v2/retention")
            #expect(limits["stream_changes"] == 54321, "a shard that owns nothing gets the limits too")
            try await fixture.expect(0, "fleet place far --shard s2 \(at)")
            let time = #""created_at":"2026-01-01T00:00:00Z""#
            let memories = ["near1", "far1", "far2", "near2"].map {
                #"{"id":"\#($0)","title":"\#($0)","content":"lantern","namespace":"\#($0.dropLast())","#
                    + #""tier":"long",\#(time),"updated_at":"2026-01-01T00:00:00Z"}"#
            }
            let links = [("far1", "far2"), ("near1", "far1")].map {
                #"{"source_id":"\#($0.0)","target_id":"\#($0.1)","relation":"related_to",\#(time)}"#
            }
            try #"{"memories":[\#(memories.joined(separator: ","))],"links":[\#(links.joined(separator: ","))]}"#
                .write(toFile: fixture.path + "/in.json", atomically: false, encoding: .utf8)
            try await fixture.expect(
                1, "import in.json \(at)", says: "imported 4 memories and 1 links", "joins the shards s1 and s2")
            try await fixture.expect(0, "export \(at)", says: #""count": 4"#, #""near2""#, #""target_id": "far2""#)
            func expectDenial(of removal: String) async throws {
                let client = fixture.client(1)
                let rule = JSONObject([("namespace", "far"), ("governance", ["write": "any", "delete": "approve"])])
                _ = try await client.document("POST", "/api/v1/namespaces", body: rule)
                try await fixture.expect(1, "\(removal) --agent-id stranger \(at)")
                _ = try await client.document("DELETE", "/api/v1/namespaces?namespace=far")
            }
            try await expectDenial(of: "forget --pattern lantern")
            try await fixture.expect(0, "forget --pattern lantern \(at)", says: "forgot 4 memories")
            try await expectDenial(of: "archive purge")
            try await fixture.expect(0, "archive stats \(at)", says: "archived: 4 total")
            try await fixture.expect(0, "archive list --limit 3 --offset 1 --json \(at)", says: #""count":3"#)
            try await fixture.expect(0, "audit --limit 1 \(at)", says: "SHARD", "--before s1:")
            try await fixture.expect(0, "erase far1 --yes \(at)", says: "erased: far1", "of shard s2")
            try await fixture.expect(0, "archive purge --dry-run \(at)", says: "would purge 3", "(ns=")
            try await fixture.expect(0, "archive purge \(at)", says: "purged 3")

            let other = "--endpoints \(fixture.http(2))"
            try await fixture.expect(0, "store -n far -T kept -c lantern \(other)")
            root.child.send(SIGKILL)
            _ = await root.ended()
            for read in ["recall lantern", "search lantern", "list", "stats", "namespaces"] {
                try await fixture.expect(0, "\(read) --partial \(other)", says: "far", "did not answer: s1")
            }
        }
    }
}
