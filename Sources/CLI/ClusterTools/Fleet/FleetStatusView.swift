import Client
import JSON

/// The output of `mneme fleet status`: what one shard knows about the fleet, and whether each shard responds.
public struct FleetStatusView: Sendable {
    private struct Health: Sendable {
        /// The nodes that respond and serve the shard.
        var respondingNodes = 0
        var leaderID: UInt64?
        var settingsVersion: Int?
        /// The fleet as this shard knows it.
        var view: FleetStatus?
        var problems: [String] = []

        init(of shard: FleetStatus.Shard, in status: FleetStatus, _ client: MemoryClient) async {
            let poller = ClusterPoller(client)
            var serving: [NodeReport] = []
            for (address, result) in zip(shard.addresses, await poller.poll()) {
                if case .denied(let reason) = result { problems.append("\(address): \(reason)") }
                guard let report = result.report else { continue }
                if let problem = status.problem(of: report.document, as: shard) {
                    problems.append("\(address): \(problem)")
                } else {
                    serving.append(report)
                }
            }
            problems += serving.compactMap { $0.document["policy_problem"]?.stringValue }.prefix(1)
            respondingNodes = serving.count
            leaderID = serving.max { $0.term < $1.term }?.leaderID
            settingsVersion = serving.compactMap { $0.document["shard"]?["settings_version"]?.integerValue }.max()
            if leaderID != nil, respondingNodes == shard.addresses.count {
                do { view = try await FleetClient(client).status() } catch {
                    problems.append("\(shard.name): \(error)")
                }
            }
            guard leaderID == nil, problems.isEmpty else { return }
            let problem = serving.isEmpty ? "no node of \(shard.name) responds" : "\(shard.name) has no leader"
            let endpoints = shard.addresses.joined(separator: ",")
            problems.append("\(problem); check it with: mneme cluster status --endpoints \(endpoints.shellWord)")
        }
    }

    /// How long a shard may take to commit a change of the settings that was made just before this command.
    private static let spreadTime = Duration.milliseconds(1_500)

    private let status: FleetStatus
    /// In the order of `status.shards`.
    private var health: [Health]

    /// Polls the nodes of all shards at once.
    public init(_ status: FleetStatus, through fleet: FleetClient) async throws {
        self.status = status
        let clients = try status.shards.map { try fleet.client(of: $0) }
        health = await Self.poll(status, clients)
        let newest = health.compactMap(\.settingsVersion).max() ?? 0
        let earlier = disagreements
        guard
            earlier.contains(where: { $0 != nil }) || health.contains(where: { $0.settingsVersion ?? newest < newest })
        else { return }
        try await Task.sleep(for: Self.spreadTime)
        health = await Self.poll(status, clients)
        for case (let index, let text?) in disagreements.enumerated() where text == earlier[index] {
            health[index].problems.append(text)
        }
        for (index, shard) in status.shards.enumerated() where health[index].settingsVersion ?? newest < newest {
            health[index].problems.append(
                "\(shard.name) lacks the newest keys or placements; check that its nodes can reach the root")
        }
    }

    /// In the order of `status.shards`.
    private var disagreements: [String?] {
        let root = health.compactMap(\.view).first { $0.shard == status.root }
        return health.map { health in root.flatMap { health.view?.disagreement(with: $0) } }
    }

    private static func poll(_ status: FleetStatus, _ clients: [MemoryClient]) async -> [Health] {
        let tasks = zip(status.shards, clients).map { shard, client in
            Task { await Health(of: shard, in: status, client) }
        }
        var health: [Health] = []
        for task in tasks { health.append(await task.value) }
        return health
    }

    /// Whether every shard has a leader and the newest settings, agrees with the root, and all its nodes serve it.
    public var isHealthy: Bool {
        zip(status.shards, health).allSatisfy { $1.problems.isEmpty && $1.respondingNodes == $0.addresses.count }
    }

    private var warnings: [String] { status.document.texts("warnings") + health.flatMap(\.problems) }

    /// The node's answer, with `responding_nodes` and `leader_id` added to each shard, and this command's warnings.
    public var json: JSONValue {
        var document = status.document.objectValue ?? JSONObject()
        document["shards"] = .array(
            zip(document["shards"]?.arrayValue ?? [], health).map { shard, health in
                var fields = shard.objectValue ?? JSONObject()
                fields["responding_nodes"] = .integer(Int64(health.respondingNodes))
                fields["leader_id"] = health.leaderID.map { .integer(Int64(clamping: $0)) } ?? .null
                return .object(fields)
            })
        document["warnings"] = .array(warnings.map(JSONValue.string))
        return .object(document)
    }

    public var text: String {
        let heading = "fleet \(status.id), map version \(status.mapVersion), as \(status.shard) knows it"
        var notes = warnings.map { "warning: \($0)" }
        if let move = status.move { notes.insert("move \(move.number): \(move.summary), \(move.phase)", at: 0) }
        return [heading.escapedLine, shards, placements, notes.map(\.escapedLine).joined(separator: "\n")]
            .filter { !$0.isEmpty }.joined(separator: "\n\n")
    }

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
                "\(shard.epoch)", regions.isEmpty ? "-" : regions.joined(separator: ","),
                shard.addresses.joined(separator: ","),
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
