import Client
import ClusterTools
import JSON
import Logging
import Server

/// Checks that `--join` leads to the cluster that an existing data directory belongs to.
///
/// This matters after a cluster was restored elsewhere from a backup. If its old nodes came back, they would elect a
/// leader of their own, and both clusters would acknowledge writes. An address that does not respond proves nothing, so
/// it never prevents a start.
struct JoinCheck {
    struct OtherCluster {
        var endpoint: Endpoint
        var name: String
    }

    private static let timeoutMilliseconds: Int64 = 2_000
    private static let retryInterval = Duration.seconds(2)

    let directory: ExistingDirectory
    private let path: String
    private let bootstrap: BootstrapRecord
    private let apiKey: String?
    private let logger: Logger
    /// The endpoints that have not responded yet.
    private var pending: [Endpoint]

    init(path: String, bootstrap: BootstrapRecord, endpoints: [Endpoint], apiKey: String?, logger: Logger) {
        directory = ExistingDirectory(path: path, bootstrap: bootstrap)
        self.path = path
        self.bootstrap = bootstrap
        self.apiKey = apiKey
        self.logger = logger
        pending = endpoints
    }

    /// Asks the pending endpoints once, in parallel.
    mutating func findOtherCluster() async -> OtherCluster? {
        let asked = pending
        let responses = await withTaskGroup(of: (Endpoint, Result<ClusterMembers, ClientError>).self) { group in
            for endpoint in asked {
                group.addTask { [apiKey] in (endpoint, await Self.members(at: endpoint, apiKey: apiKey)) }
            }
            var responses: [(Endpoint, Result<ClusterMembers, ClientError>)] = []
            for await response in group { responses.append(response) }
            return responses
        }
        pending = []
        var other: OtherCluster?
        for (endpoint, response) in responses {
            switch response {
            case .success(let cluster):
                if isOther(cluster) { other = OtherCluster(endpoint: endpoint, name: cluster.clusterID.escapedLine) }
            case .failure(.refused(_, let status, let message)):
                logger.warning(
                    "cannot check which cluster --join \(endpoint) leads to: \(status) \(message.escapedLine)")
            case .failure:
                pending.append(endpoint)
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
        while !check.pending.isEmpty {
            do { try await Task.sleep(for: Self.retryInterval) } catch { return nil }
            guard let other = await check.findOtherCluster() else { continue }
            if ExistingDirectory.isRestored(clusterName: other.name) { return other }
            logger.warning("--join \(other.endpoint) leads to another cluster, '\(other.name)'; correct the flag")
        }
        return nil
    }

    func refusal(_ other: OtherCluster) -> String {
        let problem =
            "--join \(other.endpoint) leads to another cluster, '\(other.name)': --data-dir \(path) belongs to node "
            + "\(bootstrap.nodeID) of a cluster named '\(bootstrap.clusterName)'. "
        if ExistingDirectory.isRestored(clusterName: bootstrap.clusterName),
            !ExistingDirectory.isRestored(clusterName: other.name)
        {
            return problem + "This directory was restored. If that is the cluster it was restored from, stop its nodes "
                + "for good, or two clusters would acknowledge writes. Then start this node without --join"
        }
        return problem + "To join that other cluster, move the directory away and start with an empty one. If that "
            + "cluster was restored from this one, never run this directory again, or two clusters would acknowledge "
            + "writes. If the address is wrong, correct or drop --join"
    }

    private func isOther(_ cluster: ClusterMembers) -> Bool {
        if !bootstrap.clusterName.isEmpty, cluster.clusterID != bootstrap.clusterName { return true }
        // A node that does not yet know the cluster's identity (its random ID) may not know all members either.
        guard cluster.identity != nil else { return false }
        let traces = ClusterJoin.ClusterEvidence(
            identity: bootstrap.identity, incarnations: directory.incarnations, addresses: [])
        return traces.mismatch(with: cluster) != nil
    }

    private static func members(at endpoint: Endpoint, apiKey: String?) async -> Result<ClusterMembers, ClientError> {
        var options = ClientOptions(apiKey: apiKey)
        options.attemptTimeoutMilliseconds = timeoutMilliseconds
        options.callTimeoutMilliseconds = timeoutMilliseconds
        do throws(ClientError) {
            return .success(try await MemoryClient(endpoints: [endpoint], options: options).members())
        } catch {
            return .failure(error)
        }
    }
}
