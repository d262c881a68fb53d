/// The sequential specification of an object, against which a concurrent history is checked.
///
/// A model must hold no state of its own, because the search backtracks.
public protocol SequentialModel {
    associatedtype State: Hashable
    /// A request, with its response if that is known. Equal operations are interchangeable.
    associatedtype Operation: Hashable

    var initialState: State { get }

    /// Returns the state after `operation`, or nil if its response is impossible in `state`. An indeterminate operation
    /// is linearized only for its effect, so if it has none, returning nil and returning `state` are equivalent.
    func next(_ state: State, _ operation: Operation) -> State?

    /// Whether the operation leaves every state unchanged.
    func isRead(_ operation: Operation) -> Bool

    /// Returns an operation that produces the same state as this one and is legal in every state, or nil if there is
    /// none. For example, a write can replace a compare-and-set to the same value.
    func substitute(for operation: Operation) -> Operation?
}

extension SequentialModel {
    public func substitute(for operation: Operation) -> Operation? { nil }
}

/// The cost limits of a linearizability check. They count steps rather than seconds, so that a history always gets the
/// same result.
public struct LinearizabilityLimits: Hashable, Sendable {
    /// The step limit for one object. A million steps take at most one second.
    public var stepsPerKeyMax = 60_000_000
    /// The step limit for all objects of a history together.
    public var stepsMax = 300_000_000
    /// The memory limit for the configurations that one search caches.
    public var cacheBytesMax = 1 << 30

    public init() {}
    public init(stepsPerKeyMax: Int, stepsMax: Int = .max, cacheBytesMax: Int = 1 << 30) {
        self.stepsPerKeyMax = stepsPerKeyMax
        self.stepsMax = stepsMax
        self.cacheBytesMax = cacheBytesMax
    }
}

/// An operation with the history positions of its invocation and completion.
public struct TimedOperation<Operation: Hashable> {
    public var operation: Operation
    public var invoked: Int
    /// `Int.max` for an indeterminate operation, which may take effect at any time after its invocation, or never.
    public var completed: Int

    public init(_ operation: Operation, invoked: Int, completed: Int) {
        self.operation = operation
        self.invoked = invoked
        self.completed = completed
    }
    var isUnknown: Bool { completed == .max }
}

/// The result of a linearizability search. Operations are identified by their indexes in the input.
public enum LinearizabilityResult<State: Hashable> {
    /// `order` is a valid linearization, or nil if none was recorded. It omits the indeterminate operations that are
    /// not needed.
    case linearizable(order: [Int]?)
    case stuck(LinearizabilityFailure<State>)
    /// The search exceeded a limit before it could decide.
    case tooHard
}

/// The evidence that a history is not linearizable.
public struct LinearizabilityFailure<State: Hashable> {
    /// The longest legal partial linearization.
    public var longestPrefix: [Int]
    /// The operation whose completion no linearization gets past.
    public var blocked: Int
    /// Up to 16 states that the object could have had while `blocked` was pending.
    public var states: [State]
}
