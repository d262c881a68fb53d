import Client
import Posix

/// Asks a running cluster to take in a new node: the one call that `mneme serve --join` makes before it is a node.
///
/// Nothing is written to disk here; the caller saves the cluster's answer.
public struct ClusterJoin: Sendable {
    /// Elections may come between; after this long there is no cluster that could take a node in.
    private static let callMilliseconds: Int64 = 30_000

    /// What the cluster says to the new node.
    public struct Ticket: Hashable, Sendable {
        public var nodeID: UInt64
        public var clusterID: String
        public var members: [ClusterMember]
        /// It is zero where the cluster has none yet.
        public var identity: UInt64

        init(nodeID: UInt64, of cluster: ClusterMembers) {
            self.nodeID = nodeID
            clusterID = cluster.clusterID
            members = cluster.members
            identity = cluster.identity.flatMap { UInt64($0, radix: 16) } ?? 0
        }
    }

    /// What a damaged directory still knows of its cluster. A name is not enough, because many have the default one.
    public struct Traces: Sendable {
        /// Zero when the directory does not tell, as a founder's does not.
        var identity: UInt64
        var incarnations: Set<UInt64>
        var addresses: Set<String>

        public init(identity: UInt64, incarnations: Set<UInt64>, addresses: Set<String>) {
            self.identity = identity
            self.incarnations = incarnations
            self.addresses = addresses
        }

        /// The best evidence that there is decides.
        public func doubt(about cluster: ClusterMembers) -> String? {
            if identity != 0 {
                return cluster.identity.flatMap { UInt64($0, radix: 16) } == identity ? nil : "has another identity"
            }
            if !incarnations.isEmpty {
                let theirs = cluster.members.compactMap { $0.incarnation.flatMap { UInt64($0, radix: 16) } }
                return incarnations.isDisjoint(with: theirs) ? "has no member that this directory has met" : nil
            }
            guard !addresses.isEmpty, addresses.isDisjoint(with: cluster.members.map(\.address)) else { return nil }
            return "has no member at an address that this directory knows"
        }
    }

    private let client: MemoryClient

    /// - Parameter endpoints: where the cluster's nodes listen for clients.
    public init(endpoints: [Endpoint]) {
        client = MemoryClient(
            endpoints: endpoints,
            options: ClientOptions(callTimeoutMilliseconds: ClusterJoin.callMilliseconds, roundPauseMilliseconds: 200))
    }

    /// The name of the cluster that answers.
    public func name() async throws(ToolError) -> String {
        do throws(ClientError) { return try await client.members().clusterID } catch {
            throw ToolError("join the cluster", error)
        }
    }

    /// Returns as soon as the cluster has taken the node in as a learner; it catches up once it runs.
    ///
    /// Asking again for the same address gives the same id, as long as no node has spoken under it.
    public func ask(_ member: NewMember) async throws(ToolError) -> Ticket {
        do throws(ClientError) {
            let answer = try await client.addMember(member, waitMilliseconds: 0)
            guard let id = answer.ids.first else { throw .invalidRequest("the cluster named no id") }
            return Ticket(nodeID: id, of: answer.cluster)
        } catch {
            throw ToolError("join the cluster", error)
        }
    }

    /// Asks for a place for a node that starts anew where another was: it replaces that one, if that one still counts.
    /// - Parameter old: the id of before; nil when the directory does not tell any more, which is well only when the
    ///   cluster has taken the new node in already.
    /// - Parameters:
    ///   - cluster: the name of the cluster that the node was in, if that is known.
    ///   - formerAddress: where the directory says that `old` was. Every cluster has a node 1, so without this
    ///     check a mistyped endpoint would replace a healthy voter of a neighbour.
    public func askForPlace(
        of old: UInt64?, at address: String, in cluster: String? = nil, formerAddress: String? = nil,
        traces: Traces? = nil
    ) async throws(ToolError) -> Ticket {
        let known: ClusterMembers
        do throws(ClientError) { known = try await client.members() } catch {
            throw ToolError("see the members", error)
        }
        if let cluster, !cluster.isEmpty, cluster != known.clusterID {
            throw ToolError("the directory is of cluster '\(cluster)', but these nodes are of '\(known.clusterID)'")
        }
        if let doubt = traces?.doubt(about: known) {
            throw ToolError(
                "the cluster that answered \(doubt): it may be another cluster. Nothing was changed. "
                    + "If it is the right one, add --replaces \(old.map { String($0) } ?? "ID")")
        }
        if let waiting = known.members.first(where: { $0.address == address && $0.incarnation == nil }),
            waiting.role != "voter"
        {
            return Ticket(nodeID: waiting.id, of: known)
        }
        guard let old else {
            throw ToolError(
                "the directory does not say which node it was; name it by --replaces. The members are:\n"
                    + MembershipText.table(known))
        }
        if let formerAddress, let member = known.member(old), ![formerAddress, address].contains(member.address) {
            throw ToolError(
                "this directory is node \(old) at \(formerAddress), but the cluster that answered has its node \(old) "
                    + "at \(member.address): it may be another cluster. If it is the right one, add --replaces \(old)")
        }
        switch known.member(old)?.role {
        case "voter": return try await ask(NewMember(address: address, replaces: old))
        case nil: return try await ask(NewMember(address: address))
        default:
            // A learner does not vote, so it can go in the same step.
            do throws(ClientError) {
                let answer = try await client.changeMembers(
                    add: [NewMember(address: address)], remove: [old], waitMilliseconds: 0)
                guard let id = answer.ids.first else { throw .invalidRequest("the cluster named no id") }
                return Ticket(nodeID: id, of: answer.cluster)
            } catch {
                throw ToolError("join the cluster", error)
            }
        }
    }
}
