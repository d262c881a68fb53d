import Client

/// Detects endpoints that belong to different clusters, for `cluster status`, `cluster verify` and `doctor`.
public enum MixedClusters {
    public static let advice =
        "clients that have these endpoints write to either cluster. After a restore, stop the nodes of the former "
        + "cluster and never run their directories again; otherwise give --endpoints of one cluster"

    /// - Returns: nil when all nodes are of one cluster, as far as their names and identities show.
    public static func problem(_ reports: [NodeReport]) -> String? {
        var clusters = Set(reports.map(\.clusterID))
        if clusters.count == 1 {
            // Nodes of earlier builds, and nodes that are still catching up, report no identity.
            clusters = Set(
                reports.compactMap { report in
                    report.document["cluster_identity"]?.stringValue.map { "\(report.clusterID) (identity \($0))" }
                })
        }
        guard clusters.count > 1 else { return nil }
        return "the endpoints belong to different clusters: \(clusters.sorted().joined(separator: ", "))"
    }
}
