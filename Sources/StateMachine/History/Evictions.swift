// What the size limits on outcomes and on the change stream have removed.
//
// These values are for metrics. They are not replicated, and apply never reads them.

/// The rows that were removed for lack of room since the store was opened or replaced by a snapshot.
public struct Evictions: Hashable, Sendable {
    public var outcomes: Int64 = 0
    /// How old the most recently evicted outcome was. A busy agent loses its own outcomes first, so this can be far
    /// below the age of the oldest one.
    public var lastOutcomeAgeSeconds: Int64?
    public var changes: Int64 = 0

    package init() {}
}

extension ApplyContext {
    /// Counts an outcome that is about to be removed for lack of room.
    func countEviction(ofOutcome number: Int64) throws(StoreError) {
        evictions.outcomes += 1
        let loggedAt = try row("SELECT logged_at FROM sessions WHERE number = ?1", [.integer(number)]) { $0.int64(0) }
        evictions.lastOutcomeAgeSeconds = loggedAt.map { max(0, Timestamp.difference(logTime, $0) / 1_000_000_000) }
    }
}
