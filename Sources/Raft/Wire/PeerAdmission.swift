/// Whom a node talks to, decided when a connection begins: the pure half of the handshake.
///
/// A name proves nothing, because many clusters have the default one. A peer proves that it belongs here by the
/// cluster's identity. While one side does not know that yet, it is proof that one of the two has recorded the other's
/// data directory.
///
/// A final refusal must never rest on a configuration that is not committed. One that is only in force may be cut away
/// again, and a node that was told "removed" stops for good.
public struct PeerAdmission: Hashable, Sendable {
    private enum Kinship { case proven, unproven, foreign }

    /// This node.
    public var nodeID: NodeID
    /// 16 bytes.
    public var clusterID: [UInt8]
    /// Names this node's data directory.
    public var incarnation: UInt64
    /// The newest committed configuration that this node knows; `.none` when it knows none yet.
    public var configuration: Configuration
    /// The configuration in force. Committed or not, the directories in it were heard by a leader of this cluster, and
    /// an election may need them before anything more can be committed.
    public var newest = Configuration.none
    /// The identity that the cluster told this node when it took it in, or zero.
    public var joinedIdentity: UInt64

    public init(
        nodeID: NodeID, clusterID: [UInt8], incarnation: UInt64 = 0, configuration: Configuration = .none,
        joinedIdentity: UInt64 = 0
    ) {
        self.nodeID = nodeID
        self.clusterID = clusterID
        self.incarnation = incarnation
        self.configuration = configuration
        self.joinedIdentity = joinedIdentity
    }

    private var identity: UInt64 { configuration.identity != 0 ? configuration.identity : joinedIdentity }
    /// Whether this directory knows that some cluster has taken it in.
    private var isSettled: Bool { identity != 0 || knownIncarnation(of: nodeID) != 0 }

    /// What this node shows to `peer`.
    public func claim(to peer: NodeID) -> ClusterClaim {
        ClusterClaim(identity: identity, knownIncarnation: knownIncarnation(of: peer))
    }

    public func proof(to peer: NodeID) -> RefusalProof {
        RefusalProof(incarnation: incarnation, claim: claim(to: peer))
    }

    /// Whether this node has to stop. A directory that no cluster has taken in could check no proof, so it takes
    /// anybody's word: that is how a wiped founder learns that it is one.
    public func isDismissed(by refusal: HandshakeRefusal, proof: RefusalProof?) -> Bool {
        guard refusal.reason.isFinal else { return false }
        guard isSettled else { return true }
        guard let proof else { return false }
        return kinship(of: refusal.from, incarnation: proof.incarnation, claim: proof.claim) == .proven
    }

    /// A founder that has proved nothing may be a neighbour's, sent here by a mistyped address. It is answered only
    /// where this node was told to find it, so founding takes nodes that name each other.
    public func believesAddress(in hello: Hello) -> Bool {
        !configuration.isVoter(hello.from)
            || kinship(of: hello.from, incarnation: hello.incarnation, claim: hello.claim) == .proven
    }

    /// Why a node that dialled this one is refused; nil when it is not.
    public func refusal(of hello: Hello) -> HandshakeRefusal.Reason? {
        if hello.clusterID != clusterID { return .otherCluster }
        if identity != 0, hello.claim.identity != 0, hello.claim.identity != identity { return .otherCluster }
        if hello.to != nodeID { return .otherNode }
        if hello.from == nodeID { return .ownID }
        return refusal(of: hello.from, hello.incarnation, hello.claim, version: hello.versions.upperBound)
    }

    /// Why a node that this one dialled is turned away; nil when it is not. Both directions are judged alike.
    public func refusal(of welcome: Welcome) -> HandshakeRefusal.Reason? {
        refusal(of: welcome.from, welcome.incarnation, welcome.claim, version: welcome.protocolVersion)
    }

    private func refusal(
        of peer: NodeID, _ incarnation: UInt64, _ claim: ClusterClaim, version: UInt16
    ) -> HandshakeRefusal.Reason? {
        let byMembership = refusal(of: peer, incarnation: incarnation)
        switch kinship(of: peer, incarnation: incarnation, claim: claim) {
        case .foreign: return .otherCluster
        case .proven: return byMembership
        case .unproven: break
        }
        // A cluster with an identity has no member of an earlier build, and such a build believes any final refusal.
        guard version >= Hello.claimsVersion else { return identity == 0 ? byMembership : .otherVersion }
        // A cluster with an identity has recorded the directories of all its voters.
        if claim.identity != 0, configuration.isVoter(nodeID) { return .otherCluster }
        if let byMembership { return byMembership }
        // A leader that joined while this node was away would know this directory from its log.
        return isSettled && !configuration.isMember(peer) && !newest.isMember(peer) ? .unknownNode : nil
    }

    private func kinship(of peer: NodeID, incarnation theirs: UInt64, claim: ClusterClaim) -> Kinship {
        if identity != 0, claim.identity != 0 { return claim.identity == identity ? .proven : .foreign }
        if theirs != 0, knownIncarnation(of: peer) == theirs { return .proven }
        guard claim.knownIncarnation != 0 else { return .unproven }
        return claim.knownIncarnation == incarnation ? .proven : .foreign
    }

    private func knownIncarnation(of node: NodeID) -> UInt64 {
        let committed = configuration.member(node)?.incarnation ?? 0
        return committed != 0 ? committed : newest.member(node)?.incarnation ?? 0
    }

    /// Why `peer` of this cluster, speaking from the data directory `incarnation`, is refused; nil when it is not.
    ///
    /// Ids are never used twice: one that was used and is no member's belongs to a node that was removed, and a free
    /// one to a node whose admission this node has not heard of yet. The latter must be let in: it may lead.
    public func refusal(of peer: NodeID, incarnation: UInt64) -> HandshakeRefusal.Reason? {
        if peer.rawValue == 0 { return .unknownNode }
        if configuration.wasRemoved(peer) { return .removed }
        guard let member = configuration.member(peer), member.incarnation != 0 else { return nil }
        return member.incarnation == incarnation ? nil : .otherDirectory
    }
}
