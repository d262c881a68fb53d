import Synchronization

/// How each peer answers, for people: status, metrics and the log.
///
/// The counts begin when this node starts. They are only reported, and no decision may rest on them.
public final class PeerHealth: Sendable {
    public struct Record: Hashable, Sendable {
        public var pushes: UInt64 = 0
        public var failures: UInt64 = 0
        /// Since the last success; 0: it answers.
        public var failuresInARow: UInt64 = 0
        public var lastProblem: String?
        public var pulledRows: UInt64 = 0
        public var pullFailures: UInt64 = 0
    }
    private let records = Mutex<[String: Record]>([:])

    public init() {}

    public var all: [String: Record] { records.withLock { $0 } }

    public func succeeded(_ address: String) {
        records.withLock { records in
            records[address, default: Record()].pushes += 1
            records[address]?.failuresInARow = 0
            records[address]?.lastProblem = nil
        }
    }

    /// - Returns: whether it is worth a line in the log: the first of a row, and then ever more rarely.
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

    public func pulled(_ address: String, rows: Int) {
        records.withLock { $0[address, default: Record()].pulledRows += UInt64(rows) }
    }

    public func pullFailed(_ address: String) {
        records.withLock { $0[address, default: Record()].pullFailures += 1 }
    }
}
