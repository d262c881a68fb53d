import Client

/// The cluster's health, from the `health` field of the best informed node's status.
public struct ReportedHealth: Sendable {
    /// `healthy`, `degraded`, `unavailable` or `unknown`.
    public var state: String
    public var summary: String
    /// Set if the loss of one zone would leave no majority.
    public var zoneWarning: String?
    /// The members that do not respond to the leader.
    public var silent: [NodeReport.Peer]
    /// The members that respond, but do not store or apply entries in time.
    public var stalled: [NodeReport.Peer]
    /// The voters that cannot connect to another voter, although both respond to the leader.
    public var disconnected: [NodeReport.Peer]
    /// The node whose status this is.
    public var source: NodeReport

    /// Prefers a node that knows a leader, because one that is cut off knows nothing about the others.
    /// - Returns: Nil if no node reports health.
    public init?(_ reports: [NodeReport]) {
        func rank(_ report: NodeReport) -> (Int, UInt64, Int) {
            (report.leaderID == nil ? 0 : 1, report.term, report.role == "leader" ? 1 : 0)
        }
        guard let best = reports.filter({ $0.document["health"] != nil }).max(by: { rank($0) < rank($1) }) else {
            return nil
        }
        let health = best.document["health"]
        let ids = (health?["silent"]?.arrayValue ?? []).map(\.text)
        state = health?["state"]?.stringValue ?? "unknown"
        summary = health?["summary"]?.stringValue ?? ""
        zoneWarning = health?["zone_warning"]?.stringValue
        silent = best.peers.filter { ids.contains("\($0.id)") }
        let stalledIDs = (health?["stalled"]?.arrayValue ?? []).compactMap { $0["id"]?.text }
        stalled = best.peers.filter { stalledIDs.contains("\($0.id)") }
        let pairedIDs = (health?["disconnected"]?.arrayValue ?? []).flatMap { $0.arrayValue ?? [] }.map(\.text)
        disconnected = best.peers.filter { pairedIDs.contains("\($0.id)") }
        source = best
    }
}

extension NodeReport {
    /// Why the node's `/readyz` fails, such as `catching_up`. Nil if it is ready or does not report it.
    public var unreadiness: String? { document["health"]?["not_ready_reason"]?.stringValue }

    /// One sentence for each member that the node cannot connect to, unless its TLS problems have the same reason.
    public var failedDials: [String] {
        let tlsProblems = (document["tls"]?["problems"]?.arrayValue ?? []).compactMap(\.stringValue)
        return (document["health"]?["failed_dials"]?.arrayValue ?? []).compactMap { dial in
            guard let id = dial["id"]?.text, let address = dial["address"]?.stringValue,
                let reason = dial["reason"]?.stringValue, !tlsProblems.contains(where: { $0.hasSuffix(reason) })
            else { return nil }
            return "node \(nodeID) cannot connect to node \(id) at \(address): \(reason)"
        }
    }

    /// Whether the node reports that its own log or database is stalled.
    public var isStorageStalled: Bool { ["log", "apply"].contains(document["health"]?["own_stall"]?.stringValue) }
}
