// Results tagged with the store state that they came from.

/// The log position and staleness of a result. The HTTP interface reports them in response headers.
public struct StateStamp: Hashable, Sendable, Codable {
    /// The index of the write, or of the last entry that the read saw.
    public var appliedIndex: UInt64
    /// Whether the caller requested a stale read.
    public var isStale = false
    /// An upper bound on staleness, or nil if it is unknown.
    public var ageMilliseconds: UInt64?
    /// For a read, the position from which a watch returns exactly the changes that the read did not see.
    public var position: WatchPosition?
    /// For a read that was gathered in a fleet, the positions of its parts instead.
    var shardPositions: [WatchPosition]?
    /// For a change of a fleet's settings, the shards that have not confirmed it, or nil if all have.
    public var pendingShards: [String]?

    /// The text from which a watch resumes.
    public var positionText: String? { shardPositions?.map(\.description).joined().nonEmpty ?? position?.description }
}

/// The result of an operation, together with the store state that it came from.
public struct Stamped<Value: Sendable>: Sendable {
    public var value: Value
    /// Nil if the store was not accessed.
    public var stamp: StateStamp?

    public func with<Other>(_ other: Other) -> Stamped<Other> { Stamped<Other>(value: other, stamp: stamp) }
}

extension Stamped: Codable where Value: Codable {}

extension Committed {
    var stamp: StateStamp {
        StateStamp(appliedIndex: index, pendingShards: pendingShards.isEmpty ? nil : pendingShards)
    }
    func with<Value>(_ value: Value) -> Stamped<Value> { Stamped(value: value, stamp: stamp) }
}

/// The result of a write that a namespace policy either allowed or queued for approval. A denied write throws instead.
public enum Governed<Value: Sendable>: Sendable {
    case done(Value)
    case waitsForApproval(pendingID: String, memoryID: String?)
}
