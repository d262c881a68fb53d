import Client
import ClusterTools
import JSON
import Logging
import Retry
import Server

/// Checks that `--join` or `--discover` leads to the cluster that an existing data directory belongs to.
///
/// This matters after a cluster was restored elsewhere from a backup. If its old nodes came back, they would elect a
/// leader of their own, and both clusters would acknowledge writes. An address that does not respond proves nothing, so
/// it never prevents a start.
struct JoinCheck {
    struct OtherCluster {
        var endpoint: Endpoint
        var name: String
    }

    private static let retryInterval = Duration.seconds(2)

    let directory: ExistingDirectory
    private let path: String
    private let bootstrap: BootstrapRecord
    private let flag: String
    private let logger: Logger
    /// The endpoints at which no started cluster has responded yet.
    private var pending: ClusterSurvey
    /// Whether the directory's own cluster has reported that it removed this node.
    private(set) var wasRemoved = false

    /// - Parameter flag: The flag that named the endpoints.
    init(path: String, bootstrap: BootstrapRecord, survey: ClusterSurvey, flag: String = "--join", logger: Logger) {
        directory = ExistingDirectory(path: path, bootstrap: bootstrap)
        self.path = path
        self.bootstrap = bootstrap
        self.flag = flag
        self.logger = logger
        pending = survey
    }

    /// Asks the pending endpoints once, in parallel.
    mutating func findOtherCluster() async -> OtherCluster? {
        let responses = await pending.run()
        pending.endpoints = []
        var other: OtherCluster?
        for response in responses {
            let endpoint = response.endpoint
            if let cluster = response.startedCluster {
                if isOther(cluster) {
                    other = OtherCluster(endpoint: endpoint, name: cluster.clusterID.escapedLine)
                } else if cluster.hasRemoved(bootstrap.nodeID) {
                    wasRemoved = true
                }
            } else if case .failure(.refused(_, let status, let message)) = response.result {
                logger.warning(
                    "cannot check which cluster \(flag) \(endpoint) leads to: \(status) \(message.escapedLine)")
            } else {
                pending.endpoints.append(endpoint)
            }
        }
        return other
    }

    /// Keeps polling the endpoints that were down at the start, until all have responded or the task is cancelled.
    ///
    /// Only a cluster created by `mneme restore` is returned. An unrelated one may simply have taken over an old
    /// address, which is no reason to stop a running node.
    func waitForRestoredCluster() async -> OtherCluster? {
        var check = self
        while !check.pending.endpoints.isEmpty {
            guard await Task.pause(for: Self.retryInterval) else { return nil }
            guard let other = await check.findOtherCluster() else { continue }
            if ExistingDirectory.isRestored(clusterName: other.name) { return other }
            logger.warning("\(flag) \(other.endpoint) leads to another cluster, '\(other.name)'; correct the flag")
        }
        return nil
    }

    func exit(because other: OtherCluster) -> Never {
        ProcessLifecycle.end(ServeCommand.rejectedExitCode, saying: "Error: \(refusal(other))")
    }

    func refusal(_ other: OtherCluster) -> String {
        let problem =
            "\(flag) \(other.endpoint) leads to another cluster, '\(other.name)': --data-dir \(path) belongs to node "
            + "\(bootstrap.nodeID) of a cluster named '\(bootstrap.clusterName)'. "
        if ExistingDirectory.isRestored(clusterName: bootstrap.clusterName),
            !ExistingDirectory.isRestored(clusterName: other.name)
        {
            return problem + "This directory was restored. If that is the cluster it was restored from, stop its nodes "
                + "for good, or two clusters would acknowledge writes. Then start this node without \(flag)"
        }
        return problem + "To join that other cluster, move the directory away and start with an empty one. If that "
            + "cluster was restored from this one, never run this directory again, or two clusters would acknowledge "
            + "writes. If the address is wrong, correct or drop \(flag)"
    }

    private func isOther(_ cluster: ClusterMembers) -> Bool {
        if !bootstrap.clusterName.isEmpty, cluster.clusterID != bootstrap.clusterName { return true }
        // A node that does not yet know the cluster's identity (its random ID) may not know all members either.
        guard cluster.identity != nil else { return false }
        let traces = ClusterJoin.ClusterEvidence(
            identity: bootstrap.identity, incarnations: directory.incarnations, addresses: [])
        return traces.mismatch(with: cluster) != nil
    }
}
