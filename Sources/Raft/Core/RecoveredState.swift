// The state that a node recovers from disk at startup and passes to `RaftCore.init`.

/// A range of log entries with the same `term`, from `first` up to the next run. A log has few runs, so the core keeps
/// them all in memory and knows the term of every index without reading the disk.
public struct TermRun: Hashable, Sendable {
    public var term: Term
    public var first: LogIndex
    public init(term: Term, first: LogIndex) {
        self.term = term
        self.first = first
    }
}

/// A configuration and the index of its log entry. Index zero denotes the initial configuration.
public struct LoggedConfiguration: Hashable, Sendable {
    public var index: LogIndex
    public var configuration: Configuration
    public init(index: LogIndex, configuration: Configuration) {
        self.index = index
        self.configuration = configuration
    }
    public static let none = LoggedConfiguration(index: .zero, configuration: .none)
}

/// The durable state from which a `RaftCore` starts.
public struct RecoveredState: Hashable, Sendable {
    public var hardState: HardState
    /// The log starts after this position. Earlier entries exist only in the state machine's checkpoint.
    public var base: LogPosition
    /// Runs of the log from `base.index + 1` to `lastIndex`, ascending; empty for an empty log.
    public var termRuns: [TermRun]
    public var lastIndex: LogIndex
    /// The contiguous entries to keep in memory. They end at `lastIndex` and include at least all entries after
    /// `applied`.
    public var tail: [Entry]
    /// The last index that the state machine has durably applied.
    public var applied: LogIndex
    /// The configuration at `applied`, taken from the state machine or the initial members. Later ones are in `tail`.
    /// If nil, the configuration passed to `RaftCore.init` is used.
    public var configuration: LoggedConfiguration?

    public init(
        hardState: HardState = HardState(), base: LogPosition = .zero, termRuns: [TermRun] = [],
        lastIndex: LogIndex = .zero, tail: [Entry] = [], applied: LogIndex = .zero,
        configuration: LoggedConfiguration? = nil
    ) {
        self.hardState = hardState
        self.base = base
        self.termRuns = termRuns
        self.lastIndex = lastIndex
        self.tail = tail
        self.applied = applied
        self.configuration = configuration
    }
}
