import Client

/// Detects endpoints that belong to different clusters, for `cluster status`, `cluster verify` and `doctor`.
public enum MixedClusters {
    private static let runningAdvice =
        """
        clients that use these endpoints may write to either cluster. After a restore, stop the nodes of the previous \
        cluster and never start them from their old directories again; otherwise pass --endpoints of one cluster only
        """
    private static let bootstrapAdvice =
        """
        to form one cluster, restart the nodes with the same --peer and --cluster-id flags. Nodes that already have a \
        leader keep their members: start the others with --join instead, or give those nodes an empty --data-dir
        """
    private static let aloneAdvice = "Each node is a cluster of one: to form one cluster, they need --peer or --join"
    private static let restoreAdvice =
        "If these nodes were restored to form one cluster, restore each again with the same backup and --peer flags"

    /// Returns what is wrong and what to do, or nil if the nodes agree on their cluster.
    public static func problem(_ reports: [NodeReport]) -> (text: String, advice: String)? {
        let isBootstrapping = reports.contains(where: isWaitingForFirstLeader)
        var clusters = Set(reports.map(\.clusterID))
        if clusters.count == 1 {
            // An identity is a random number that distinguishes clusters of the same name. Nodes that are still
            // catching up report none.
            clusters = Set(
                reports.compactMap { report in
                    report.document["cluster_identity"]?.stringValue.map { "\(report.clusterID) (identity \($0))" }
                })
        }
        if clusters.count <= 1, isBootstrapping { clusters = memberLists(reports) }
        guard clusters.count > 1 else { return nil }
        let text = "the endpoints belong to different clusters: \(clusters.sorted().joined(separator: ", "))"
        if isBootstrapping { return (text, bootstrapAdvice) }
        if reports.allSatisfy({ $0.peers.count == 1 }) { return (text, "\(runningAdvice). \(aloneAdvice)") }
        return (text, reports.allSatisfy { $0.leaderID == nil } ? "\(runningAdvice). \(restoreAdvice)" : runningAdvice)
    }

    /// A joining node is in term zero too, but knows no members yet.
    private static func isWaitingForFirstLeader(_ report: NodeReport) -> Bool {
        report.term == 0 && !report.peers.isEmpty
    }

    private static func memberLists(_ reports: [NodeReport]) -> Set<String> {
        let byList = Dictionary(grouping: reports.filter { !$0.peers.isEmpty }) { $0.peers.map(\.id).sorted() }
        func text(_ ids: [UInt64]) -> String { ids.map(String.init).joined(separator: ", ") }
        return Set(
            byList.map { members, nodes in
                "members \(text(members)) (according to node\(nodes.count > 1 ? "s" : "") \(text(nodes.map(\.nodeID))))"
            })
    }
}
