import Client
import JSON

/// `cluster status`: what the nodes say, side by side.
///
/// A node that did not answer is listed too, so that an outage is visible.
public struct ClusterStatusView: Sendable {
    public let endpoints: [Endpoint]
    public let sights: [ClusterWatcher.Sight]

    public init(endpoints: [Endpoint], sights: [ClusterWatcher.Sight]) {
        self.endpoints = endpoints
        self.sights = sights
    }

    /// Whether some node answered and a leader is known.
    public var hasLeader: Bool {
        sights.contains { $0.report?.leaderID != nil }
    }

    public var table: String {
        var table = TextTable([
            ("ENDPOINT", .left), ("NODE", .right), ("MEMBER", .left), ("ROLE", .left), ("TERM", .right),
            ("LEADER", .right),
            ("COMMIT", .right), ("APPLIED", .right), ("DIGEST", .left), ("LAG", .right), ("LOG", .right),
            ("STATE", .left),
        ])
        // The furthest anybody knows to be committed: how far a node is behind that is its lag.
        let commitMax = sights.compactMap { $0.report?.commitIndex }.max() ?? 0
        for (endpoint, sight) in zip(endpoints, sights) {
            switch sight {
            case .reachable(let report):
                let lag = commitMax > report.appliedIndex ? commitMax - report.appliedIndex : 0
                table.add([
                    endpoint.description, "\(report.nodeID)", report.membership.isEmpty ? "-" : report.membership,
                    report.role, "\(report.term)",
                    report.leaderID.map { "\($0)" } ?? "-", "\(report.commitIndex)", "\(report.appliedIndex)",
                    String(report.digest.prefix(8)), "\(lag)", ClusterStatusView.bytes(report.logBytes), "reachable",
                ])
            case .unreachable(let reason), .closed(let reason):
                table.add([endpoint.description, "-", "-", "-", "-", "-", "-", "-", "-", "-", "-", reason])
            }
        }
        let tls = TransportText.section(sights.compactMap(\.report))
        let problem = clusterProblem.map { "\nERROR: \($0.escapedLine)" } ?? ""
        return table.text + otherMembers + storage + model + tls + peers + keys + problem
    }

    /// What each node keeps on its disk, and what waits there. Nodes of earlier builds do not say.
    private var storage: String {
        let parts = ["database", "write_ahead", "log", "spares", "snapshots", "vectors"]
        var table = TextTable((["disk of"] + parts + ["free"]).map { ($0.uppercased(), .left) })
        let size = { (value: JSONValue?) in value?.integerValue.map { Self.bytes(UInt64(clamping: $0)) } ?? "-" }
        let reports = sights.compactMap(\.report).filter { $0.document["storage"]?["parts"] != nil }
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

    /// Members that none of the endpoints is, as the most recent of the nodes that answer knows them.
    private var otherMembers: String {
        let reports = sights.compactMap(\.report)
        guard let newest = reports.max(by: { ($0.appliedIndex, $0.term) < ($1.appliedIndex, $1.term) }) else {
            return ""
        }
        let others = newest.peers.filter { peer in !reports.contains { $0.nodeID == peer.id } }
        guard !others.isEmpty else { return "" }
        let names = others.map { "node \($0.id) (\($0.role.isEmpty ? "member" : $0.role), raft \($0.address))" }
        return "\nother members: " + names.joined(separator: ", ").escapedLine
    }

    /// Stores of v0.6.3 beside the cluster, as its leader sees them, or else whoever answers.
    private var peers: String {
        let reports = sights.compactMap(\.report)
        let speaker = reports.first { $0.leaderID == $0.nodeID } ?? reports.first
        guard let peers = speaker?.document["federation"]?["peers"]?.arrayValue, !peers.isEmpty else { return "" }
        var table = TextTable([
            ("PEER", .left), ("OWED", .right), ("REFUSED", .right), ("LAST TAKEN", .left), ("STATE", .left),
        ])
        for peer in peers {
            let problem = peer["last_problem"]?.stringValue
            let isCopying = peer["copying"]?.boolValue ?? false
            // Only the leader knows, and only once it has told the peer something.
            let isHeardOf = peer["failures_in_a_row"]?.integerValue != nil
            table.add([
                peer["address"]?.stringValue ?? "-", peer["owed_changes"]?.text ?? "-",
                peer["refused_changes"]?.text ?? "-", peer["acked_at"]?.stringValue ?? "never",
                problem ?? (isCopying ? "is being told everything" : isHeardOf ? "answers" : "-"),
            ])
        }
        return "\n\n" + table.text
    }

    /// Set when the nodes that answer are of different clusters.
    public var clusterProblem: String? {
        MixedClusters.problem(sights.compactMap(\.report)).map { "\($0); \(MixedClusters.advice)" }
    }

    public var json: JSONValue {
        let nodes = zip(endpoints, sights).map { endpoint, sight -> JSONValue in
            switch sight {
            case .reachable(let report):
                ["endpoint": .string(endpoint.description), "reachable": true, "status": report.document]
            case .unreachable(let reason), .closed(let reason):
                ["endpoint": .string(endpoint.description), "reachable": false, "reason": .string(reason)]
            }
        }
        guard let clusterProblem else { return ["nodes": .array(nodes)] }
        return ["error": .string(clusterProblem), "nodes": .array(nodes)]
    }

    private static func bytes(_ count: UInt64) -> String {
        if count < 10 << 10 { return "\(count) B" }
        if count < 10 << 20 { return "\(count >> 10) KiB" }
        return "\(count >> 20) MiB"
    }
}
