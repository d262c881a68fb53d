import Foundation
import JSON
import TestSupport
import Testing

@testable import LegacyPeer

/// Tests the model's injected faults, data file, clock offset and control routes.
@Suite struct FaultTests {
    private static let push = JSONObject([("memories", [row("x", "T").json])])

    private func withFault(_ kind: PeerFault.Kind, _ body: (LegacyNode) async throws -> Void) async throws {
        try await withPeers(1, quorum: 0) { peers in
            peers[0].inject(PeerFault(kind, times: 1))
            try await body(peers[0])
        }
    }

    private func isUnanswered(_ work: () async throws -> PeerReply) async -> Bool {
        do {
            _ = try await work()
            return false
        } catch {
            return error is PeerCallError
        }
    }

    @Test func `a lost response still applies the push`() async throws {
        try await withFault(.lostAnswer) { peer in
            #expect(await isUnanswered { try await peer.push(Self.push) })
            #expect(peer.memories.count == 1)
            // The fault applied to only one request.
            let again = try await peer.push(Self.push)
            #expect(again.status == 200)
        }
    }

    @Test func `a hang blocks a sync request but not client requests`() async throws {
        try await withFault(.hang) { peer in
            let silent = await isUnanswered {
                try await peer.call("GET", "/api/v1/sync/since", timeout: .milliseconds(50))
            }
            #expect(silent)
            let health = try await peer.call("GET", "/api/v1/health")
            #expect(health.json["version"] == "0.6.3")
        }
    }

    @Test func `a fault can delay a push or only its response`() async throws {
        try await withFault(.hold(.milliseconds(400))) { peer in
            let start = ContinuousClock.now
            async let reply = peer.push(Self.push)
            try await waitUntil("the push is applied") { !peer.memories.isEmpty }
            #expect(ContinuousClock.now - start >= .milliseconds(400))
            #expect(try await reply.counters == ["applied": 1])
        }
        try await withFault(.slowAnswer(.seconds(60))) { peer in
            let pushing = Task { try await peer.push(Self.push) }
            try await waitUntil("it is applied before the response") { peer.memories.count == 1 }
            await peer.stop()
            await #expect(throws: PeerCallError.self) { try await pushing.value }
        }
        try await withFault(.slowAnswer(.milliseconds(100))) { peer in
            let start = ContinuousClock.now
            let reply = try await peer.push(Self.push)
            #expect(reply.counters == ["applied": 1])
            #expect(ContinuousClock.now - start >= .milliseconds(100))
        }
    }

    @Test func `the control routes inject faults, shift the clock and return the state`() async throws {
        try await withPeers(1, quorum: 0) { peers in
            let peer = peers[0]
            #expect(try await peer.call("POST", "/_test/fault", ["fault": "error", "times": 1]).status == 200)
            #expect(try await peer.push(Self.push).status == 500)
            #expect(try await peer.push(Self.push).status == 200)
            #expect(try await peer.call("POST", "/_test/fault", ["fault": "rain"]).status == 422)
            #expect(try await peer.call("POST", "/_test/fault", ["fault": "none"]).status == 200)
            let clock = try await peer.call("POST", "/_test/clock", ["offset_secs": 86_400_000])
            #expect(clock.json["now"]?.stringValue?.isBytewise(greaterThan: "2028") == true)
            let state = try await peer.call("GET", "/_test/state")
            #expect(state.json["memories"]?.arrayValue?.count == 1)
            let calls = try await peer.call("GET", "/_test/received")
            #expect(calls.json["received"]?.arrayValue?.count == 2)
            #expect(try await peer.call("GET", "/api/v1/recall").status == 404)
        }
    }

    @Test func `a restarted node recovers its rows despite a partial last line`() async throws {
        let file = FileManager.default.temporaryDirectory.appendingPathComponent("former-peer-\(Identifier.random())")
            .path
        defer { remove(file) }
        var options = LegacyNodeOptions(port: 0)
        options.file = file
        let before = LegacyNode(options)
        try await before.start()
        let one = try await before.remember("one")
        let two = try await before.remember("two")
        let three = try await before.remember("three")
        let link = PeerLink(sourceID: one, targetID: two, relation: "related_to", createdAt: "")
        _ = try await before.push(
            JSONObject([
                ("links", [link.json]),
                ("archives", [.string(three)]), ("memories", [row("gone", "gone").json]), ("deletions", ["gone"]),
                ("namespace_meta", [["namespace": "ops", "standard_id": .string(one)]]),
            ]))
        await before.stop()
        let handle = try #require(FileHandle(forWritingAtPath: file))
        try handle.seekToEnd()
        try handle.write(contentsOf: Data(#"{"table":"memor"#.utf8))
        try handle.close()

        let after = LegacyNode(options)
        try await after.start()
        #expect(after.memories == before.memories && after.memories.count == 2)
        #expect(after.archive == before.archive && after.archive.count == 1)
        #expect(after.links == before.links && after.links.count == 1)
        #expect(after.standards == before.standards && after.clockRows == before.clockRows)
        await after.stop()
    }
}
