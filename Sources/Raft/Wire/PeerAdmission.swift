/// Decides whether to accept a peer during the handshake. It does no I/O.
///
/// The cluster name proves nothing, because many clusters use the default. A peer proves membership with the cluster's
/// identity, a random number. If one side does not know the identity yet, it is enough that either side has recorded
/// the other's incarnation (random data directory id).
///
/// A permanent refusal must be based on a committed configuration. An uncommitted one may be truncated, the initial one
/// comes from one node's flags, and a node that is told it was removed stops for good.
public struct PeerAdmission: Hashable, Sendable {
    private enum ClusterMatch { case proven, unproven, foreign }

    /// This node.
    public var nodeID: NodeID
    /// 16 bytes.
    public var clusterID: [UInt8]
    /// Identifies this node's data directory.
    public var incarnation: UInt64
    /// The newest committed configuration that this node knows; `.none` when it knows none yet.
    public var configuration: Configuration
    /// The active configuration. Even if it is uncommitted, its incarnations were seen by a leader of this cluster, and
    /// an election may need those nodes before anything more can be committed.
    public var newest = Configuration.none
    /// The cluster identity that this node received when it joined, or zero.
    public var joinedIdentity: UInt64
    /// The members with which this node was first started, in ascending order, or none if it joined.
    public var initialMembers: [NodeID]

    public init(
        nodeID: NodeID, clusterID: [UInt8], incarnation: UInt64 = 0, configuration: Configuration = .none,
        joinedIdentity: UInt64 = 0, initialMembers: [NodeID] = []
    ) {
        self.nodeID = nodeID
        self.clusterID = clusterID
        self.incarnation = incarnation
        self.configuration = configuration
        self.joinedIdentity = joinedIdentity
        self.initialMembers = initialMembers
    }

    private var identity: UInt64 { configuration.identity != 0 ? configuration.identity : joinedIdentity }
    /// Whether this directory is known to belong to a cluster.
    private var belongsToCluster: Bool { identity != 0 || knownIncarnation(of: nodeID) != 0 }

    /// Returns the evidence of cluster membership to send to `peer`.
    ///
    /// An initial member can fail after its first vote, before a leader has recorded its directory. The identity is
    /// withheld from it, because it could not verify one and would take its own cluster for another.
    public func claim(to peer: NodeID) -> ClusterClaim {
        let known = knownIncarnation(of: peer)
        if known == 0, configuration.isVoter(peer) { return .none }
        return ClusterClaim(identity: identity, knownIncarnation: known)
    }

    /// The members with which this node wants to bootstrap a cluster, or none if it belongs to one already.
    public var bootstrapMembers: [NodeID] { belongsToCluster ? [] : initialMembers }

    /// Returns the evidence to attach to a refusal sent to `peer`.
    public func proof(to peer: NodeID) -> RefusalProof {
        RefusalProof(incarnation: incarnation, claim: claim(to: peer))
    }

    /// Returns true if the refusal requires this node to stop. A directory that belongs to no cluster cannot check a
    /// proof, so it trusts any refusal. That is how an initial member learns that its directory was wiped.
    public func isDismissed(by refusal: HandshakeRefusal, proof: RefusalProof?) -> Bool {
        guard refusal.reason.isFinal else { return false }
        guard belongsToCluster else { return true }
        guard let proof else { return false }
        return clusterMatch(of: refusal.from, incarnation: proof.incarnation, claim: proof.claim) == .proven
    }

    /// Returns whether to use the address that a peer advertises. An initial member without proof may belong to another
    /// cluster and have a mistyped peer address. It is contacted only at its configured address, so bootstrap succeeds
    /// only if the nodes list each other.
    public func trustsAddress(in hello: Hello) -> Bool {
        !configuration.isVoter(hello.from)
            || clusterMatch(of: hello.from, incarnation: hello.incarnation, claim: hello.claim) == .proven
    }

    /// Returns the reason to refuse an inbound connection, or nil to accept it.
    public func refusal(of hello: Hello) -> HandshakeRefusal.Reason? {
        if hello.clusterID != clusterID { return .otherCluster }
        if identity != 0, hello.claim.identity != 0, hello.claim.identity != identity { return .otherCluster }
        if hello.to != nodeID { return .otherNode }
        if hello.from == nodeID { return .ownID }
        if listsOtherMembers(hello) { return .otherMembers }
        return refusal(of: hello.from, hello.incarnation, hello.claim)
    }

    /// Whether the peer wants to bootstrap with other members than this node. The two must not vote for each other: a
    /// list that lacks a node would become the cluster's, and no flag could then correct it.
    private func listsOtherMembers(_ hello: Hello) -> Bool {
        guard !hello.initialMembers.isEmpty, !initialMembers.isEmpty else { return false }
        // A running cluster judges its members by their directories.
        return hello.initialMembers != initialMembers && !(belongsToCluster && configuration.isMember(hello.from))
    }

    /// Names both lists of initial members after a refusal for `otherMembers`.
    public func disagreement(with refusal: HandshakeRefusal) -> String {
        """
        \(refusal), but this node with \(HandshakeRefusal.text(initialMembers)). Give all initial members the same \
        --peer flags, or use --join for a running cluster
        """
    }

    /// Returns the reason to reject the peer of an outbound connection, or nil to accept it. Both directions use the
    /// same rules.
    public func refusal(of welcome: Welcome) -> HandshakeRefusal.Reason? {
        refusal(of: welcome.from, welcome.incarnation, welcome.claim)
    }

    private func refusal(of peer: NodeID, _ incarnation: UInt64, _ claim: ClusterClaim) -> HandshakeRefusal.Reason? {
        let byMembership = refusal(of: peer, incarnation: incarnation)
        switch clusterMatch(of: peer, incarnation: incarnation, claim: claim) {
        case .foreign: return .otherCluster
        case .proven: return byMembership
        case .unproven: break
        }
        // A cluster shows its identity to its own voters only together with their incarnations. The peer has not
        // recorded this voter's, so it belongs to a different cluster.
        if claim.identity != 0, configuration.isVoter(nodeID) { return .otherCluster }
        if let byMembership { return byMembership }
        // Refuse an unknown node. If it were a leader that joined while this node was disconnected, it would have this
        // node's incarnation in its log and would have proven its membership above.
        return belongsToCluster && !configuration.isMember(peer) && !newest.isMember(peer) ? .unknownNode : nil
    }

    private func clusterMatch(of peer: NodeID, incarnation theirs: UInt64, claim: ClusterClaim) -> ClusterMatch {
        if identity != 0, claim.identity != 0 { return claim.identity == identity ? .proven : .foreign }
        if theirs != 0, knownIncarnation(of: peer) == theirs { return .proven }
        guard claim.knownIncarnation != 0 else { return .unproven }
        return claim.knownIncarnation == incarnation ? .proven : .foreign
    }

    private func knownIncarnation(of node: NodeID) -> UInt64 {
        let committed = configuration.member(node)?.incarnation ?? 0
        return committed != 0 ? committed : newest.member(node)?.incarnation ?? 0
    }

    /// Returns the reason to refuse `peer`, a node of this cluster with the given incarnation, or nil to accept it.
    ///
    /// Ids are never reused, so a used id that is not a member's belongs to a removed node. An unused id belongs to a
    /// node whose addition this node has not seen yet. It must be accepted, because it may be the leader.
    public func refusal(of peer: NodeID, incarnation: UInt64) -> HandshakeRefusal.Reason? {
        if peer.rawValue == 0 { return .unknownNode }
        let isFromFlags = !belongsToCluster && configuration.memberIDs == initialMembers
        if !isFromFlags, configuration.wasRemoved(peer) { return .removed }
        guard let member = configuration.member(peer), member.incarnation != 0 else { return nil }
        return member.incarnation == incarnation ? nil : .otherDirectory
    }
}
