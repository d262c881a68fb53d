import Client
import ClusterTools
import Foundation
import JSON
import Posix
import TestSupport
import Testing

@testable import Import
@testable import LegacyPeer

/// Cases in which a sync by v0.6.3 loses rows and `mneme sync-daemon` does not.
@Suite(.serialized) struct SyncDaemonTests {
    private let early = "2026-01-01T00:00:00+00:00"

    @Test func `rows with one timestamp all sync in both directions, however small the page is`() async throws {
        try await SyncFixture.run { fixture in
            for number in 0..<7 { try fixture.peer.insertRow("p\(number)", "theirs \(number)", at: early) }
            try fixture.peer.insertRow("later", "theirs later", at: "2026-01-01T00:00:01+00:00")
            let ours = (0..<7).map { number -> JSONValue in
                ["title": .string("ours \(number)"), "content": "c", "tier": "long"]
            }
            try await fixture.send("POST", "/api/v1/memories/bulk", .array(ours))
            var sync = try fixture.start(batchSize: 3)
            let result = try await sync.cycle()
            #expect(result.pulled == 8 && result.pushed == 7)
            #expect(try await fixture.titles().count == 15)
            #expect(fixture.peer.titles.count == 15)
        }
    }

    @Test func `rejected rows do not block the other rows`() async throws {
        try await SyncFixture.run { fixture in
            for number in 0..<5 { try fixture.peer.insertRow("bad\(number)", "\u{1} \(number)", at: early) }
            try fixture.peer.insertRow("odd", "from the curator", at: early) { $0.source = "curator" }
            try fixture.peer.insertRow("good", "good", at: "2026-01-02T00:00:00+00:00")
            var sync = try fixture.start(batchSize: 2)
            #expect(try await sync.cycle().pulled == 2)
            #expect(try await fixture.titles() == ["from the curator", "good"])
            #expect(try await fixture.memory("odd")?.fields["metadata"]?["original_source"] == "curator")
            #expect(try await sync.cycle().pulled == 0)
        }
    }

    @Test func `a row from a clock that ran ahead does not hide later rows`() async throws {
        try await SyncFixture.run { fixture in
            var sync = try fixture.start()
            fixture.peer.setClockOffset(.seconds(3600))
            try fixture.peer.insertRow("ahead", "ahead", at: fixture.peer.now)
            #expect(try await sync.cycle().pulled == 1)
            fixture.peer.setClockOffset(.zero)
            try fixture.peer.insertRow("after", "after", at: fixture.peer.now)
            #expect(try await sync.cycle().pulled == 1)
            #expect(try await fixture.titles() == ["ahead", "after"])
        }
    }

    @Test func `a first push does not hide rows from a slower clock, and a full pass finds old rows`() async throws {
        try await SyncFixture.run { fixture in
            _ = try await fixture.real.store("first", through: 0)
            var sync = try fixture.start()
            #expect(try await sync.cycle().pushed == 1)
            fixture.peer.setClockOffset(.seconds(-5))
            try fixture.peer.insertRow("slow", "slow", at: fixture.peer.now)
            #expect(try await sync.cycle().pulled == 1)
            try fixture.peer.insertRow("old", "imported", at: early)
            #expect(try await sync.cycle().pulled == 0)
            var patient = try fixture.start(wholePause: .zero)
            #expect(try await patient.cycle().pulled == 1)
            try fixture.peer.insertRow("older", "imported too", at: early)
            // The pause between full passes is twenty times the duration of the last one.
            try await waitUntil("the next full pass runs") { try await patient.cycle().pulled == 1 }
            #expect(try await fixture.titles() == ["first", "slow", "imported", "imported too"])
        }
    }

    @Test func `no row is sent back to its origin or sent twice`() async throws {
        try await SyncFixture.run { fixture in
            try fixture.peer.insertRow("p", "theirs", at: early) { $0.priority = 9 }
            // With equal timestamps, each store keeps its own content.
            try fixture.peer.insertRow("tie", "tie", at: early)
            let tie = PeerMemory(id: "tie", title: "tie", content: "another", at: early, tier: .long)
            try await fixture.send(
                "POST", "/api/v1/sync/push", ["sender_agent_id": "test", "memories": .array([tie.json])])
            let ours = try await fixture.real.store("ours", through: 0)
            var sync = try fixture.start()
            _ = try await sync.cycle()
            _ = try await sync.cycle()
            #expect(
                !fixture.peer.receivedPushes.contains {
                    String(decoding: $0.body, as: UTF8.self).contains("content of theirs")
                })
            fixture.peer.clearReceived()
            // A new node writes a few entries of its own.
            try await waitUntil("a round of cycles adds no entry") {
                let applied = try await fixture.real.client.status(of: 0).appliedIndex
                for _ in 0..<3 {
                    let result = try await sync.cycle()
                    #expect(result.pulled == 0 && result.pushed == 0)
                }
                var restarted = try fixture.start()
                let result = try await restarted.cycle()
                #expect(result.pulled == 0 && result.pushed == 0)
                return try await fixture.real.client.status(of: 0).appliedIndex == applied
            }
            #expect(fixture.peer.receivedPushes.isEmpty)
            #expect(fixture.peer.memory(ours.id)?.title == "ours")
        }
    }

    @Test func `a deleted row stays deleted on its side after a restart, even if the ids differ`() async throws {
        try await SyncFixture.run { fixture in
            try fixture.peer.insertRow("theirs", "twin", at: early) { $0.namespace = "end-to-end" }
            let twin = try await fixture.real.store("twin", through: 0)
            let ours = try await fixture.real.store("ours", through: 0)
            var sync = try fixture.start()
            _ = try await sync.cycle()
            _ = try await sync.cycle()
            #expect(fixture.peer.titles == ["twin", "ours"])
            try await fixture.send("DELETE", "/api/v1/memories/\(twin.id)")
            _ = try await fixture.peer.call("DELETE", "/api/v1/memories/\(ours.id)")
            var restarted = try fixture.start()
            let result = try await restarted.cycle()
            #expect(result.pulled == 0 && result.pushed == 0)
            #expect(try await fixture.titles() == ["ours"])
            #expect(fixture.peer.memories.map(\.id) == ["theirs"])
        }
    }

    @Test func `progress is kept per peer address, and one peer's old row reaches the others at once`() async throws {
        try await SyncFixture.run { fixture in
            let other = try await SyncFixture.startPeer()
            try other.insertRow("o", "of the other", at: early)
            try fixture.peer.insertRow("p", "of the first", at: "2026-02-01T00:00:00+00:00")
            _ = try await fixture.real.store("ours", through: 0)
            var alone = try fixture.start()
            _ = try await alone.cycle()
            // Restarts with a new peer listed first. The progress of the original peer must not apply to it.
            var both = try fixture.start([other, fixture.peer])
            #expect(try await both[1].cycle().pushed == 0)
            #expect(try await both[0].cycle().pulled == 1)
            #expect(other.titles == ["of the other", "of the first", "ours"])
            #expect(try await both[1].cycle().pushed == 1)
            #expect(fixture.peer.titles == other.titles)
            await other.stop()
        }
    }

    @Test func `a rename reaches the peer and keeps the memory's links`() async throws {
        try await SyncFixture.run { fixture in
            let memory = try await fixture.real.store("before", through: 0)
            let friend = try await fixture.real.store("friend", through: 0)
            var sync = try fixture.start()
            _ = try await sync.cycle()
            let link: JSONValue = ["source_id": .string(memory.id), "target_id": .string(friend.id)]
            _ = try await fixture.peer.call("POST", "/api/v1/links", link)
            #expect(fixture.peer.links.count == 1)
            try await fixture.send("PUT", "/api/v1/memories/\(memory.id)", ["title": "after"])
            #expect(try await sync.cycle().pushed == 1)
            #expect(fixture.peer.memory(memory.id)?.title == "after" && fixture.peer.memories.count == 2)
            #expect(fixture.peer.links.map(\.targetID) == [friend.id])
        }
    }

    @Test func `a peer that failed gets everything in the next cycle`() async throws {
        try await SyncFixture.run { fixture in
            _ = try await fixture.real.store("ours", through: 0)
            var sync = try fixture.start()
            fixture.peer.inject(PeerFault(.error, times: 1))
            await #expect(throws: ToolError.self) { try await sync.cycle() }
            #expect(try await sync.cycle().pushed == 1)
            #expect(fixture.peer.titles == ["ours"])
        }
    }
}
