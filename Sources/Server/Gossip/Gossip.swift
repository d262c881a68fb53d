import RaftCore
import StateMachine

/// One node's table of the addresses of all shards, and the protocol that keeps it current.
///
/// In each round the node compares its table with that of one random node, and the two exchange the records that
/// differ. For some rounds after a record has changed, it also sends that to a second node. It has no clock, does no
/// I/O, and never judges whether a node is alive. It needs no failure detector such as SWIM, because Raft and a node's
/// own connections show which nodes are alive.
public struct Gossip: Sendable {
    /// Every round with such a number goes to a seed, so that groups that have lost each other's addresses meet again.
    static let seedInterval = 10
    /// How many rounds a changed record is pushed. That takes one message where an exchange takes three or four, so it
    /// helps most when messages are lost.
    static let pushRounds = 16
    /// The limit on records in one message. Later rounds carry the rest.
    static let recordsMax = 128

    /// An event that the table reacts to.
    public enum Input: Sendable {
        /// The shards that the fleet's settings list now. The table holds no record of any other.
        case shards([Shard])
        /// Records from this node's own log, or from its saved table.
        case records([ShardRecord])
        /// A round begins.
        case tick
        case received(GossipMessage)
    }

    /// What the driver must do after a step.
    public enum Effect: Hashable, Sendable {
        case send(GossipMessage, to: Peer)
        /// Sends a message to the sender of the one just received.
        case reply(GossipMessage)
        /// The records have changed, and should be saved.
        case save
    }

    /// The node with which an exchange begins.
    public enum Peer: Hashable, Sendable {
        case node(url: String)
        /// Any address of any seed.
        case seed
    }

    public let fleet: UInt64
    private let own: (identity: UInt64, node: UInt64)
    private let hasSeeds: Bool
    private var random: SplitMix64
    private var round = 0
    private var shards: [Shard] = []
    /// Has an entry for each listed shard's identity, which is empty until a record arrives.
    private var table: [UInt64: Sites] = [:]
    private var hash: UInt64 = 0
    /// The shard whose record changed last.
    private var changed: (identity: UInt64, roundsLeft: Int) = (0, 0)

    /// - Parameter own: The identity of this node's cluster, and the node's id in it.
    public init(fleet: UInt64, own: (identity: UInt64, node: UInt64), hasSeeds: Bool, randomSeed: UInt64) {
        self.fleet = fleet
        self.own = own
        self.hasSeeds = hasSeeds
        random = SplitMix64(seed: randomSeed)
    }

    public var records: [ShardRecord] { shards.compactMap { record(of: $0.identity) } }

    public func record(of identity: UInt64) -> ShardRecord? {
        table[identity].flatMap { $0.version > 0 ? ShardRecord(identity: identity, sites: $0) : nil }
    }

    /// The base URLs of a shard: those in this node's region, then the others, then those that only the settings name.
    public func addresses(of shard: Shard) -> [String] {
        let nodes = table[shard.identity]?.nodes ?? []
        let region = ownSite?.region
        let urls = (nodes.filter { $0.region == region } + nodes.filter { $0.region != region }).compactMap(\.url)
        return urls + shard.addresses.filter { !urls.contains($0) }
    }

    public mutating func step(_ input: Input) -> [Effect] {
        switch input {
        case .shards(let listed): list(listed)
        case .records(let records): merge(records)
        case .tick: beginRound() + pushChange()
        case .received(let message): message.fleet == fleet ? receive(message.content) : []
        }
    }

    private var ownSite: NodeSite? { table[own.identity]?[own.node] }

    private mutating func list(_ listed: [Shard]) -> [Effect] {
        guard listed != shards else { return [] }
        let known = records
        let hashBefore = hash
        shards = listed
        table = Dictionary(listed.map { ($0.identity, Sites()) }) { first, _ in first }
        hash = 0
        _ = merge(known)
        return hash == hashBefore ? [] : [.save]
    }

    private mutating func merge(_ records: [ShardRecord]) -> [Effect] {
        var effects: [Effect] = []
        for record in records {
            guard let known = table[record.identity]?.version, record.sites.version > known else { continue }
            table[record.identity] = record.sites
            hash ^= Self.hash(record.identity, known) ^ Self.hash(record.identity, record.sites.version)
            effects = [.save]
            guard known > 0 else { continue }
            changed = (record.identity, Self.pushRounds)
            // If this shard's addresses have changed, those of all others may have too. The next round asks a seed.
            if record.identity == own.identity { round = 0 }
        }
        return effects
    }

    private static func hash(_ identity: UInt64, _ version: UInt64) -> UInt64 {
        var inner = SplitMix64(seed: identity)
        var outer = SplitMix64(seed: inner.next() &+ version)
        return version == 0 ? 0 : outer.next()
    }

    private mutating func beginRound() -> [Effect] {
        let isSeedRound = round % Self.seedInterval == 0
        round += 1
        // Without seeds, the addresses with which the shards joined take their place.
        let peer = isSeedRound && hasSeeds ? .seed : randomNode(fromSettings: isSeedRound)
        return peer.map { [.send(GossipMessage(fleet: fleet, .hash(hash)), to: $0)] } ?? []
    }

    private mutating func pushChange() -> [Effect] {
        guard changed.roundsLeft > 0 else { return [] }
        changed.roundsLeft -= 1
        guard let record = record(of: changed.identity), let peer = randomNode(fromSettings: false) else { return [] }
        return [.send(GossipMessage(fleet: fleet, .records([record], wanted: [])), to: peer)]
    }

    private mutating func randomNode(fromSettings: Bool) -> Peer? {
        guard !shards.isEmpty else { return nil }
        let start = random.next(below: shards.count)
        let ownURL = ownSite?.url
        for offset in shards.indices {
            let shard = shards[(start + offset) % shards.count]
            let known = fromSettings ? [] : table[shard.identity]?.nodes.compactMap(\.url) ?? []
            let urls = (known.isEmpty ? shard.addresses : known).filter { $0 != ownURL }
            if !urls.isEmpty { return .node(url: urls[random.next(below: urls.count)]) }
        }
        return nil
    }

    private mutating func receive(_ content: GossipMessage.Content) -> [Effect] {
        switch content {
        case .hash(let theirs):
            return theirs == hash ? [] : [.reply(GossipMessage(fleet: fleet, .versions(table.mapValues(\.version))))]
        case .versions(let theirs):
            var (newer, older): ([UInt64], [UInt64]) = ([], [])
            for shard in shards {
                guard let their = theirs[shard.identity], let mine = table[shard.identity]?.version else { continue }
                if mine > their { newer.append(shard.identity) }
                if mine < their { older.append(shard.identity) }
            }
            return reply(withRecordsOf: newer, wanting: older)
        case .records(let records, let wanted):
            let saving = merge(records)
            return saving + reply(withRecordsOf: wanted, wanting: [])
        }
    }

    private func reply(withRecordsOf identities: [UInt64], wanting wanted: [UInt64]) -> [Effect] {
        let records = identities.prefix(Self.recordsMax).compactMap(record(of:))
        guard !records.isEmpty || !wanted.isEmpty else { return [] }
        return [.reply(GossipMessage(fleet: fleet, .records(records, wanted: Array(wanted.prefix(Self.recordsMax)))))]
    }
}
