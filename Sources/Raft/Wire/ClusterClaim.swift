/// The evidence of cluster membership that each side sends in the handshake.
///
/// Both values are random, so a node of another cluster with the same name will not match by accident. They are not
/// secret.
public struct ClusterClaim: Hashable, Sendable {
    /// The committed identity of the sender's cluster, or zero if it is not known yet or is withheld.
    public var identity: UInt64
    /// The incarnation (data directory id) that the sender's cluster has recorded for the receiver's id, or zero.
    public var knownIncarnation: UInt64

    public static let none = ClusterClaim(identity: 0, knownIncarnation: 0)
    static let encodedBytes = 16

    public init(identity: UInt64, knownIncarnation: UInt64) {
        self.identity = identity
        self.knownIncarnation = knownIncarnation
    }

    init(decoding reader: inout WireReader) throws(WireError) {
        identity = try reader.uint64("claim.identity")
        knownIncarnation = try reader.uint64("claim.knownIncarnation")
    }

    func encode(to writer: inout WireWriter) {
        writer.uint64(identity)
        writer.uint64(knownIncarnation)
    }
}

/// Identifies the node that refuses a connection, so that the dialer can check whether it belongs to the same cluster.
public struct RefusalProof: Hashable, Sendable {
    /// The incarnation of the refusing node.
    public var incarnation: UInt64
    public var claim: ClusterClaim

    static let encodedBytes = 8 + ClusterClaim.encodedBytes

    public init(incarnation: UInt64, claim: ClusterClaim) {
        self.incarnation = incarnation
        self.claim = claim
    }

    init(decoding reader: inout WireReader) throws(WireError) {
        incarnation = try reader.uint64("refusal.incarnation")
        claim = try ClusterClaim(decoding: &reader)
    }

    func encode(to writer: inout WireWriter) {
        writer.uint64(incarnation)
        claim.encode(to: &writer)
    }
}
