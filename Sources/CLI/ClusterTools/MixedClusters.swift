import Client

/// Detects endpoints that belong to different clusters, for `cluster status`, `cluster verify` and `doctor`.
public enum MixedClusters {
    public static let advice =
        """
        clients that use these endpoints may write to either cluster. After a restore, stop the nodes of the previous \
        cluster and never start them from their old directories again; otherwise pass --endpoints of one cluster only
        """

    /// Returns an error message if the nodes report different cluster names or identities, or nil if they agree. An
    /// identity is a random number that distinguishes clusters of the same name.
    public static func problem(_ reports: [NodeReport]) -> String? {
        var clusters = Set(reports.map(\.clusterID))
        if clusters.count == 1 {
            // Nodes that run older versions or are still catching up report no identity.
            clusters = Set(
                reports.compactMap { report in
                    report.document["cluster_identity"]?.stringValue.map { "\(report.clusterID) (identity \($0))" }
                })
        }
        guard clusters.count > 1 else { return nil }
        return "the endpoints belong to different clusters: \(clusters.sorted().joined(separator: ", "))"
    }
}
