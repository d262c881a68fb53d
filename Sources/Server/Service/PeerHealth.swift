import Synchronization

/// Push and pull statistics for each federation peer, shown in the status, metrics and log.
///
/// The counts start at zero when this node starts. They are for reporting only, and no decision may depend on them.
public final class PeerHealth: Sendable {
    /// The counters of one peer.
    public struct Record: Hashable, Sendable {
        public var pushes: UInt64 = 0
        public var failures: UInt64 = 0
        /// The number of failed pushes since the last successful one. Zero means that the peer is healthy.
        public var failuresInARow: UInt64 = 0
        public var lastProblem: String?
        public var pulledRows: UInt64 = 0
        public var pullFailures: UInt64 = 0
    }
    private let records = Mutex<[String: Record]>([:])

    public init() {}

    public var all: [String: Record] { records.withLock { $0 } }

    /// Records a successful push to the peer.
    public func succeeded(_ address: String) {
        records.withLock { records in
            records[address, default: Record()].pushes += 1
            records[address]?.failuresInARow = 0
            records[address]?.lastProblem = nil
        }
    }

    /// Records a failed push to the peer.
    /// - Returns: Whether to log the failure. This is true for consecutive failure number 1, 2, 4, 8 and so on.
    public func failed(_ address: String, reason: String) -> Bool {
        records.withLock { records in
            var record = records[address] ?? Record()
            record.failures += 1
            record.failuresInARow += 1
            record.lastProblem = reason
            records[address] = record
            return record.failuresInARow.nonzeroBitCount == 1
        }
    }

    /// Adds `rows` to the number of rows pulled from a peer.
    public func pulled(_ address: String, rows: Int) {
        records.withLock { $0[address, default: Record()].pulledRows += UInt64(rows) }
    }

    /// Counts a failed pull from a peer.
    public func pullFailed(_ address: String) {
        records.withLock { $0[address, default: Record()].pullFailures += 1 }
    }
}
