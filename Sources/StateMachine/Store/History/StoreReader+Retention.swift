// Reads the limits on history, outcomes and the change stream, and how far back they still reach.

/// The times of the oldest stored outcome and of the oldest change in the stream. Nil if there is none.
public struct OldestRetained: Hashable, Sendable {
    public var outcomeNanoseconds: Int64?
    public var changeNanoseconds: Int64?
}

extension StoreReader {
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
    /// - Parameter limit: The time of the command, if that is earlier.
    public func hasExpiredHistory(atNanoseconds now: Int64, dueBy limit: Int64 = .max) throws(StoreError) -> Bool {
        let state = try RetentionState(database)
        if state.sinceNanoseconds == 0, try database.integer("SELECT EXISTS (SELECT 1 FROM pending)") == 1 {
            return true
        }
        return try ExpiredHistory(database, state, now: now, textsNow: now, dueBy: limit).count > 0
    }
}
