import Gossip
import GossipSimulation
import StateMachine
import Testing

/// Gossip brings every node the newest addresses of its own fleet's shards, and nothing else.
@Suite struct GossipTests {
    private static func shard(_ identity: UInt64) -> Shard {
        Shard(name: "s\(identity)", number: UInt16(identity), identity: identity, addresses: ["http://old-\(identity)"])
    }

    private static func record(_ identity: UInt64, version: UInt64 = 1, _ nodes: [NodeSite]) -> ShardRecord {
        ShardRecord(identity: identity, sites: Sites(version: version, nodes: nodes))
    }

    /// Node 1 of the first of `shards` shards, in the region `eu`.
    private static func node(shards: UInt64 = 2, hasSeeds: Bool = false) -> Gossip {
        var gossip = Gossip(fleet: 7, own: (1, 1), hasSeeds: hasSeeds, randomSeed: 1)
        _ = gossip.step(.shards((1...shards).map(shard)))
        _ = gossip.step(.records([record(1, [NodeSite(node: 1, url: "http://old-1", region: "eu")])]))
        return gossip
    }

    @Test(arguments: GossipScenario.allCases) func `sixty simulated nodes keep the guarantee`(
        _ scenario: GossipScenario
    ) throws {
        for seed in UInt64(1)...3 { #expect(try scenario.run(nodes: 60, seed: seed) > 0) }
    }

    @Test func `a router tries its own region first, and the settings last`() {
        var gossip = Self.node()
        #expect(gossip.addresses(of: Self.shard(2)) == ["http://old-2"])
        let nodes = [
            NodeSite(node: 1, url: "http://far", region: "us"), NodeSite(node: 2, region: "eu"),
            NodeSite(node: 3, url: "http://near", region: "eu"),
        ]
        #expect(gossip.step(.records([Self.record(2, nodes)])) == [.save])
        #expect(gossip.addresses(of: Self.shard(2)) == ["http://near", "http://far", "http://old-2"])
    }

    @Test func `the record of a replaced shard is dropped, and not taken again`() {
        var gossip = Self.node()
        let former = Self.record(2, version: 900, [NodeSite(node: 1, url: "http://former")])
        _ = gossip.step(.records([former]))
        var restored = Self.shard(2)
        restored.identity = 3
        #expect(gossip.step(.shards([Self.shard(1), restored])) == [.save])
        #expect(gossip.step(.received(GossipMessage(fleet: 7, .records([former], wanted: [2])))) == [])
        #expect(gossip.records.map(\.identity) == [1])
        #expect(gossip.addresses(of: restored) == ["http://old-2"])
    }

    @Test(arguments: [true, false]) func `every tenth round goes to a seed, or else to the settings`(hasSeeds: Bool) {
        var gossip = Self.node(hasSeeds: hasSeeds)
        _ = gossip.step(.records([Self.record(2, [NodeSite(node: 1, url: "http://new")])]))
        var peers: [Gossip.Peer] = []
        for _ in 0..<20 { for case .send(_, let peer) in gossip.step(.tick) { peers.append(peer) } }
        let tenRounds =
            [hasSeeds ? .seed : .node(url: "http://old-2")]
            + Array(repeating: Gossip.Peer.node(url: "http://new"), count: 9)
        #expect(peers == tenRounds + tenRounds)
    }

    @Test func `a change of the own addresses goes to a seed at once, and is pushed for a while`() {
        var gossip = Self.node(hasSeeds: true)
        _ = gossip.step(.tick)
        let moved = Self.record(1, version: 2, [NodeSite(node: 1, url: "http://new-1")])
        _ = gossip.step(.records([moved]))
        let rounds = (0..<30).map { _ in gossip.step(.tick) }
        let push = Gossip.Effect.send(
            GossipMessage(fleet: 7, .records([moved], wanted: [])), to: .node(url: "http://old-2"))
        #expect(rounds.count { $0.contains(push) } == 16)
        #expect(rounds[0].contains { if case .send(_, .seed) = $0 { true } else { false } })
    }

    @Test func `a table that exceeds one message arrives in several rounds`() {
        var (full, empty) = (Self.node(shards: 300), Self.node(shards: 300))
        _ = full.step(.records((2...300).map { Self.record($0, [NodeSite(node: 1)]) }))
        var counts: [Int] = []
        for _ in 0..<3 {
            for case .reply(let versions) in empty.step(.received(GossipMessage(fleet: 7, .hash(0)))) {
                for case .reply(let records) in full.step(.received(versions)) { _ = empty.step(.received(records)) }
            }
            counts.append(empty.records.count)
        }
        #expect(counts == [129, 257, 300])
    }

    @Test(arguments: [
        ("a a b", true), ("a b c", false), ("a a b b c", false), ("a a b c", true), ("a a ? ? ?", false),
        ("a", false), ("a b", false), ("? ? a", false), ("eu/a us/a ap/a", false),
    ])
    func `a zone is reported if its loss would leave no majority`(zones: String, isReported: Bool) {
        let voters = zones.split(separator: " ").map { place -> NodeSite? in
            let parts = place.split(separator: "/").map(String.init)
            return place == "?" ? nil : NodeSite(node: 1, region: parts.dropLast().first, zone: parts.last)
        }
        #expect((NodeSite.zoneWarning(voters: voters) != nil) == isReported)
    }
}
