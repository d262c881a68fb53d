// Reads the limits on history, outcomes and the change stream, and how far back they still reach.

/// The times of the oldest stored outcome and of the oldest change in the stream. Nil if there is none.
public struct OldestRetained: Hashable, Sendable {
    public var outcomeNanoseconds: Int64?
    public var changeNanoseconds: Int64?
}

extension StoreReader {
    /// Returns the time of the latest change that is not after a given time, in nanoseconds.
    public func lastChangeTime(upTo nanoseconds: Int64) throws(StoreError) -> Int64? {
        let sql = "SELECT at FROM changes WHERE at <= ?1 ORDER BY number DESC LIMIT 1"
        return try database.row(sql, [.integer(nanoseconds)]) { $0.int64(0) }
    }

    /// Returns how far back retries and the readers of the change stream can reach.
    public func oldestRetained() throws(StoreError) -> OldestRetained {
        var oldest = OldestRetained()
        oldest.outcomeNanoseconds = try database.row("SELECT logged_at FROM sessions ORDER BY number LIMIT 1", []) {
            $0.int64(0)
        }
        oldest.changeNanoseconds = try database.row(
            "SELECT at FROM changes WHERE number > \(Table.streamStartSQL) ORDER BY number LIMIT 1", []
        ) { $0.int64(0) }
        return oldest
    }

    /// Returns the cluster's size limits on outcomes and on the change stream.
    public func capacity() throws(StoreError) -> Capacity { try database.capacity() }

    /// Returns the cluster's limits on history.
    public func retention() throws(StoreError) -> Retention {
        try RetentionState(database).limits
    }

    /// Whether a `TrimHistoryCommand` has work to do at this time.
    public func hasExpiredHistory(atNanoseconds now: Int64) throws(StoreError) -> Bool {
        let state = try RetentionState(database)
        if state.sinceNanoseconds == 0, try database.integer("SELECT EXISTS (SELECT 1 FROM pending)") == 1 {
            return true
        }
        return try ExpiredHistory(database, state, now: now, textsNow: now).count > 0
    }
}
