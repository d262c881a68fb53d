import Client
import JSON

/// Formats the status of all nodes side by side for `cluster status`.
///
/// Nodes that did not respond are listed too, so that an outage is visible.
public struct ClusterStatusView: Sendable {
    public let endpoints: [Endpoint]
    public let results: [ClusterPoller.PollResult]

    public init(endpoints: [Endpoint], results: [ClusterPoller.PollResult]) {
        self.endpoints = endpoints
        self.results = results
    }

    /// Whether at least one node responded and knows a leader.
    public var hasLeader: Bool {
        results.contains { $0.report?.leaderID != nil }
    }

    /// Whether every member is working, and every endpoint responded and is ready.
    public var isHealthy: Bool {
        health?.state == "healthy" && results.allSatisfy { $0.report != nil && $0.report?.unreadiness == nil }
    }

    private var health: ReportedHealth? { ReportedHealth(results.compactMap(\.report)) }

    public var table: String {
        var table = TextTable([
            ("ENDPOINT", .left), ("NODE", .right), ("MEMBER", .left), ("ROLE", .left), ("TERM", .right),
            ("LEADER", .right),
            ("COMMIT", .right), ("APPLIED", .right), ("DIGEST", .left), ("LAG", .right), ("LOG", .right),
            ("STATE", .left),
        ])
        // A node's lag is how far its applied index is behind the highest commit index that any node reports.
        let commitMax = results.compactMap { $0.report?.commitIndex }.max() ?? 0
        for (endpoint, result) in zip(endpoints, results) {
            switch result {
            case .reachable(let report):
                let lag = commitMax > report.appliedIndex ? commitMax - report.appliedIndex : 0
                table.add([
                    endpoint.description, "\(report.nodeID)", report.membership.isEmpty ? "-" : report.membership,
                    report.role, "\(report.term)",
                    report.leaderID.map { "\($0)" } ?? "-", "\(report.commitIndex)", "\(report.appliedIndex)",
                    String(report.digest.prefix(8)), "\(lag)", ClusterStatusView.bytes(report.logBytes),
                    report.unreadiness.map { "reachable, not ready: \($0.replacing("_", with: " "))" } ?? "reachable",
                ])
            case .unreachable(let reason), .denied(let reason):
                table.add([endpoint.description, "-", "-", "-", "-", "-", "-", "-", "-", "-", "-", reason])
            }
        }
        let tls = TransportText.section(results.compactMap(\.report))
        let problem = clusterProblem.map { "\nERROR: \($0.escapedLine)" } ?? ""
        // The health of one cluster says nothing about a mixture.
        let verdict = (problem.isEmpty ? health : nil).map { "\n" + "\($0.state): \($0.summary)".escapedLine } ?? ""
        return table.text + otherMembers + verdict + warnings + sites + storage + model + tls + peers + keys + problem
    }

    /// The problems that only one node knows: its failed dials, and why it waits for an upgrade.
    private var warnings: String {
        let reports = results.compactMap(\.report)
        let waiting = reports.filter { $0.unreadiness == "upgrading" && $0.nodeID != health?.source.nodeID }
        let reasons = waiting.map { "node \($0.nodeID): \(ReportedHealth([$0])?.summary ?? "")" }
        return (reports.flatMap(\.failedDials) + reasons).map { "\nWARNING: \($0.escapedLine)" }.joined()
    }

    /// The disk usage and storage warnings of each node.
    private var storage: String {
        let parts = ["database", "write_ahead", "log", "spares", "snapshots", "vectors"]
        var table = TextTable((["disk of"] + parts + ["free"]).map { ($0.uppercased(), .left) })
        let size = { (value: JSONValue?) in value?.integerValue.map { Self.bytes(UInt64(clamping: $0)) } ?? "-" }
        let reports = results.compactMap(\.report).filter { $0.document["storage"]?["parts"] != nil }
        var warnings = ""
        for report in reports {
            let storage = report.document["storage"]
            let cells = parts.map { name -> String in
                let part = storage?["parts"]?[name]
                return "\(size(part?["bytes"])) (\(part?["percent"]?.text ?? "-")%)"
            }
            table.add(["node \(report.nodeID)"] + cells + [size(storage?["free_bytes"])])
            for problem in storage?["problems"]?.arrayValue ?? [] {
                warnings += "\nWARNING: node \(report.nodeID): \(problem.stringValue?.escapedLine ?? "")"
            }
        }
        return reports.isEmpty ? "" : "\n\n" + table.text + warnings
    }

    /// The members that did not respond at any of the endpoints, according to the most up-to-date node that did.
    private var otherMembers: String {
        let reports = results.compactMap(\.report)
        guard let newest = reports.max(by: { ($0.appliedIndex, $0.term) < ($1.appliedIndex, $1.term) }) else {
            return ""
        }
        let others = newest.peers.filter { peer in !reports.contains { $0.nodeID == peer.id } }
        guard !others.isEmpty else { return "" }
        let names = others.map { "node \($0.id) (\($0.role.isEmpty ? "member" : $0.role), raft \($0.address))" }
        return "\nother members: " + names.joined(separator: ", ").escapedLine
    }

    /// The federation peers (other stores that the cluster exchanges changes with outside Raft), as reported by the
    /// leader, or by the first responding node if the leader did not respond.
    private var peers: String {
        let reports = results.compactMap(\.report)
        let source = reports.first { $0.leaderID == $0.nodeID } ?? reports.first
        guard let peers = source?.document["federation"]?["peers"]?.arrayValue, !peers.isEmpty else { return "" }
        var table = TextTable([
            ("PEER", .left), ("OWED", .right), ("REFUSED", .right), ("LAST TAKEN", .left), ("STATE", .left),
        ])
        for peer in peers {
            let problem = peer["last_problem"]?.stringValue
            let isCopying = peer["copying"]?.boolValue ?? false
            // Only the leader reports this field, and only after its first push to the peer.
            let wasContacted = peer["failures_in_a_row"]?.integerValue != nil
            table.add([
                peer["address"]?.stringValue ?? "-", peer["owed_changes"]?.text ?? "-",
                peer["refused_changes"]?.text ?? "-", peer["acked_at"]?.stringValue ?? "never",
                problem ?? (isCopying ? "receiving a full copy" : wasContacted ? "reachable" : "-"),
            ])
        }
        return "\n\n" + table.text
    }

    /// An error message if the responding nodes belong to different clusters, or nil.
    public var clusterProblem: String? {
        MixedClusters.problem(results.compactMap(\.report)).map { "\($0.text); \($0.advice)" }
    }

    public var json: JSONValue {
        let nodes = zip(endpoints, results).map { endpoint, result -> JSONValue in
            switch result {
            case .reachable(let report):
                ["endpoint": .string(endpoint.description), "reachable": true, "status": report.document]
            case .unreachable(let reason), .denied(let reason):
                ["endpoint": .string(endpoint.description), "reachable": false, "reason": .string(reason)]
            }
        }
        var document = JSONObject()
        document["error"] = clusterProblem.map(JSONValue.string)
        document["health"] = health?.source.document["health"]
        document["nodes"] = .array(nodes)
        return .object(document)
    }

    private static func bytes(_ count: UInt64) -> String {
        if count < 10 << 10 { return "\(count) B" }
        if count < 10 << 20 { return "\(count >> 10) KiB" }
        return "\(count >> 20) MiB"
    }
}
