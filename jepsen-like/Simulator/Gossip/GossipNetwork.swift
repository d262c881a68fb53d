import Foundation
import Gossip
import RaftCore
import StateMachine

/// Fleets of nodes that run only `Gossip`, without stores, on a network that loses messages and can be cut in two.
///
/// In a round, every live node begins one exchange. They take turns in random order, as nodes with unsynchronised
/// clocks do.
struct GossipNetwork {
    static let nodesPerShard = 3

    struct Node {
        var gossip: Gossip
        /// The position of its shard in `shards`.
        var shard: Int
        var url: String
        var isAlive = true
        /// Messages pass only between nodes on the same side.
        var side = 0
    }

    /// A shard as its own log has it.
    struct Truth {
        var fleet: Int
        var settings: Shard
        var record: ShardRecord
        var members: [Int]
    }

    var nodes: [Node] = []
    var shards: [Truth] = []
    /// The chance that each single message is lost, in percent.
    var lossPercent = 0
    /// For each fleet, the nodes that the name of its seeds resolves to.
    var seeds: [[Int]] = []
    var random: SplitMix64
    /// The size of all messages so far, as JSON. It is nil unless they are counted, which is slow.
    var bytesSent: Int?

    init(seed: UInt64) { random = SplitMix64(seed: seed) }

    /// Adds a fleet whose seeds are its first and its last node. Shards of different fleets have the same identities, so
    /// only the fleet's id tells them apart.
    /// - Parameter isAcquainted: Whether each node starts with all records. If not, the settings have no addresses.
    mutating func addFleet(nodeCount: Int, isAcquainted: Bool = true) {
        let (fleet, firstNode, firstShard) = (seeds.count, nodes.count, shards.count)
        let all = firstNode..<firstNode + nodeCount
        seeds.append([firstNode, all.upperBound - 1])
        var identities = SplitMix64(seed: 1)
        for start in stride(from: firstNode, to: all.upperBound, by: Self.nodesPerShard) {
            let members = Array(start..<min(start + Self.nodesPerShard, all.upperBound))
            let (number, identity) = (UInt16(shards.count - firstShard + 1), identities.next())
            for member in members {
                var gossip = Gossip(
                    fleet: UInt64(fleet), own: (identity, UInt64(member)), hasSeeds: true, randomSeed: random.next())
                // Nodes start at different times, so their rounds for seeds differ.
                for _ in 0..<random.next(below: 10) { _ = gossip.step(.tick) }
                nodes.append(Node(gossip: gossip, shard: shards.count, url: "http://node-\(member).example:9077"))
            }
            let urls = isAcquainted ? members.map { nodes[$0].url } : []
            shards.append(
                Truth(
                    fleet: fleet,
                    settings: Shard(name: "s\(number)", number: number, identity: identity, addresses: urls),
                    record: ShardRecord(identity: identity, sites: Sites(version: 1_000_000 * UInt64(fleet + 1))),
                    members: members))
        }
        let settings = shards[firstShard...].map(\.settings)
        for node in all { _ = nodes[node].gossip.step(.shards(settings)) }
        for shard in firstShard..<shards.count { commit(shard) }
        let records = isAcquainted ? shards[firstShard...].map(\.record) : []
        for node in all { _ = nodes[node].gossip.step(.records(records)) }
    }

    /// Writes a shard's present members and addresses to its log, which its members apply.
    mutating func commit(_ shard: Int) {
        let (members, region) = (shards[shard].members, "fleet-\(shards[shard].fleet)")
        shards[shard].record.sites = Sites(
            version: shards[shard].record.sites.version + 1,
            nodes: members.map { NodeSite(node: UInt64($0), url: nodes[$0].url, region: region, zone: "a") })
        for member in members { _ = nodes[member].gossip.step(.records([shards[shard].record])) }
    }

    /// Gives all members of a shard new addresses.
    mutating func relocate(_ shard: Int) {
        for member in shards[shard].members { nodes[member].url = "http://moved-\(random.next()).example:9077" }
        commit(shard)
    }

    /// Whether a node has the current record of a shard. Shards of other fleets do not concern it.
    func knows(_ node: Int, _ shard: Int) -> Bool {
        shards[shard].fleet != shards[nodes[node].shard].fleet
            || nodes[node].gossip.record(of: shards[shard].record.identity) == shards[shard].record
    }

    /// Runs rounds until every live node has the current records of these shards, and returns their number.
    mutating func roundsUntilKnown(_ changed: [Int], max roundsMax: Int) throws -> Int {
        var rounds = 0
        while let node = nodes.indices.first(where: { node in
            nodes[node].isAlive && !changed.allSatisfy { knows(node, $0) }
        }) {
            guard rounds < roundsMax else {
                throw GossipViolation("node \(node) lacks a record after \(rounds) rounds")
            }
            try round()
            rounds += 1
        }
        return rounds
    }

    mutating func round() throws {
        let listeners = Dictionary(uniqueKeysWithValues: nodes.indices.map { (nodes[$0].url, $0) })
        for node in nodes.indices.shuffled(using: &random) where nodes[node].isAlive {
            for case .send(let message, let peer) in nodes[node].gossip.step(.tick) {
                let receiver =
                    switch peer {
                    case .node(let url): listeners[url]
                    case .seed: seeds[shards[nodes[node].shard].fleet].randomElement(using: &random)
                    }
                try deliver(message, from: node, to: receiver, count: 1)
            }
        }
    }

    private mutating func deliver(_ message: GossipMessage, from sender: Int, to receiver: Int?, count: Int) throws {
        guard count <= 4 else { throw GossipViolation("an exchange of node \(sender) needs more than two calls") }
        if let sent = bytesSent { bytesSent = sent + (try JSONEncoder().encode(message).count) }
        guard let receiver, nodes[receiver].isAlive, nodes[receiver].side == nodes[sender].side,
            random.next(below: 100) >= lossPercent
        else { return }
        for case .reply(let reply) in nodes[receiver].gossip.step(.received(message)) {
            try deliver(reply, from: receiver, to: sender, count: count + 1)
        }
    }
}

/// A guarantee of gossip that a run broke.
public struct GossipViolation: Error, CustomStringConvertible {
    public var description: String

    init(_ description: String) { self.description = description }
}
