import Client
import Posix

/// Asks a running cluster to add a new node. `mneme serve --join` makes this request before it starts the node.
///
/// Nothing is written to disk here; the caller saves the cluster's response.
public struct ClusterJoin: Sendable {
    /// Long enough to span leader elections. After this time the cluster is considered unavailable.
    private static let callMilliseconds: Int64 = 30_000

    /// The node ID that the cluster assigned to the new node, and the cluster's identity and members.
    public struct JoinResult: Hashable, Sendable {
        public var nodeID: UInt64
        /// The cluster's name.
        public var clusterID: String
        public var members: [ClusterMember]
        /// The random number that distinguishes clusters of the same name, or zero if the cluster has none yet.
        public var identity: UInt64

        init(nodeID: UInt64, of cluster: ClusterMembers) {
            self.nodeID = nodeID
            clusterID = cluster.clusterID
            members = cluster.members
            identity = cluster.identity.flatMap { UInt64($0, radix: 16) } ?? 0
        }
    }

    /// The information that a damaged data directory still holds about its cluster. The name alone cannot identify a
    /// cluster, because many clusters use the default name.
    public struct ClusterEvidence: Sendable {
        /// The cluster's identity, or zero if the directory does not record it. An initial member's directory does not.
        var identity: UInt64
        /// The incarnations (random IDs of data directories) of this directory and of the peers it has connected to.
        var incarnations: Set<UInt64>
        var addresses: Set<String>

        public init(identity: UInt64, incarnations: Set<UInt64>, addresses: Set<String>) {
            self.identity = identity
            self.incarnations = incarnations
            self.addresses = addresses
        }

        /// Returns why `cluster` may not be the directory's cluster, or nil if it matches. Only the strongest available
        /// evidence is used: the identity, else the incarnations, else the addresses.
        public func mismatch(with cluster: ClusterMembers) -> String? {
            if identity != 0 {
                return cluster.identity.flatMap { UInt64($0, radix: 16) } == identity ? nil : "has a different identity"
            }
            if !incarnations.isEmpty {
                let theirs = cluster.members.compactMap { $0.incarnation.flatMap { UInt64($0, radix: 16) } }
                return incarnations.isDisjoint(with: theirs) ? "has no member that is recorded in this directory" : nil
            }
            guard !addresses.isEmpty, addresses.isDisjoint(with: cluster.members.map(\.address)) else { return nil }
            return "has no member at any address recorded in this directory"
        }
    }

    private let client: MemoryClient

    /// - Parameter endpoints: The client (HTTP) endpoints of the cluster's nodes.
    public init(endpoints: [Endpoint], apiKey: String? = ClientOptions.environmentKey) {
        client = MemoryClient(
            endpoints: endpoints,
            options: ClientOptions(
                apiKey: apiKey, callTimeoutMilliseconds: ClusterJoin.callMilliseconds, roundPauseMilliseconds: 200))
    }

    /// Adds the node to the cluster as a learner and returns without waiting for it to catch up.
    ///
    /// Repeating the request for the same address returns the same ID, as long as no node has contacted the cluster
    /// with that ID.
    /// - Parameter learners: Members to remove in the same change, which is possible because they do not vote.
    public func join(_ member: NewMember, removing learners: [UInt64] = []) async throws(ToolError) -> JoinResult {
        do throws(ClientError) {
            let response =
                learners.isEmpty
                ? try await client.addMember(member, waitMilliseconds: 0)
                : try await client.changeMembers(add: [member], remove: learners, waitMilliseconds: 0)
            guard let id = response.ids.first else {
                throw .invalidRequest("the cluster's response contains no node id")
            }
            return JoinResult(nodeID: id, of: response.cluster)
        } catch {
            throw ToolError("join the cluster", error)
        }
    }

    /// Adds a node that starts with empty state in place of a damaged one, which is removed if it is still a member.
    /// - Parameters:
    ///   - old: The previous node's ID, or nil if the directory no longer records it. With nil, the call succeeds only
    ///     if the cluster has already added the new node.
    ///   - address: The Raft address of the new node.
    ///   - cluster: The name of the previous node's cluster, if known.
    ///   - previousAddress: The address that the directory records for `old`. Every cluster has a node 1, so without
    ///     this check a mistyped endpoint would replace a healthy voter of another cluster.
    ///   - evidence: Further information from the directory, used to check that the right cluster responded.
    ///   - region: The region of the new node.
    public func rejoin(
        replacing old: UInt64?, at address: String, in cluster: String? = nil, previousAddress: String? = nil,
        evidence: ClusterEvidence? = nil, region: String? = nil
    ) async throws(ToolError) -> JoinResult {
        let known: ClusterMembers
        do throws(ClientError) { known = try await client.members() } catch {
            throw ToolError("list the members", error)
        }
        if let cluster, !cluster.isEmpty, cluster != known.clusterID {
            throw ToolError(
                "the directory belongs to cluster '\(cluster)', but these nodes belong to cluster '\(known.clusterID)'")
        }
        if let mismatch = evidence?.mismatch(with: known) {
            throw ToolError(
                """
                the cluster that responded \(mismatch), so it may be a different cluster. Nothing was changed. If it \
                is the right one, add --replaces \(old.map { String($0) } ?? "ID")
                """
            )
        }
        if let waiting = known.members.first(where: { $0.address == address && $0.incarnation == nil }),
            waiting.role != "voter"
        {
            return JoinResult(nodeID: waiting.id, of: known)
        }
        guard let old else {
            throw ToolError(
                "the directory does not record its node id; give the id with --replaces. The members are:\n"
                    + MembershipText.table(known))
        }
        if let previousAddress, let member = known.member(old), ![previousAddress, address].contains(member.address) {
            throw ToolError(
                """
                this directory belongs to node \(old) at \(previousAddress), but the cluster that responded has node \
                \(old) at \(member.address), so it may be a different cluster. If it is the right one, add --replaces \
                \(old)
                """
            )
        }
        switch known.member(old)?.role {
        case "voter": return try await join(NewMember(address: address, replaces: old).located(in: region))
        case nil: return try await join(NewMember(address: address).located(in: region))
        default: return try await join(NewMember(address: address).located(in: region), removing: [old])
        }
    }
}
