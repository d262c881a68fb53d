import Client
import Foundation
import JSON
import LegacyPeer
import Posix
import TestSupport
import Testing

/// Between Mneme stores, an erasure and a purge hold. A v0.6.3 node never hears of a purge.
@Suite(.serialized) struct HeldRemovalFederationTests {
    /// `a` and `b` run a command on each store, and `hashes` counts the fingerprints of texts in a store.
    private static func shell(_ pair: MnemePair, _ lines: String) async throws {
        let head = #"""
            a() { mneme "$@" --endpoints \#(pair.url(0)); }
            b() { mneme "$@" --endpoints \#(pair.url(1)); }
            hashes() {
              sqlite3 "$(find $1 -name state.db)" "SELECT (SELECT count(*) FROM version_owners) +
                (SELECT count(*) FROM deleted_texts WHERE fingerprint NOT BETWEEN 0 AND 4)"
            }

            """#
        try await ShellScript.run(head + lines, in: pair.directory)
    }

    @Test func `an erased text stays out after a revert at the peer, and leaves no hash`() async throws {
        try await MnemePair.run { pair in
            let id = try await pair[0].remember("login", "swordfish")
            try await pair.settle()
            try await Self.shell(pair, "says 'not erased: the peer \(pair.url(1))' a erase \(id) --yes")
            try await pair.settle()
            try await Self.shell(pair, "b revert \(id)")
            try await pair.settle()
            for index in 0..<2 { #expect(try await pair[index].texts() == [:]) }
            try await Self.shell(
                pair,
                """
                lacks swordfish 0; grep -rq swordfish 1
                b erase \(id) --yes; lacks swordfish 0 1
                [ $(hashes 0) = 0 ]; [ $(hashes 1) = 0 ]
                says 'erase --namespace=global --endpoints \(pair.url(1))' a erase --namespace global --yes
                """)
        }
    }

    @Test(arguments: ["", "--older-than-days 0"])
    func `a memory that is forgotten and purged while the peer is away stays removed`(age: String) async throws {
        try await MnemePair.run { pair in
            let forgotten = try await pair[0].remember("forgotten")
            let expired = try await pair[0].remember("expired", "text", JSONObject([("ttl_secs", 3_600)]))
            try await pair.settle()
            await pair.stop(1)
            let body: JSONValue = ["ids": [.string(expired)], "reason": "ttl_expired"]
            #expect(try await pair[0].callAPI("POST", "/archive", body).status == 200)
            try await Self.shell(pair, "a forget \(forgotten); says 'purged 2' a archive purge \(age)")
            await pair.stop(0)
            for index in [1, 0] { try await pair.start(index) }
            try await pair.settle()
            // A pull follows the pushes, and brings back only what had merely expired.
            try await waitUntil("the pull") { try await pair[0].texts()[expired] != nil }
            for index in 0..<2 { #expect(try await pair[index].texts() == [expired: "text"]) }
            let archived = try await pair[1].callAPI("GET", "/archive").json["archived"]?.arrayValue
            #expect(archived?.compactMap { $0["id"]?.stringValue } == (age.isEmpty ? [] : [forgotten]))
        }
    }

    /// Runs `first` on store 0 and then `second` on store 1, each while the other is stopped.
    private static func apart(_ pair: MnemePair, _ first: String, _ second: String) async throws {
        try await pair.settle()
        await pair.stop(1)
        try await shell(pair, first)
        await pair.stop(0)
        try await pair.start(1)
        try await shell(pair, second)
        try await pair.start(0)
        try await pair.settle()
    }

    @Test func `a restore at the peer wins over the purge of an archived copy`() async throws {
        try await MnemePair.run { pair in
            let id = try await pair[0].remember("plan")
            try await pair.settle()
            try await Self.shell(pair, "a forget \(id)")
            try await Self.apart(pair, "a archive purge", "b archive restore \(id)")
            for index in 0..<2 { #expect(try await pair[index].texts() == [id: "text"]) }
        }
    }

    @Test func `a peer keeps its archived copy after a purge, although a third store is away`() async throws {
        try await MnemePair.run { pair in
            await pair.stop(0)
            try await pair.start(0, peers: [pair.url(1), "http://127.0.0.1:\(try LoopbackPorts.free(1)[0])"])
            func waitForPeer() async throws {
                try await waitUntil("the running peer has every change") {
                    let peers = try await pair[0].status(of: 0).document["federation"]?["peers"]?.arrayValue ?? []
                    return peers.contains { $0["copying"] == false && $0["owed_changes"] == 0 }
                }
            }
            let id = try await pair[0].remember("plan")
            try await waitForPeer()
            for command in ["a forget \(id)", "a archive purge"] {
                try await Self.shell(pair, command)
                try await waitForPeer()
            }
            try await Self.shell(pair, "b archive restore \(id)")
        }
    }

    @Test func `a restore holds after a purge of what both stores had forgotten`() async throws {
        try await MnemePair.run { pair in
            let id = try await pair[0].remember("plan")
            try await Self.apart(pair, "a forget \(id); a archive purge", "b forget \(id)")
            try await Self.shell(pair, "b archive restore \(id)")
            try await pair.settle()
            for index in 0..<2 { #expect(try await pair[index].texts() == [id: "text"]) }
        }
    }

    @Test func `a text that the peer wrote after an erasure is archived there`() async throws {
        try await MnemePair.run { pair in
            let id = try await pair[0].remember("login", "swordfish")
            try await Self.apart(pair, "a erase \(id) --yes", "b update \(id) --content 'in the vault'")
            try await Self.shell(pair, "says 'in the vault' b archive list --json; lacks 'in the vault' 0")
        }
    }

    @Test func `the purge of a row that was imported into the archive deletes nothing at the peer`() async throws {
        try await MnemePair.run { pair in
            let id = try await pair[0].remember("plan")
            let other = "00000000-0000-4000-8000-000000000001"
            try await Self.apart(
                pair,
                """
                a export | sed s/\(id)/\(other)/g > live.json; a forget \(id)
                a export | sed s/\(id)/\(other)/g > archived.json; a archive purge
                a import archived.json; says 'purged 1' a archive purge
                """, "sed s/plan/other/ live.json | b import - --on-conflict skip")
            #expect(try await pair[1].texts() == [other: "text"])
        }
    }

    @Test func `an erasure names both ids of a text that both stores had remembered`() async throws {
        try await MnemePair.run { pair in
            try await Self.apart(pair, "a remember swordfish", "b remember swordfish")
            let id = try #require(try await pair[0].texts().keys.first)
            try await Self.shell(pair, "a erase \(id) --yes 2>&1 | sed -n 's/.*Mneme store, run: //p' > command")
            try await pair.settle()
            try await Self.shell(pair, "$(cat command) --yes; lacks swordfish 0 1")
        }
    }

    @Test func `a v0.6.3 node keeps its archive after a purge`() async throws {
        try await Mesh.run(.init(peers: 1, quorum: 2)) { mesh in
            let id = try await mesh.client.remember("plan")
            try await mesh.client.callAPI("POST", "/archive", ["ids": [.string(id)]])
            #expect(try await mesh.client.callAPI("DELETE", "/archive").json["purged"] == 1)
            try await mesh.client.forgetPeer(mesh.peers[0].url)
            try await mesh.client.remember("later")
            try await mesh.client.waitUntilPeersHaveAll()
            #expect(mesh.peers[0].pushSummaries.contains { $0.list == "archives" })
            #expect(!mesh.peers[0].pushSummaries.contains { $0.list == "deletions" })
        }
    }

    @Test func `a store that only dials out says what it will not get, and is named by an erasure`() async throws {
        try await MnemePair.run { pair in
            await pair.stop(1)
            await pair.stop(0)
            try await pair.start(1, data: pair.directory + "/new", peers: [])
            try await pair.start(0)
            let id = try await pair[0].remember("login")
            try await pair[0].waitUntilPeersHaveAll()
            try await Self.shell(
                pair,
                """
                for _ in $(seq 300); do grep -q 'without peers: its corrections' 0-*.log && break; sleep 0.1; done
                [ $(cat 0-*.log | grep -c 'without peers: its corrections and removals') = 1 ]
                says 'not erased: the stores that have synced with this one as host:' b erase \(id) --yes
                """)
        }
    }
}
