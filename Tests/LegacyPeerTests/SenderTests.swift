import JSON
import Synchronization
import TestSupport
import Testing

@testable import LegacyPeer

/// Tests the pushes that a node sends for client writes, and the responses that the client receives.
@Suite struct SenderTests {
    /// Returns the idempotency key and body of the last push that `peer` received, without the fields common to all
    /// pushes.
    private func lastPush(_ peer: LegacyNode, from sender: LegacyNode) throws -> (key: String?, fields: JSONObject) {
        let call = try #require(peer.receivedPushes.last)
        #expect(call.header("X-Agent-Id") == nil && call.header("X-API-Key") == nil)
        #expect(call.header("Content-Type") == "application/json")
        var body = try #require(call.json.objectValue)
        #expect(body["sender_agent_id"] == .string(sender.senderID) && body["dry_run"] == false)
        #expect(body["memories"]?.arrayValue != nil)
        if body["memories"] == [] { body["memories"] = nil }
        body["sender_agent_id"] = nil
        body["dry_run"] = nil
        return (call.header("Idempotency-Key"), body)
    }

    /// For tests in which something must happen before the second attempt, however slow the machine is.
    private func delaySecondAttempt(_ index: Int, _ options: inout LegacyNodeOptions) {
        options.retryPause = .seconds(60)
    }

    @Test func `each kind of change is pushed in its own list with an idempotency key`() async throws {
        try await withPeers(2) { peers in
            let (a, b) = (peers[0], peers[1])
            let one = try await a.remember("one", "text", JSONObject([("priority", 7)]))
            var push = try lastPush(b, from: a)
            #expect(push.key == one && push.fields["memories"]?.arrayValue?.first?["priority"] == 7)
            #expect(push.fields.count == 1)
            let two = try await a.remember("two")

            let link: JSONValue = ["source_id": .string(one), "target_id": .string(two), "relation": "contradicts"]
            #expect(try await a.call("POST", "/api/v1/links", link).status == 201)
            push = try lastPush(b, from: a)
            // The header contains a non-ASCII arrow, encoded as UTF-8.
            #expect(push.key == "\(one)\u{2192}\(two)")
            #expect(push.fields["links"]?.arrayValue?.first?.objectValue?.count == 4 && push.fields.count == 1)
            #expect(b.links.count == 1)

            #expect(try await a.call("POST", "/api/v1/archive", ["ids": [.string(two), "none"]]).json["count"] == 1)
            push = try lastPush(b, from: a)
            #expect(push.key == two && push.fields == JSONObject([("archives", [.string(two)])]))
            #expect(try await a.call("POST", "/api/v1/archive/\(two)/restore").status == 200)
            push = try lastPush(b, from: a)
            #expect(push.key == two && push.fields == JSONObject([("restores", [.string(two)])]))

            let both: JSONValue = ["ids": [.string(one), .string(two)], "title": "sum", "summary": "both"]
            let sum = try await a.call("POST", "/api/v1/consolidate", both)
            push = try lastPush(b, from: a)
            #expect(sum.status == 201 && push.key == sum.json["id"]?.stringValue)
            #expect(push.fields["deletions"] == both["ids"] && push.fields["memories"]?.arrayValue?.count == 1)

            let id = try #require(push.key)
            #expect(try await a.call("DELETE", "/api/v1/memories/\(id)").json == ["deleted": true])
            push = try lastPush(b, from: a)
            #expect(push.key == id && push.fields == JSONObject([("deletions", [.string(id)])]))
            #expect(a.memories.isEmpty && b.memories.isEmpty)
        }
    }

    @Test func `standards, pending actions and decisions are pushed`() async throws {
        try await withPeers(2) { peers in
            let (a, b) = (peers[0], peers[1])
            let policy: JSONValue = ["governance": ["write": "approve"]]
            #expect(try await a.call("POST", "/api/v1/namespaces/ops%2Feu/standard", policy).status == 201)
            var push = try lastPush(b, from: a)
            #expect(push.key == "ops/eu" && push.fields["namespace_meta"]?.arrayValue?.count == 1)
            #expect(a.standards.map(\.standardID) == b.standards.map(\.standardID) && b.standards.count == 1)

            let request: JSONValue = ["title": "rota", "content": "week 12", "namespace": "ops/eu"]
            let queued = try await a.call("POST", "/api/v1/memories", request)
            #expect(queued.status == 202 && queued.json["action"] == "store")
            let id = try #require(queued.json["pending_id"]?.stringValue)
            push = try lastPush(b, from: a)
            #expect(push.key == id && push.fields["pendings"]?.arrayValue?.first?["status"] == "pending")

            let approved = try await a.call(
                "POST", "/api/v1/pending/\(id)/approve", headers: [PeerHeader("X-Agent-Id", "alice")])
            #expect(approved.status == 200 && approved.json["decided_by"] == "alice")
            let decisions = b.receivedPushes.compactMap { $0.json["pending_decisions"] }
            #expect(decisions == [[["id": .string(id), "approved": true, "decider": "alice"]]])
            // The resulting memory is pushed next, although B has already created it under another id.
            push = try lastPush(b, from: a)
            #expect(push.key == approved.json["memory_id"]?.stringValue)
            let made = try #require(b.memory(title: "rota", namespace: "ops/eu"))
            #expect(made.id != push.key && a.memory(title: "rota", namespace: "ops/eu")?.id == push.key)

            #expect(try await a.call("DELETE", "/api/v1/namespaces/ops%2Feu/standard").json["cleared"] == true)
            push = try lastPush(b, from: a)
            #expect(push.key == "ops/eu" && push.fields == JSONObject([("namespace_meta_clears", ["ops/eu"])]))
        }
    }

    @Test func `registrations, messages and promotions are pushed as memories`() async throws {
        try await withPeers(2) { peers in
            let id = try await peers[0].remember("T")
            let agent: JSONValue = ["agent_id": "alice", "agent_type": "ai:model-1"]
            let message: JSONValue = ["target_agent_id": "bob", "title": "Hi", "content": "text"]
            for (path, body) in [("memories/\(id)/promote", nil), ("agents", agent), ("notify", message)] {
                let reply = try await peers[0].call("POST", "/api/v1/\(path)", body)
                #expect((200...201).contains(reply.status))
                let push = try lastPush(peers[1], from: peers[0])
                #expect(push.key == reply.json["id"]?.stringValue)
                #expect(push.fields["memories"]?.arrayValue?.count == 1 && push.fields.count == 1)
            }
            #expect(peers[0].memories == peers[1].memories)
        }
    }

    // MARK: counting

    @Test func `a rejected push is attempted twice and reported as a timeout`() async throws {
        try await withPeers(2) { peers in
            peers[1].inject(PeerFault(.unauthorized))
            let reply = try await peers[0].call("POST", "/api/v1/memories", ["title": "T", "content": "text"])
            #expect(reply.status == 503 && reply.headers.contains(PeerHeader("retry-after", "2")))
            #expect(reply.json == ["error": "quorum_not_met", "got": 1, "needed": 2, "reason": "timeout"])
            #expect(peers[1].receivedPushes.count == 2)
            #expect(peers[0].memories.count == 1, "the local write stays")
        }
    }

    @Test func `a peer that is down is reported as a timeout well before the deadline`() async throws {
        try await withPeers(2) { peers in
            await peers[1].stop()
            let start = ContinuousClock.now
            let reply = try await peers[0].call("POST", "/api/v1/memories", ["title": "T", "content": "text"])
            #expect(reply.status == 503 && reply.json["reason"] == "timeout")
            let elapsed = ContinuousClock.now - start
            #expect(elapsed >= .milliseconds(250) && elapsed < .seconds(15))
        }
    }

    @Test(arguments: [
        (200, "no JSON", true, 1), (204, "", true, 1), (200, #"{"ids":[]}"#, true, 1),
        (200, #"{"ids":["M"]}"#, true, 1),
        (200, #"{"skipped":1}"#, true, 1), (200, #"{"ids":["other"]}"#, false, 1), (404, "{}", false, 2),
    ])
    func `any 2xx response is an acknowledgement unless it lists other ids`(
        status: Int, body: String, isAcknowledged: Bool, attempts: Int
    ) async throws {
        try await withPeers(1) { peers in
            let tasks = TaskTracker()
            let counter = Mutex(0)
            let other = try await PeerServer(host: "127.0.0.1", port: 0, tasks: tasks) { _ in
                counter.withLock { $0 += 1 }
                return .reply(.text(status, body))
            }
            try peers[0].setPeers(["http://127.0.0.1:\(other.port)"])
            let outcome = await peers[0].broadcast(.delete("M"))
            await other.stop()
            if case .met(let acknowledgements) = outcome {
                #expect(isAcknowledged && acknowledgements == 2)
            } else {
                #expect(!isAcknowledged)
            }
            #expect(counter.withLock { $0 } == attempts)
        }
    }

    @Test func `the second attempt recovers from one failure`() async throws {
        try await withPeers(2) { peers in
            peers[1].inject(PeerFault(.error, times: 1))
            try await peers[0].remember("T")
            #expect(peers[1].receivedPushes.count == 2 && peers[1].memories.count == 1)
        }
    }

    @Test func `peers that never respond are reported as unreachable`() async throws {
        try await withPeers(3, quorum: 3, timeout: .milliseconds(150), delaySecondAttempt) { peers in
            for peer in peers[1...] { peer.inject(PeerFault(.hang)) }
            let reply = try await peers[0].call("POST", "/api/v1/memories", ["title": "T", "content": "text"])
            #expect(reply.json == ["error": "quorum_not_met", "got": 1, "needed": 3, "reason": "unreachable"])
        }
    }

    @Test func `a partial quorum at the deadline is reported as a timeout`() async throws {
        // The timeout is long enough for one peer to respond, even on a busy machine.
        try await withPeers(3, quorum: 3, timeout: .seconds(3)) { peers in
            peers[2].inject(PeerFault(.hang))
            let reply = try await peers[0].call("POST", "/api/v1/memories", ["title": "T", "content": "text"])
            #expect(reply.json == ["error": "quorum_not_met", "got": 2, "needed": 3, "reason": "timeout"])
        }
    }

    @Test func `a quorum of one still waits for a peer or the deadline`() async throws {
        try await withPeers(2, quorum: 1, timeout: .milliseconds(150)) { peers in
            peers[1].inject(PeerFault(.hang))
            let start = ContinuousClock.now
            let reply = try await peers[0].call("POST", "/api/v1/memories", ["title": "T", "content": "text"])
            #expect(reply.status == 201 && reply.json["quorum_acks"] == 1)
            #expect(ContinuousClock.now - start >= .milliseconds(150))
        }
    }

    @Test func `deliveries continue after their request ends, but not after the node stops`() async throws {
        try await withPeers(3) { peers in
            peers[2].inject(PeerFault(.error, times: 1))
            try await peers[0].remember("T")
            try await waitUntil("the second attempt arrives after the answer") { peers[2].memories.count == 1 }
        }
        try await withPeers(3, delaySecondAttempt) { peers in
            peers[2].inject(PeerFault(.error, times: 1))
            try await peers[0].remember("U")
            try await waitUntil("the first attempt arrives") { !peers[2].receivedPushes.isEmpty }
            await peers[0].stop()
            #expect(peers[2].receivedPushes.count == 1 && peers[2].memory(title: "U") == nil)
        }
    }

    @Test func `bulk rows share a timestamp and are pushed individually, then again as a batch`() async throws {
        try await withPeers(2) { peers in
            try await peers[0].remember("row 3", "old")
            let rows = (1...9).map { index -> JSONValue in ["title": .string("row \(index)"), "content": "new"] }
            let bad: JSONValue = ["title": "", "content": "c"]
            let reply = try await peers[0].call("POST", "/api/v1/memories/bulk", .array(rows + [bad]))
            #expect(reply.json["created"] == 9 && reply.json["errors"]?.arrayValue?.count == 1)
            #expect(Set(peers[0].memories.map(\.updatedAt)).count == 1)
            let batch = try #require(peers[1].receivedPushes.last)
            #expect(batch.header("X-Catchup") == "bulk" && batch.header("Idempotency-Key") == nil)
            #expect(batch.json["memories"]?.arrayValue?.count == 9 && peers[1].receivedPushes.count == 11)
            // The merged row was pushed under an id that no node stores.
            let ids = Set(batch.json["memories"]?.arrayValue?.compactMap { $0["id"]?.stringValue } ?? [])
            #expect(ids.subtracting(peers[0].memories.map(\.id)).count == 1)

            peers[1].inject(PeerFault(.error))
            let failed = try await peers[0].call("POST", "/api/v1/memories/bulk", [["title": "T", "content": "c"]])
            #expect(failed.status == 200 && failed.json["created"] == 1)
            let errors = failed.json["errors"]?.arrayValue?.compactMap(\.stringValue) ?? []
            #expect(errors.count == 2 && errors.last == "catchup to peer-0: http 500")
            #expect(errors.first?.hasSuffix(": quorum not met (got 1, need 2, reason InFlight)") == true)
        }
    }

    @Test func `a duplicate peer URL is rejected`() throws {
        var options = LegacyNodeOptions()
        options.quorumPeers = ["http://a:1/", "http://A:1"]
        #expect(throws: LegacyNodeError.self) { try options.peers() }
        options.quorumPeers = ["http://a:1//", " http://b:1"]
        #expect(try options.peers() == ["http://a:1", "http://b:1"])
    }
}
