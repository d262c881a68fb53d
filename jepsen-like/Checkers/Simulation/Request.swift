// The types of the register workload: client requests, log entries and outcomes.
//
// The state machine, the workload and the checkers share them. They do not depend on nodes, terms or encodings.

/// The kind of a client operation.
public enum Action: UInt8, Sendable, Hashable {
    /// Opens a session, whose ID is the log index of this request.
    case open = 0
    case write = 1
    case compareAndSet = 2
    /// Appends `value` to the key's list.
    case append = 3
    /// Reads the register and the list of one key. Reads are never logged.
    case read = 4
}

/// A client request as it is stored in the log.
public struct Request: Hashable, Sendable {
    public var client: UInt32
    /// Numbers all of a client's requests. A retry keeps its number, and a new session continues the sequence.
    public var sequence: UInt32
    /// Distinguishes the attempts of one request, so that a refused attempt can be recognized if it is applied anyway.
    public var attempt: UInt32
    /// The session ID, or zero for `open`.
    public var session: UInt64
    /// The wall clock of the proposing node. It is the state machine's only source of time.
    public var loggedAtNanoseconds: Int64
    public var action: Action
    public var key: UInt32
    public var value: UInt32
    /// For `compareAndSet`, the value that the register must hold.
    public var expected: UInt32

    public init(
        client: UInt32, sequence: UInt32, attempt: UInt32 = 0, session: UInt64 = 0, loggedAtNanoseconds: Int64 = 0,
        action: Action, key: UInt32 = 0, value: UInt32 = 0, expected: UInt32 = 0
    ) {
        self.client = client
        self.sequence = sequence
        self.attempt = attempt
        self.session = session
        self.loggedAtNanoseconds = loggedAtNanoseconds
        self.action = action
        self.key = key
        self.value = value
        self.expected = expected
    }
}

/// The result of applying a request.
public struct Outcome: Hashable, Sendable {
    /// Whether the request took effect, and if not, why.
    public enum Status: UInt8, Sendable {
        case done = 1
        /// A compare-and-set found a different value. Nothing changed.
        case mismatch = 2
        /// The session or this sequence number's outcome has been evicted. This attempt had no effect, but an earlier
        /// attempt may have had one.
        case expired = 3
        /// A later key has taken over this key's slot. Nothing changed.
        case retired = 4
        /// The list has reached its maximum length. Nothing changed.
        case full = 5
        /// The command could not be decoded.
        case malformed = 6
    }
    public var status: Status
    /// The log index at which the request was decided. For a retry, the index of the first decided attempt.
    public var index: UInt64
    /// For `compareAndSet`, the previous value. For `append`, the new length of the list.
    public var value: UInt32

    public init(status: Status, index: UInt64, value: UInt32 = 0) {
        self.status = status
        self.index = index
        self.value = value
    }

    /// Whether the outcome is final. Only final outcomes are cached in the session.
    public var isDecided: Bool { status != .expired && status != .malformed }
}

/// An entry of the canonical log, with its outcome from the first time it was applied.
public struct LoggedRequest: Hashable, Sendable {
    public var index: UInt64
    public var request: Request
    public var outcome: Outcome
    public init(index: UInt64, request: Request, outcome: Outcome) {
        self.index = index
        self.request = request
        self.outcome = outcome
    }
}

/// The limits of the register machine. They must be the same on all nodes, or the replicas diverge.
public struct RegisterLimits: Hashable, Sendable {
    /// The number of keys that are live at once. Key k occupies slot k mod `slots` until a later key in that slot
    /// retires it.
    public var slots = 6
    /// The maximum number of sessions. Opening another evicts the least recently used one, by log index.
    public var sessionsMax = 64
    /// The idle time after which a session is evicted, measured in logged time.
    public var sessionTTLNanoseconds: Int64 = 60_000_000_000
    /// The number of outcomes cached per session.
    public var outcomesPerSession = 4
    public var listLengthMax = 128
    public init() {}
}
