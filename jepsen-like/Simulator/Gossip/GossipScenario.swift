import Gossip
import StateMachine

/// The situations in which gossip is simulated. Each checks its guarantee, and measures one figure.
public enum GossipScenario: String, CaseIterable, Sendable {
    case addressChange = "a shard changes all its addresses"
    case withLoss = "the same, and 20 % of messages are lost"
    case withDeaths = "the same, and half of the nodes are dead"
    case withLossAndDeaths = "the same, with loss and deaths"
    case coldStart = "all nodes start with only a seed's name"
    case removal = "a node is removed, and keeps running"
    case partition = "a partition heals after all addresses changed"
    case swappedFleets = "two fleets swap half of their addresses"
    case bytesAtRest = "traffic without changes"
    case bytesInChange = "traffic while a change spreads"

    public var unit: String { self == .bytesAtRest || self == .bytesInChange ? "bytes per node and round" : "rounds" }

    /// The highest figure that is allowed for up to 1,000 nodes.
    public var limit: Int {
        switch self {
        case .addressChange, .removal: 20
        case .withLoss, .withDeaths, .withLossAndDeaths, .coldStart, .partition, .swappedFleets: 50
        case .bytesAtRest: 100
        case .bytesInChange: 5_000
        }
    }

    /// - Returns: The figure, in `unit`.
    /// - Throws: `GossipViolation` if the guarantee is broken or the figure exceeds `limit`.
    public func run(nodes: Int, seed: UInt64) throws -> Int {
        var network = GossipNetwork(seed: seed)
        network.addFleet(nodeCount: nodes, isAcquainted: self != .coldStart)
        let shard = network.random.next(below: network.shards.count - 1)
        switch self {
        case .addressChange, .withLoss, .withDeaths, .withLossAndDeaths:
            if self == .withLoss || self == .withLossAndDeaths { network.lossPercent = 20 }
            if self == .withDeaths || self == .withLossAndDeaths { network.killHalf(sparingMajorityOf: shard) }
            network.relocate(shard)
            return try network.roundsUntilKnown([shard], max: limit)
        case .coldStart: return try network.roundsUntilKnown(Array(network.shards.indices), max: limit)
        case .removal: return try network.removeNode(of: shard, roundsMax: limit)
        case .partition: return try network.splitAndHeal(roundsMax: limit)
        case .swappedFleets: return try network.swapWithSecondFleet(roundsMax: limit)
        case .bytesAtRest, .bytesInChange:
            network.bytesSent = 0
            if self == .bytesInChange { network.relocate(shard) }
            try network.round()
            let rounds = 1 + (try network.roundsUntilKnown([shard], max: Self.addressChange.limit))
            let bytes = (network.bytesSent ?? 0) / (rounds * nodes)
            guard bytes <= limit else { throw GossipViolation("\(bytes) \(unit) exceed the limit of \(limit)") }
            return bytes
        }
    }
}

extension GossipNetwork {
    /// A shard needs a majority to commit its new addresses. Seeds die like all other nodes.
    fileprivate mutating func killHalf(sparingMajorityOf shard: Int) {
        let spared = shards[shard].members.prefix(2)
        let victims = nodes.indices.filter { !spared.contains($0) }.shuffled(using: &random)
        for node in victims.prefix(nodes.count / 2) { nodes[node].isAlive = false }
    }

    /// The removed node and a tenth of the others are down while the news spreads, and return with their old tables.
    fileprivate mutating func removeNode(of shard: Int, roundsMax: Int) throws -> Int {
        let removed = shards[shard].members.removeLast()
        commit(shard)
        for node in nodes.indices where nodes[node].shard != shard { nodes[node].isAlive = node % 10 != 5 }
        nodes[removed].isAlive = false
        let rounds = try roundsUntilKnown([shard], max: roundsMax)
        let informed = nodes.indices.filter { nodes[$0].isAlive }
        for node in nodes.indices { nodes[node].isAlive = true }
        for _ in 0..<roundsMax {
            try round()
            if let node = informed.first(where: { !knows($0, shard) }) {
                throw GossipViolation("the removed node \(removed) has returned to the table of node \(node)")
            }
        }
        _ = try roundsUntilKnown([shard], max: 0)
        return rounds
    }

    /// Each side keeps one seed. When the partition ends, no node has a valid address of the other side.
    fileprivate mutating func splitAndHeal(roundsMax: Int) throws -> Int {
        for node in nodes.indices { nodes[node].side = nodes[node].shard < shards.count / 2 ? 0 : 1 }
        for shard in shards.indices { relocate(shard) }
        for _ in 0..<roundsMax { try round() }
        guard !knows(0, shards.count - 1) else { throw GossipViolation("a record has crossed the partition") }
        for node in nodes.indices { nodes[node].side = 0 }
        return try roundsUntilKnown(Array(shards.indices), max: roundsMax)
    }

    /// The second fleet's records have higher versions, so the first would keep any that it accepted.
    fileprivate mutating func swapWithSecondFleet(roundsMax: Int) throws -> Int {
        let (nodeCount, shardCount) = (nodes.count, shards.count)
        addFleet(nodeCount: nodeCount)
        for shard in stride(from: 0, to: shardCount, by: 2) {
            for node in shards[shard].members {
                (nodes[node].url, nodes[node + nodeCount].url) = (nodes[node + nodeCount].url, nodes[node].url)
            }
            commit(shard)
            commit(shard + shardCount)
        }
        return try roundsUntilKnown(Array(shards.indices), max: roundsMax)
    }
}
