/// What an object does when its operations come one after the other: the definition that a concurrent history is
/// held against.
///
/// A model must hold no state of its own, because the search backtracks.
public protocol SequentialModel {
    associatedtype State: Hashable
    /// What was asked, with what was answered if that is known. Two equal ones are interchangeable.
    associatedtype Operation: Hashable

    var initialState: State { get }

    /// The state after `operation`, or nil when its answer is impossible in `state`. One without a known answer is
    /// placed for what it changes alone, so where it changes nothing, nil and `state` mean the same.
    func next(_ state: State, _ operation: Operation) -> State?

    /// Whether it leaves every state as it is.
    func isRead(_ operation: Operation) -> Bool

    /// An operation that leads wherever this one leads, and from every state; nil when there is none. A write can
    /// stand in for a swap to the same value.
    func substitute(for operation: Operation) -> Operation?
}

extension SequentialModel {
    public func substitute(for operation: Operation) -> Operation? { nil }
}

/// How much a search may cost before it gives up. Steps, not seconds: the same history always gets the same verdict.
public struct LinearizabilityLimits: Hashable, Sendable {
    /// For one object. A million steps take a second at most.
    public var stepsPerKeyMax = 60_000_000
    /// For all objects of a history together.
    public var stepsMax = 300_000_000
    /// For the configurations that one search remembers.
    public var cacheBytesMax = 1 << 30

    public init() {}
    public init(stepsPerKeyMax: Int, stepsMax: Int = .max, cacheBytesMax: Int = 1 << 30) {
        self.stepsPerKeyMax = stepsPerKeyMax
        self.stepsMax = stepsMax
        self.cacheBytesMax = cacheBytesMax
    }
}

/// An operation with its place in time.
public struct TimedOperation<Operation: Hashable> {
    public var operation: Operation
    public var invoked: Int
    /// `Int.max`: its end is unknown. It may take effect at any time after its invocation, or never.
    public var completed: Int

    public init(_ operation: Operation, invoked: Int, completed: Int) {
        self.operation = operation
        self.invoked = invoked
        self.completed = completed
    }
    var isUnknown: Bool { completed == .max }
}

/// What a search found. Numbers are places in the operations it was given.
public enum LinearizabilityResult<State: Hashable> {
    /// In this order everything fits; nil when none was kept. Operations without a known end that are not needed are
    /// not in it.
    case linearizable(order: [Int]?)
    case stuck(LinearizabilityFailure<State>)
    /// Over a limit: undecided.
    case tooHard
}

/// Why there is no order.
public struct LinearizabilityFailure<State: Hashable> {
    /// The longest order that fits as far as it goes.
    public var longestPrefix: [Int]
    /// No order gets past the end of this one.
    public var blocked: Int
    /// All that the object can have been while `blocked` was waiting for its place; at most sixteen.
    public var states: [State]
}
