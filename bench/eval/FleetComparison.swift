import Client
import ClusterTools
import Foundation
import JSON

/// Measures the same queries on a fleet that holds the same memories as one store.
struct FleetComparison: Sendable {
    /// The most that R@10 may be lower in the fleet, in percentage points.
    private static let lossMax = 2.0
    /// Each shard is meant to get this share of the memories of the one before it.
    private static let shrinkage = 0.6

    /// The number of memories in each shard.
    private let sizes: [Int]
    private var results: [(single: ModeResult, fleet: ModeResult)] = []

    /// Makes a fleet of the empty nodes, loads the set, and asks every query through the last one.
    init(_ nodes: [ServedNode], _ set: LabelledSet, against single: [ModeResult]) async throws {
        let clients = nodes.map { RecallNode(endpoint: $0.endpoint, isPlain: false, explains: false) }
        try await LocalFleet.assemble(zip(clients, nodes).map { ($0.client, [$1.endpoint.url]) })
        let shards = Self.spread(set.memories, over: nodes.count)
        try await Self.place(shards, through: FleetClient(clients[0].client))
        let memories = clients.indices.map { shard in set.memories.filter { shards[$0.namespace] == shard } }
        for (client, memories) in zip(clients, memories) { try await client.load(memories) }
        for (new, old) in set.corrections {
            try await clients[0].client.link(from: new, to: old, relation: "supersedes")
        }
        for client in clients { try await client.waitForVectors() }
        sizes = memories.map(\.count)
        let measurement = Measurement(node: clients[clients.count - 1], queries: set.queries, served: nil)
        for result in single { results.append((result, try await measurement.measure(result.mode))) }
    }

    /// Gives each namespace, the largest first, to the shard that is then least full for its share.
    private static func spread(_ memories: [EvalMemory], over count: Int) -> [String: Int] {
        var (sizes, shards) = ([Int](repeating: 0, count: count), [String: Int]())
        let namespaces = Dictionary(grouping: memories, by: \.namespace).map { ($0.value.count, $0.key) }
        for (size, namespace) in namespaces.sorted(by: >) {
            func fullness(_ shard: Int) -> Double { Double(sizes[shard]) / pow(shrinkage, Double(shard)) }
            let shard = sizes.indices.min { fullness($0) < fullness($1) } ?? 0
            sizes[shard] += size
            shards[namespace] = shard
        }
        return shards
    }

    /// Places parents first, because a move takes a whole subtree.
    private static func place(_ shards: [String: Int], through fleet: FleetClient) async throws {
        for (namespace, shard) in shards.sorted(by: { $0.key.count < $1.key.count }) {
            let parent = shards.filter { namespace.hasPrefix($0.key + "/") }.max { $0.key.count < $1.key.count }
            guard shard != parent?.value ?? 0 else { continue }
            let move = try await fleet.follow(fleet.startMove(namespace, to: LocalFleet.shardName(shard)))
            guard move.state == .done else { throw EvalError("the namespace \(namespace) could not be placed") }
        }
    }

    private var rows: [(name: String, single: Score, fleet: Score)] {
        results.flatMap { single, fleet in
            [
                (single.mode.ranking, single.total, fleet.total),
                ("\(single.mode.ranking), whole store", single.wholeStore, fleet.wholeStore),
            ]
        }
    }

    private static func points(_ score: Score) -> Double { 100 * score.recall(at: 10) }

    var text: String {
        let figures = [
            "questions", "R@10 one store", "R@10 fleet", "difference", "MRR one store", "MRR fleet", "p50 ms",
        ]
        var table = TextTable([("mode", .left)] + figures.map { ($0, .right) })
        for (name, single, fleet) in rows {
            let (before, after) = (Self.points(single), Self.points(fleet))
            table.add([
                name, "\(fleet.queryCount)", String(format: "%.1f", before), String(format: "%.1f", after),
                String(format: "%+.1f", after - before), String(format: "%.3f", single.meanReciprocalRank),
                String(format: "%.3f", fleet.meanReciprocalRank), String(format: "%.2f", fleet.latency(share: 0.5)),
            ])
        }
        return "a fleet of \(sizes.count) shards with \(sizes.map { "\($0)" }.joined(separator: ", ")) memories\n"
            + table.text
    }

    var json: JSONObject {
        let modes = JSONObject(results.map { ($0.fleet.mode.ranking, .object($0.fleet.json)) })
        return JSONObject([("memories", .array(sizes.map { .integer(Int64($0)) })), ("before_use", .object(modes))])
    }

    /// Throws if the fleet finds clearly less than one store.
    func check() throws {
        let worse = rows.filter { Self.points($0.single) - Self.points($0.fleet) > Self.lossMax }
        guard worse.isEmpty else {
            throw EvalError(
                "R@10 of the fleet is more than \(Self.lossMax) points below that of one store for: "
                    + worse.map(\.name).joined(separator: "; "))
        }
    }
}
