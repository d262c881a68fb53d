import Logging
import Operations
import Synchronization

/// Writes one line of the node's log for each traced request.
///
/// The line has the pattern of the route and never its path or query, which may hold a key or a memory's words.
public final class TraceLog: Sendable {
    /// Whoever reaches the port can ask for a line, and the log may share its disk with the store.
    static let linesPerSecondMax = 1_000

    private struct Window {
        var start = ContinuousClock.now
        var lines = 0
        var skipped = 0
    }

    private let logger: Logger
    private let leadership: @Sendable () -> (term: UInt64, leaderID: UInt64?)
    private let window = Mutex(Window())

    /// - Parameter leadership: what this node knows of it at the moment.
    public init(logger: Logger, leadership: @escaping @Sendable () -> (term: UInt64, leaderID: UInt64?)) {
        self.logger = logger
        self.leadership = leadership
    }

    func write(_ trace: TracedRequest, _ match: Router.Match, _ status: Int, at now: ContinuousClock.Instant = .now) {
        // Of a trace that its caller does not record, only a failure is of interest.
        let level: Logger.Level = trace.isSampled || status >= 500 ? .info : .debug
        guard level >= logger.logLevel, let skipped = admit(at: now) else { return }
        let (term, leaderID) = leadership()
        let microseconds = Int((now - trace.start) / .microseconds(1))
        var fields = [
            "trace_id": trace.traceID, "parent_id": trace.parentID, "status": "\(status)", "term": "\(term)",
            "duration_us": "\(microseconds)",
        ]
        if case .route(let route, _, _) = match { fields["route"] = route.label.debugDescription }
        fields["leader"] = leaderID.map { "\($0)" }
        // The quotes keep a caller from writing fields of its own into the line.
        fields["tracestate"] = trace.state?.debugDescription
        let indexes = trace.entries.indexes
        fields["index"] = indexes.written.map { "\($0.upperBound)" }
        if let written = indexes.written, written.count > 1 { fields["first_index"] = "\(written.lowerBound)" }
        if indexes.written == nil { fields["read_index"] = indexes.read.map { "\($0)" } }
        if skipped > 0 { fields["lines_skipped"] = "\(skipped)" }
        logger.log(level: level, "request", metadata: fields.mapValues { .string($0) })
    }

    /// - Returns: how many lines were skipped before this one; nil when this one is skipped too.
    private func admit(at now: ContinuousClock.Instant) -> Int? {
        window.withLock { window in
            if now - window.start >= .seconds(1) { (window.start, window.lines) = (now, 0) }
            guard window.lines < Self.linesPerSecondMax else {
                window.skipped += 1
                return nil
            }
            window.lines += 1
            return exchange(&window.skipped, with: 0)
        }
    }
}
