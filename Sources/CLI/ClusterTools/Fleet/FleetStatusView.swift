import Client
import JSON

/// The output of `mneme fleet status`: what one shard knows about the fleet, and whether each shard responds.
public struct FleetStatusView: Sendable {
    private struct Health {
        var respondingNodes = 0
        var leaderID: UInt64?
    }

    private let status: FleetStatus
    /// In the order of `status.shards`.
    private let health: [Health]

    /// Polls the nodes of all shards at once.
    public init(_ status: FleetStatus, through fleet: FleetClient) async throws(EndpointError) {
        self.status = status
        let pollers = try status.shards.map { (shard) throws(EndpointError) in
            ClusterPoller(endpoints: try fleet.client(of: shard).endpoints)
        }
        health = await withTaskGroup(of: (Int, Health).self) { group in
            for (index, poller) in pollers.enumerated() {
                group.addTask {
                    let reports = await poller.poll().compactMap(\.report)
                    let newest = reports.max { $0.term < $1.term }
                    return (index, Health(respondingNodes: reports.count, leaderID: newest?.leaderID))
                }
            }
            return await group.reduce(into: pollers.map { _ in Health() }) { $0[$1.0] = $1.1 }
        }
    }

    /// Whether every shard has a leader, and all its nodes respond.
    public var isHealthy: Bool {
        zip(status.shards, health).allSatisfy { $1.leaderID != nil && $1.respondingNodes == $0.addresses.count }
    }

    /// The node's answer, with `responding_nodes` and `leader_id` added to each shard.
    public var json: JSONValue {
        var document = status.document.objectValue ?? JSONObject()
        document["shards"] = .array(
            zip(document["shards"]?.arrayValue ?? [], health).map { shard, health in
                var fields = shard.objectValue ?? JSONObject()
                fields["responding_nodes"] = .integer(Int64(health.respondingNodes))
                fields["leader_id"] = health.leaderID.map { .integer(Int64(clamping: $0)) } ?? .null
                return .object(fields)
            })
        return .object(document)
    }

    public var text: String {
        let heading = "fleet \(status.id), map version \(status.mapVersion), as \(status.shard) knows it"
        var notes = status.document.texts("warnings").map { "warning: \($0)" }
        for (shard, health) in zip(status.shards, health) where health.leaderID == nil {
            let problem =
                health.respondingNodes == 0 ? "no node of \(shard.name) responds" : "\(shard.name) has no leader"
            notes.append("warning: \(problem); check it with: mneme cluster status --endpoints \(addresses(shard))")
        }
        if let move = status.move { notes.insert("move \(move.number): \(move.summary), \(move.phase)", at: 0) }
        return [heading.escapedLine, shards, placements, notes.map(\.escapedLine).joined(separator: "\n")]
            .filter { !$0.isEmpty }.joined(separator: "\n\n")
    }

    private func addresses(_ shard: FleetStatus.Shard) -> String { shard.addresses.joined(separator: ",") }

    private var shards: String {
        var table = TextTable([
            ("SHARD", .left), ("UP", .right), ("LEADER", .right), ("EPOCH", .right), ("REGIONS", .left),
            ("ADDRESSES", .left),
        ])
        for (shard, health) in zip(status.shards, health) {
            let regions = shard.regions
            table.add([
                shard.name + (shard.name == status.root ? " (root)" : ""),
                "\(health.respondingNodes)/\(shard.addresses.count)", health.leaderID.map { "\($0)" } ?? "-",
                "\(shard.epoch)", regions.isEmpty ? "-" : regions.joined(separator: ","), addresses(shard),
            ])
        }
        return table.text
    }

    private var placements: String {
        var table = TextTable([("SUBTREE", .left), ("BUCKETS", .left), ("SHARD", .left)])
        for placement in status.document["placements"]?.arrayValue ?? [] {
            table.add(["pattern", "buckets", "shard"].map { placement[$0]?.stringValue ?? "all" })
        }
        table.add(["**", "all", status.root])
        return table.text
    }
}
