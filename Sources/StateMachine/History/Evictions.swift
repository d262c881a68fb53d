// What the size limits on outcomes and on the change stream have removed, and how far back both still reach.
//
// These values are for metrics. They are not replicated, and apply never reads them.

/// The rows that were removed for lack of room since the store was opened or replaced by a snapshot.
public struct Evictions: Hashable, Sendable {
    public var outcomes: Int64 = 0
    /// How old the most recently evicted outcome was. A busy agent loses its own outcomes first, so this can be far
    /// below the age of the oldest one.
    public var lastOutcomeAgeSeconds: Int64?
    public var changes: Int64 = 0
}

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
        guard database.has(.history) else { return oldest }
        oldest.changeNanoseconds = try database.row(
            "SELECT at FROM changes WHERE number > \(Table.streamStartSQL) ORDER BY number LIMIT 1", []
        ) { $0.int64(0) }
        return oldest
    }
}

extension ApplyContext {
    /// Counts an outcome that is about to be removed for lack of room.
    func countEviction(ofOutcome number: Int64) throws(StoreError) {
        evictions.outcomes += 1
        let loggedAt = try row("SELECT logged_at FROM sessions WHERE number = ?1", [.integer(number)]) { $0.int64(0) }
        evictions.lastOutcomeAgeSeconds = loggedAt.map { max(0, Timestamp.difference(logTime, $0) / 1_000_000_000) }
    }
}
