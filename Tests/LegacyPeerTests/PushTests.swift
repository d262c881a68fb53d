import JSON
import Testing

@testable import LegacyPeer

/// Tests the effects of a push and its response, over HTTP.
@Suite struct PushTests {
    private static let time = "2026-05-20T10:00:00+00:00"

    private func withPeer(_ body: (LegacyNode) async throws -> Void) async throws {
        try await withPeers(1, quorum: 0) { peers in try await body(peers[0]) }
    }

    // MARK: counters

    @Test func `each kind of item has a counter, and the response includes every field`() async throws {
        try await withPeer { peer in
            let link = PeerLink(sourceID: "a", targetID: "b", relation: "supersedes", createdAt: Self.time)
            let pending = PeerPending(
                id: "p", actionType: "delete", memoryID: "c", namespace: "global", payload: [:], requestedBy: "bob",
                requestedAt: Self.time)
            let standard = PeerStandard(namespace: "ops", standardID: "a", updatedAt: "")
            let reply = try await peer.push(
                JSONObject([
                    ("memories", .array(["a", "b", "c", "d", "e"].map { row($0, "title \($0)").json })),
                    ("deletions", ["d", "d"]), ("archives", ["e"]), ("restores", ["e"]), ("links", [link.json]),
                    ("pendings", [pending.json]),
                    ("pending_decisions", [["id": "p", "approved": true, "decider": "al"]]),
                    ("namespace_meta", [standard.json]), ("namespace_meta_clears", ["ops", "ops"]),
                ]))
            #expect(reply.status == 200)
            #expect(
                reply.counters == [
                    "applied": 5, "deleted": 1, "archived": 1, "restored": 1, "links_applied": 1, "pendings_applied": 1,
                    "pending_decisions_applied": 1, "namespace_meta_applied": 1, "namespace_meta_cleared": 1, "noop": 2,
                ])
            #expect(reply.json.objectValue?.count == 14)
            #expect(reply.json["ids"] == nil && reply.json["dry_run"] == false)
            // The approval was executed here.
            #expect(peer.memories.map(\.id).sorted() == ["a", "b", "e"])
            #expect(peer.links.first?.createdAt != Self.time, "a receiver stamps links itself")
        }
    }

    @Test func `a row that loses the merge counts as applied, and only invalid items are skipped`() async throws {
        try await withPeer { peer in
            let old = row("x", "T", "old", at: "2020-01-01T00:00:00Z")
            let bad = row("y", "U") { $0.source = "curator" }
            let renamed = row("x", "V")
            let reply = try await peer.push(
                JSONObject([
                    ("memories", .array([row("x", "T", "new"), old, bad, renamed].map(\.json))),
                    ("links", [["source_id": "x", "target_id": "none", "relation": "related_to", "created_at": ""]]),
                    ("deletions", ["", "unknown"]),
                ]))
            #expect(reply.status == 200 && reply.counters == ["applied": 2, "skipped": 4, "noop": 1])
            #expect(peer.memories.map(\.content) == ["new"])
        }
    }

    @Test func `a dry run writes nothing, including the clock table`() async throws {
        try await withPeer { peer in
            let reply = try await peer.push(
                JSONObject([
                    ("memories", [row("x", "T").json, row("y", "").json]), ("deletions", ["z"]), ("dry_run", true),
                ]))
            #expect(reply.counters == ["noop": 2, "skipped": 1] && reply.json["dry_run"] == true)
            #expect(peer.memories.isEmpty && peer.clockRows.isEmpty)
        }
    }

    @Test func `each push without an agent id header adds a new clock row`() async throws {
        try await withPeer { peer in
            let body = JSONObject([("memories", [row("x", "T").json])])
            for _ in 1...2 {
                let reply = try await peer.push(body)
                #expect(reply.json["receiver_clock"] == ["entries": ["host:elsewhere": .string(Self.time)]])
                #expect(reply.json["receiver_agent_id"]?.stringValue?.hasPrefix("anonymous:req-") == true)
            }
            #expect(peer.clockRows.count == 2)
            // The caller's header is used as the id of the receiver.
            let reply = try await peer.push(body, headers: [PeerHeader("X-Agent-Id", "me")])
            #expect(reply.json["receiver_agent_id"] == "me")
            // A push without memories adds no clock row.
            _ = try await peer.push(JSONObject([("deletions", ["x"])]))
            #expect(peer.clockRows.count == 3)
        }
    }

    // MARK: refusals

    @Test func `one malformed element rejects the whole push`() async throws {
        try await withPeer { peer in
            let changes: [(String, JSONValue?)] = [
                ("tier", "huge"), ("tags", nil), ("priority", "5"), ("priority", 5.0), ("created_at", nil),
            ]
            for (key, value) in changes {
                var broken = try #require(row("y", "U").json.objectValue)
                broken[key] = value
                let reply = try await peer.push(JSONObject([("memories", [row("x", "T").json, .object(broken)])]))
                #expect(reply.status == 422, "\(key)")
                #expect(reply.text.hasPrefix("Failed to deserialize the JSON body into the target type: memories[1]"))
            }
            #expect(peer.memories.isEmpty)
        }
    }

    @Test func `the request is validated in the same order as in v0_6_3`() async throws {
        try await withPeer { peer in
            func send(_ body: String, type: String? = "application/json") async throws -> PeerReply {
                try await PeerCall.send(
                    "POST", peer.url + "/api/v1/sync/push",
                    headers: type.map { [PeerHeader("Content-Type", $0)] } ?? [],
                    body: Array(body.utf8), timeout: .seconds(10))
            }
            #expect(try await send("{", type: nil).status == 415)
            #expect(try await send("{", type: "text/plain").status == 415)
            let malformed = try await send("{}}", type: "application/json; charset=utf-8")
            #expect(malformed.status == 400 && malformed.text.hasPrefix("Failed to parse the request body as JSON: "))
            #expect(malformed.headers.contains(PeerHeader("content-type", "text/plain; charset=utf-8")))
            #expect(try await send("{}").status == 422)
            #expect(try await send(String(repeating: " ", count: 2 * 1024 * 1024 + 1)).status == 413)
            // The sender is validated before the list lengths, and the lengths before the header.
            let many = JSONValue.array(Array(repeating: "x", count: 1001))
            let header = [PeerHeader("X-Agent-Id", "no spaces")]
            let both = JSONObject([("sender_agent_id", "a b"), ("deletions", many)])
            let sender = try await peer.push(both, headers: header)
            #expect(sender.status == 400)
            #expect(sender.json["error"]?.stringValue?.hasPrefix("invalid sender_agent_id: ") == true)
            let capped = try await peer.push(JSONObject([("deletions", many), ("restores", many)]), headers: header)
            #expect(capped.status == 400 && capped.json == ["error": "sync_push limited to 1000 deletions per request"])
            let named = try await peer.push(JSONObject(), headers: header)
            #expect(named.status == 400 && named.json["error"]?.stringValue?.hasPrefix("invalid x-agent-id: ") == true)
        }
    }

    @Test func `a node with an API key requires it on every API route except health`() async throws {
        try await withPeers(1, quorum: 0, { $1.apiKey = "secret" }) { peers in
            let peer = peers[0]
            let refused = try await peer.push(JSONObject())
            #expect(refused.status == 401 && refused.json == ["error": "missing or invalid API key"])
            #expect(try await peer.push(JSONObject(), headers: [PeerHeader("X-API-Key", "secret")]).status == 200)
            #expect(try await peer.call("GET", "/api/v1/sync/since?api_key=secret").status == 200)
            #expect(try await peer.call("GET", "/api/v1/health").status == 200)
        }
    }

    // MARK: other kinds

    @Test func `a restore needs an archived copy, no live row and a free title`() async throws {
        try await withPeer { peer in
            peer.setClockOffset(.seconds(3600))
            _ = try await peer.push(JSONObject([("memories", [row("x", "T").json])]))
            _ = try await peer.push(JSONObject([("archives", ["x"])]))
            #expect(peer.archive.first?.reason == "sync_push" && peer.memories.isEmpty)
            // The memory is pushed again, so it is both live and archived.
            _ = try await peer.push(JSONObject([("memories", [row("x", "T").json])]))
            #expect(try await peer.push(JSONObject([("restores", ["x"])])).counters == ["skipped": 1])
            _ = try await peer.push(JSONObject([("deletions", ["x"]), ("memories", [row("y", "U").json])]))
            #expect(
                try await peer.push(JSONObject([("restores", ["x", "x"])])).counters == ["restored": 1, "noop": 1])
            let restored = try #require(peer.memory("x"))
            #expect(restored.tier == .long && restored.expiresAt == nil)
            let stamp = try #require(TimeText.seconds(restored.updatedAt))
            let ahead = stamp - TimeText.machineNanoseconds() / 1_000_000_000
            #expect((3500...3700).contains(ahead), "stamped by this node's own clock")
        }
    }

    @Test func `a stale copy of a pending action reverts its decision`() async throws {
        try await withPeer { peer in
            let pending = PeerPending(
                id: "p", actionType: "store", namespace: "global", payload: row("from", "T").json, requestedBy: "bob",
                requestedAt: Self.time)
            let decision: JSONValue = [["id": "p", "approved": true, "decider": "anybody"]]
            // The action is unknown here, so nothing happens, but the sender treats the response as an acknowledgement.
            #expect(try await peer.push(JSONObject([("pending_decisions", decision)])).counters == ["noop": 1])
            _ = try await peer.push(JSONObject([("pendings", [pending.json]), ("pending_decisions", decision)]))
            let made = try #require(peer.memory(title: "T"))
            #expect(made.id != "from" && made.createdAt != Self.time, "every node makes a row of its own")
            #expect(peer.pendings.first?.status == "approved")
            _ = try await peer.push(JSONObject([("pendings", [pending.json])]))
            #expect(peer.pendings.first?.status == "pending")
        }
    }

    @Test func `a decision is recorded even if its action fails`() async throws {
        try await withPeer { peer in
            let pendings = ["promote", "store", "delete"].map { action in
                PeerPending(
                    id: action, actionType: action, memoryID: "none", namespace: "global", payload: [:],
                    requestedBy: "bob", requestedAt: Self.time)
            }
            let decisions = pendings.map { pending -> JSONValue in
                ["id": .string(pending.id), "approved": true, "decider": "a"]
            }
            let push = JSONObject([
                ("pendings", .array(pendings.map(\.json))), ("pending_decisions", .array(decisions)),
            ])
            let reply = try await peer.push(push)
            #expect(reply.counters == ["pendings_applied": 3, "pending_decisions_applied": 3])
            #expect(peer.memories.isEmpty && peer.pendings.allSatisfy { $0.status == "approved" })
        }
    }

    @Test func `a repeated push reverts the changes made in between`() async throws {
        try await withPeer { peer in
            let rows: JSONValue = [row("x", "T").json, row("y", "U").json]
            let link = PeerLink(sourceID: "x", targetID: "y", relation: "related_to", createdAt: Self.time)
            let links = JSONObject([("links", [link.json])])
            _ = try await peer.push(JSONObject([("memories", rows)]))
            for _ in 1...2 { #expect(try await peer.push(links).counters == ["links_applied": 1]) }
            let ends: JSONValue = ["source_id": "x", "target_id": "y"]
            #expect(try await peer.call("DELETE", "/api/v1/links", ends).json == ["deleted": true])
            _ = try await peer.push(links)
            #expect(peer.links.count == 1)

            let deletion = JSONObject([("deletions", ["x"])])
            _ = try await peer.push(deletion)
            _ = try await peer.push(JSONObject([("memories", rows)]))
            #expect(try await peer.push(deletion).counters == ["deleted": 1])
            #expect(peer.memory("x") == nil && peer.links.isEmpty)
        }
    }

    @Test func `a standard needs its memory, the last arrival wins, and its parent is inferred`() async throws {
        try await withPeer { peer in
            func entry(_ namespace: String, _ id: String, parent: String? = nil) -> JSONValue {
                PeerStandard(namespace: namespace, standardID: id, parentNamespace: parent, updatedAt: Self.time).json
            }
            _ = try await peer.push(JSONObject([("memories", [row("x", "T").json, row("y", "U").json])]))
            let entries = [
                entry("a", "x"), entry("a-b-c", "x"), entry("a-b-c", "y"), entry("b", "none"),
                entry("c", "x", parent: "c"),
            ]
            let reply = try await peer.push(JSONObject([("namespace_meta", .array(entries))]))
            #expect(reply.counters == ["namespace_meta_applied": 3, "skipped": 2])
            #expect(peer.standards.map(\.standardID) == ["x", "y"] && peer.standards.last?.parentNamespace == "a")
            _ = try await peer.push(JSONObject([("deletions", ["x"])]))
            #expect(peer.standards.map(\.namespace) == ["a-b-c"], "a standard goes with its memory")
        }
    }
}
