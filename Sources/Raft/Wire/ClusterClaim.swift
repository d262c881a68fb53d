/// What each side of a handshake shows of its cluster besides the name, from protocol version 5 on.
///
/// Both numbers are random, so a node of another cluster does not have them by accident. They are no secrets.
public struct ClusterClaim: Hashable, Sendable {
    /// The committed identity of the speaker's cluster, or zero while it knows none.
    public var identity: UInt64
    /// The data directory that the speaker's cluster has recorded for the listener's id, or zero.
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

/// Says who refuses a connection, so that the dialler can tell its own cluster's word from a stranger's.
public struct RefusalProof: Hashable, Sendable {
    /// Names the data directory of the node that refuses.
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
