import Synchronization

/// Thread-safe counters for monitoring. Raft never bases a decision on the counters, only on `problems`.
public final class NodeGauges: Sendable {
    /// The values of all counters at one point in time.
    public struct Values: Sendable, Equatable {
        public var logSyncs: UInt64 = 0
        public var logRequests: UInt64 = 0
        public var logBytes: UInt64 = 0
        /// nil until the first free space check.
        public var storage: DiskSpace?
        public var applyBatches: UInt64 = 0
        public var appliedEntries: UInt64 = 0
        public var elections: UInt64 = 0
        public var snapshotsSent: UInt64 = 0
        public var snapshotsInstalled: UInt64 = 0
    }
    private let values = Mutex(Values())
    public let problems: StorageProblems

    public init(problems: StorageProblems = StorageProblems()) { self.problems = problems }
    public var current: Values { values.withLock { $0 } }

    func update(_ change: (inout Values) -> Void) { values.withLock { change(&$0) } }

    func recordLogBatch(requests: Int, logBytes: UInt64) {
        update {
            $0.logSyncs += requests > 0 ? 1 : 0
            $0.logRequests += UInt64(requests)
            $0.logBytes = logBytes
        }
    }
    func recordApplyBatch(entries: Int) {
        update {
            $0.applyBatches += 1
            $0.appliedEntries += UInt64(entries)
        }
    }
}
