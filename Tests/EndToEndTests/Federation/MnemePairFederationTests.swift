import Client
import ClusterTools
import Foundation
import JSON
import LegacyPeer
import TestSupport
import Testing

/// Two federated Mneme stores lose nothing when titles are reused, and keep memories that a client re-imports.
@Suite(.serialized) struct MnemePairFederationTests {
    @Test func `a title that is stored, deleted and stored again reaches the peer and is not echoed`() async throws {
        try await MnemePair.run { pair in
            let client = pair[0]
            var expected: [String: String] = [:]
            for number in 0..<15 {
                let old = try await client.remember("plan \(number)", "old")
                #expect(try await client.callAPI("DELETE", "/memories/\(old)").status == 200)
                expected[try await client.remember("plan \(number)", "new")] = "new"
            }
            try await pair.settle()
            for index in 0..<2 { #expect(try await pair[index].texts() == expected) }
            // A node records the newest time of each sender whose rows it receives.
            let sender = try #require(try await Self.senders(seenBy: pair[1]).first)
            #expect(try await !Self.senders(seenBy: client).contains(sender))
        }
    }

    private static func senders(seenBy client: MemoryClient) async throws -> [String] {
        let body: JSONValue = ["sender_agent_id": "host:test", "memories": [], "dry_run": true]
        let name = "host:" + ProcessInfo.processInfo.hostName
        let entries = try await client.callAPI("POST", "/sync/push", body, agent: name).json["receiver_clock"]?[
            "entries"]
        return entries?.objectValue?.members.map(\.key) ?? []
    }

    @Test func `a title swap and a lower priority reach a store after an outage, as does a deletion`() async throws {
        try await MnemePair.run { pair in
            let client = pair[0]
            let blue = try await client.remember("blue", "b", JSONObject([("priority", 9)]))
            let green = try await client.remember("green", "g")
            try await pair.settle()
            await pair.stop(1)
            try await client.swap(blue, titled: "blue", green, titled: "green")
            #expect(try await client.callAPI("PUT", "/memories/\(blue)", ["priority": 2]).status == 200)
            try await pair.start(1)
            try await pair.settle()
            #expect(try await pair[1].allMemories() == client.allMemories())
            #expect(try await client.callAPI("DELETE", "/memories/\(green)").status == 200)
            try await pair.settle()
            for index in 0..<2 {
                #expect(try await pair[index].texts() == [blue: "b"])
                #expect(try await pair[index].callAPI("GET", "/memories/\(blue)").json["memory"]?["priority"] == 2)
            }
        }
    }

    @Test func `an import restores a deleted memory in both stores until it is deleted again`() async throws {
        try await MnemePair.run { pair in
            let id = try await pair[0].remember("plan", "kept")
            let export = try await pair[0].callAPI("GET", "/export").json
            for (deleter, importer) in [(0, 0), (0, 1), (1, 0)] {
                try await pair.settle()
                #expect(try await pair[deleter].callAPI("DELETE", "/memories/\(id)").status == 200)
                try await pair.settle()
                #expect(try await pair[1 - deleter].texts().isEmpty)
                #expect(try await pair[importer].callAPI("POST", "/import", export).json["created"] == 1)
                try await pair.settle()
                for index in 0..<2 { #expect(try await pair[index].texts() == [id: "kept"]) }
            }
        }
    }

    @Test func `restore warns that peers will undo it, and the steps it suggests work in all stores`() async throws {
        let legacy = LegacyNode(LegacyNodeOptions(port: 0))
        try await legacy.start()
        try await MnemePair.run { pair in
            let (client, peers, restored) = (pair[0], [pair.url(1), legacy.url], pair.directory + "/restored")
            let ids = [try await client.remember("deleted", "right"), try await client.remember("changed", "right")]
            await pair.stop(0)
            try await pair.start(0, peers: peers)
            try await waitUntil("the v0.6.3 node has both") { legacy.memories.count == 2 }
            try await pair.settle()
            await pair.stop(0)
            let output = try await RestoreFixture.mneme([
                "restore", "--from", pair.directory + "/0", "--data-dir", restored,
            ])
            for part in peers + ["peers will undo", "mneme export", "--on-conflict replace"] {
                #expect(output.text.contains(part), "\(output.text)")
            }
            try await pair.start(0, peers: peers)
            _ = try await client.callAPI("DELETE", "/memories/\(ids[0])")
            _ = try await client.callAPI("PUT", "/memories/\(ids[1])", ["content": "mistake"])
            try await pair.settle()
            await pair.stop(0)

            try await pair.start(0, data: restored, peers: [])
            let export = try await client.callAPI("GET", "/export").json
            await pair.stop(0)
            try await pair.start(0, data: restored, peers: peers)
            for address in peers { try await client.forgetPeer(address) }
            try await waitUntil("the peers have undone the restore") {
                try await client.texts() == [ids[1]: "mistake"]
            }
            #expect(try await client.callAPI("POST", "/import?on_conflict=replace", export).status == 200)
            try await pair.settle()
            let expected = [ids[0]: "right", ids[1]: "right"]
            for index in 0..<2 { #expect(try await pair[index].texts() == expected) }
            try await waitUntil("the v0.6.3 node has them too") { legacy.rows.mapValues(\.content) == expected }
        }
        await legacy.stop()
    }
}
