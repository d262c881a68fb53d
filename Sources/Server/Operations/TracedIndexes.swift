import Synchronization

/// Records which log entries a traced request wrote and read.
///
/// A log index identifies the same entry on every node, so it links the trace to the activity of other nodes.
public final class TracedIndexes: Sendable {
    /// The log indexes recorded so far.
    public struct Indexes: Hashable, Sendable {
        /// The range from the request's first entry to its last. It may include entries of other requests.
        public var written: ClosedRange<UInt64>?
        /// The applied index at the request's most recent read.
        public var read: UInt64?
    }

    private let state = Mutex(Indexes())

    public init() {}

    public var indexes: Indexes { state.withLock { $0 } }

    func recordWrite(at index: UInt64) {
        state.withLock {
            $0.written = min(index, $0.written?.lowerBound ?? index)...max(index, $0.written?.upperBound ?? index)
        }
    }

    func recordRead(at stamp: StateStamp?) { state.withLock { $0.read = stamp?.appliedIndex ?? $0.read } }
}
