/// Which shards of a fleet may serve a request, and which of them it can do without.
public struct RequestRouting: Sendable {
    /// The only shard of a fleet that serves the request (`X-Mneme-Shard`).
    public var confinedShard: String?
    /// Set for one shard's part of a gathered read, which fails unless the shard has this epoch in the state it reads.
    var expectedEpoch: UInt64?
    /// Whether a gathered read may leave out any shard that does not answer.
    public var acceptsPartial = false
    /// Receives the shards that were left out. If nil, none may be.
    public var missingShards: MissingShards?
    /// If set, a gathered read may leave out the shards that own nothing of this, even without `acceptsPartial`.
    var requiredReach: ShardReach?
    /// Whether a call fails at once if all nodes of its shard are down, because the request can do without it.
    var skipsDownShards = false
    /// The version of the map of the node that sent the request, or nil if a client sent it.
    var senderMapVersion: UInt64?
    /// This shard's epoch when the request was routed. Nil outside a fleet.
    var routedEpoch: UInt64?
    /// Whether the request has been routed. A node that has just joined a shard may do that before it knows its fleet.
    var isRouted = false
    /// Whether this shard keeps the outcome of the write, whose namespaces a move has separated since.
    var hasKeptOutcome = false
    /// Set once a request for a lease has been routed.
    var leaseWait: LeaseWait?
}
