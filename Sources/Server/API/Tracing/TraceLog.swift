import Logging
import Operations
import Synchronization

/// Writes one log line for each traced request.
///
/// The line contains the route pattern, but never the path or query, which may contain an API key or memory text.
public final class TraceLog: Sendable {
    /// The rate limit for trace lines. Any client can trigger one, and the log may share a disk with the store.
    static let linesPerSecondMax = 1_000

    private struct Window {
        var start = ContinuousClock.now
        var lines = 0
        var skipped = 0
    }

    private let logger: Logger
    private let leadership: @Sendable () -> (term: UInt64, leaderID: UInt64?)
    private let window = Mutex(Window())

    /// - Parameter leadership: Returns the current term and leader, as known to this node.
    public init(logger: Logger, leadership: @escaping @Sendable () -> (term: UInt64, leaderID: UInt64?)) {
        self.logger = logger
        self.leadership = leadership
    }

    func write(_ trace: TracedRequest, _ match: Router.Match, _ status: Int, at now: ContinuousClock.Instant = .now) {
        // An unsampled trace is logged at info level only if the request failed with a server error.
        let level: Logger.Level = trace.isSampled || status >= 500 ? .info : .debug
        guard level >= logger.logLevel, let skipped = reserveLine(at: now) else { return }
        let (term, leaderID) = leadership()
        let microseconds = Int((now - trace.start) / .microseconds(1))
        var fields = [
            "trace_id": trace.traceID, "parent_id": trace.parentID, "status": "\(status)", "term": "\(term)",
            "duration_us": "\(microseconds)",
        ]
        if case .route(let route, _, _) = match { fields["route"] = route.label.debugDescription }
        fields["leader"] = leaderID.map { "\($0)" }
        // Quote the value, so that a client cannot inject its own fields into the line.
        fields["tracestate"] = trace.state?.debugDescription
        let indexes = trace.tracedIndexes.indexes
        fields["index"] = indexes.written.map { "\($0.upperBound)" }
        if let written = indexes.written, written.count > 1 { fields["first_index"] = "\(written.lowerBound)" }
        if indexes.written == nil { fields["read_index"] = indexes.read.map { "\($0)" } }
        if skipped > 0 { fields["lines_skipped"] = "\(skipped)" }
        logger.log(level: level, "request", metadata: fields.mapValues { .string($0) })
    }

    /// Applies the rate limit. Returns the number of lines skipped before this one, or nil if this one must be skipped
    /// too.
    private func reserveLine(at now: ContinuousClock.Instant) -> Int? {
        window.withLock { window in
            if now - window.start >= .seconds(1) {
                window.start = now
                window.lines = 0
            }
            guard window.lines < Self.linesPerSecondMax else {
                window.skipped += 1
                return nil
            }
            window.lines += 1
            return exchange(&window.skipped, with: 0)
        }
    }
}
