import StateMachine

/// The nodes of one shard, copied from its log. Of two records of a shard, the one with the higher version is newer.
/// The nodes are not taken from Raft's configuration, where a new zone would be a change of membership.
public struct ShardRecord: Hashable, Sendable, Codable {
    /// The identity of the shard's cluster.
    public var identity: UInt64
    public var sites: Sites

    public init(identity: UInt64, sites: Sites) {
        self.identity = identity
        self.sites = sites
    }
}

/// What one node tells another. An exchange runs through the cases of `Content` in their order, and ends as soon as
/// nothing is left to tell.
public struct GossipMessage: Hashable, Sendable, Codable {
    /// The three steps of an exchange.
    public enum Content: Hashable, Sendable, Codable {
        /// A hash of the identities and versions of all the sender's records.
        case hash(UInt64)
        /// The version of the sender's record for each shard's identity, which is zero if it has none.
        case versions([UInt64: UInt64])
        /// Records that the receiver lacks, and the identities of those that the sender wants in return.
        case records([ShardRecord], wanted: [UInt64])
    }

    public var fleet: UInt64
    public var content: Content

    public init(fleet: UInt64, _ content: Content) {
        self.fleet = fleet
        self.content = content
    }
}
