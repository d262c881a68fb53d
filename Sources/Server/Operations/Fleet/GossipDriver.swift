import Gossip
import Synchronization

/// Runs `Gossip` over the fleet's transport, and gives routers the addresses that it has learned.
public final class GossipDriver: ShardAddresses {
    private struct State {
        /// Nil until this node is in a fleet.
        var gossip: Gossip?
        /// The saved table, until the fleet's settings say which of its records count.
        var saved: [ShardRecord]
        var hasUnsavedRecords = false
    }

    private let nodeID: UInt64
    private let seed: (@Sendable () async -> String?)?
    private let state: Mutex<State>

    /// - Parameter seed: Returns the base URL of a random seed. Nil if the node has no seeds.
    public init(nodeID: UInt64, saved: [ShardRecord] = [], seed: (@Sendable () async -> String?)? = nil) {
        self.nodeID = nodeID
        self.seed = seed
        state = Mutex(State(saved: saved))
    }

    public func addresses(of shard: Shard) -> [String] {
        state.withLock { $0.gossip?.addresses(of: shard) } ?? shard.addresses
    }

    func sites(of shard: Shard) -> Sites? {
        state.withLock { $0.gossip?.record(of: shard.identity)?.sites }
    }

    /// Returns all records if they have changed since the last call.
    public func takeUnsavedRecords() -> [ShardRecord]? {
        state.withLock { state in
            defer { state.hasUnsavedRecords = false }
            return state.hasUnsavedRecords ? state.gossip?.records : nil
        }
    }

    /// Carries out one round: at most two calls to one node, and one to another. Does nothing outside a fleet.
    public func round(on operations: MemoryOperations) async {
        for case .send(let first, let peer) in step(.tick, operations.service) {
            let address: String? = if case .node(let url) = peer { url } else { await seed?() }
            guard let address else { continue }
            do throws(OperationError) {
                var next: GossipMessage? = first
                for _ in 0..<2 {
                    guard let message = next else { break }
                    let answer = try await operations.askNode(at: address, GossipCall(message: message))
                    next = answer.message.flatMap { reply(to: $0, operations.service) }
                }
            } catch {
                operations.options.logger.debug("no gossip with \(address) in this round: \(error)")
            }
        }
    }

    fileprivate func reply(to message: GossipMessage, _ service: any MemoryService) -> GossipMessage? {
        for case .reply(let reply) in step(.received(message), service) { return reply }
        return nil
    }

    /// Brings the table up to date with this node's log, and then takes one step.
    private func step(_ input: Gossip.Input, _ service: any MemoryService) -> [Gossip.Effect] {
        guard let fleet = service.fleet() else { return [] }
        let own = ShardRecord(identity: service.clusterIdentity(), sites: service.sites())
        guard own.identity != 0 else { return [] }
        return state.withLock { state in
            // A cluster that did not finish joining one fleet may join another.
            if state.gossip?.fleet != fleet.id { state.gossip = nil }
            var gossip =
                state.gossip.take()
                ?? Gossip(
                    fleet: fleet.id, own: (own.identity, nodeID), hasSeeds: seed != nil,
                    randomSeed: .random(in: .min ... .max))
            let inputs: [Gossip.Input] = [.shards(fleet.shards), .records(state.saved + [own]), input]
            let effects = inputs.flatMap { gossip.step($0) }
            state.gossip = gossip
            state.saved = []
            if effects.contains(.save) { state.hasUnsavedRecords = true }
            return effects
        }
    }
}

/// Delivers a message of gossip, and returns the answer if there is one. It needs no leader.
struct GossipCall: ShardCall {
    struct Reply: Codable {
        var message: GossipMessage?
    }

    static let name = "gossip"
    var message: GossipMessage
    var timeoutMilliseconds: Int? { 2_000 }

    func run(on operations: MemoryOperations, as caller: Caller) async throws(OperationError) -> Reply {
        Reply(message: operations.gossip?.reply(to: message, operations.service))
    }
}

extension MemoryOperations {
    var gossip: GossipDriver? { options.shardAddresses as? GossipDriver }
}
