import Synchronization

/// Which entries of the log one traced request wrote and saw.
///
/// An index means the same entry on every node, so it ties a trace to what the other nodes did.
public final class EntryNotes: Sendable {
    public struct Indexes: Hashable, Sendable {
        /// From its first entry to its last one. Those of other requests may lie between them.
        public var written: ClosedRange<UInt64>?
        /// The last entry that a read saw.
        public var read: UInt64?
    }

    private let state = Mutex(Indexes())

    public init() {}

    public var indexes: Indexes { state.withLock { $0 } }

    func noteWrite(at index: UInt64) {
        state.withLock {
            $0.written = min(index, $0.written?.lowerBound ?? index)...max(index, $0.written?.upperBound ?? index)
        }
    }

    func noteRead(at stamp: StateStamp?) { state.withLock { $0.read = stamp?.appliedIndex ?? $0.read } }
}
