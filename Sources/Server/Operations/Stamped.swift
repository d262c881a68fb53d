// Results tagged with the store state that they came from.

/// The log position and staleness of a result. The HTTP interface reports them in response headers.
public struct StateStamp: Hashable, Sendable {
    /// The index of the write, or of the last entry that the read saw.
    public var appliedIndex: UInt64
    /// Whether the caller requested a stale read.
    public var isStale = false
    /// An upper bound on staleness, or nil if it is unknown.
    public var ageMilliseconds: UInt64?
    /// For a read, the position from which a watch returns exactly the changes that the read did not see.
    public var position: WatchPosition?
}

/// The result of an operation, together with the store state that it came from.
public struct Stamped<Value: Sendable>: Sendable {
    public var value: Value
    /// Nil if the store was not accessed.
    public var stamp: StateStamp?

    func with<Other>(_ other: Other) -> Stamped<Other> { Stamped<Other>(value: other, stamp: stamp) }
}

extension Committed {
    var stamp: StateStamp { StateStamp(appliedIndex: index) }
    func with<Value>(_ value: Value) -> Stamped<Value> { Stamped(value: value, stamp: stamp) }
}

/// The result of a write that a namespace policy either allowed or queued for approval. A denied write throws instead.
public enum Governed<Value: Sendable>: Sendable {
    case done(Value)
    case waitsForApproval(pendingID: String, memoryID: String?)
}
