// A result together with the state of the store that it belongs to.

public struct StateStamp: Hashable, Sendable {
    /// The index of the write, or of the last entry that the read saw.
    public var appliedIndex: UInt64
    /// The caller accepted a state that may be behind.
    public var isStale = false
    /// How far behind it is at most; nil when nobody can tell.
    public var ageMilliseconds: UInt64?
}

public struct Stamped<Value: Sendable>: Sendable {
    public var value: Value
    /// nil when the store was not asked.
    public var stamp: StateStamp?

    func with<Other>(_ other: Other) -> Stamped<Other> { Stamped<Other>(value: other, stamp: stamp) }
}

extension Committed {
    var stamp: StateStamp { StateStamp(appliedIndex: index) }
    func with<Value>(_ value: Value) -> Stamped<Value> { Stamped(value: value, stamp: stamp) }
}

/// What becomes of a write that a policy judges, unless it is denied.
public enum Governed<Value: Sendable>: Sendable {
    case done(Value)
    case waitsForApproval(pendingID: String, memoryID: String?)
}
