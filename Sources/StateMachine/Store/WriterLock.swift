import Synchronization

/// The lock on the write connection. It also tracks whether a reader must commit the open transaction first.
///
/// The apply queue may acknowledge entries and leave their transaction open. Other connections cannot see those
/// entries, so an arriving reader either commits the transaction itself between two batches, or asks the running batch
/// to end with a commit. A reader never waits for a checkpoint, because a checkpoint starts only after the commit has
/// been announced here.
///
/// Committing at Raft's read barrier would not be enough, because stale reads, webhooks, federation and the embedding
/// backlog do not use that barrier. The batch after a read is committed too, so that frequent readers do not wait.
final class WriterLock: Sendable {
    private struct State {
        var isTaken = false
        /// The index of the last entry whose outcome was returned.
        var acknowledgedIndex: UInt64
        /// The index of the last entry that is visible to other connections.
        var committedIndex: UInt64
        var wasRead = false
        /// What the entries after `committedIndex` have written.
        var written = WrittenNamespaces()
        /// The reach of the latest recall since the previous batch.
        var lastReach: RecallReach?
    }

    private let state: Mutex<State>
    private let changed = ThreadSignal()

    init(committedIndex: UInt64) {
        state = Mutex(State(acknowledgedIndex: committedIndex, committedIndex: committedIndex))
    }

    var committedIndex: UInt64 { state.withLock { $0.committedIndex } }

    /// Whether there are acknowledged entries that other connections cannot see yet.
    var hasUncommittedEntries: Bool { state.withLock { $0.committedIndex < $0.acknowledgedIndex } }

    /// Runs `body` with exclusive access to the write connection.
    func withLock<Result, Failure>(_ body: () throws(Failure) -> Result) throws(Failure) -> Result {
        _ = wait(unlessCommitted: .max)
        defer { unlock() }
        return try body()
    }

    /// Records that a read is starting.
    /// - Returns: the index that must be committed before the read, or nil if all acknowledged entries are visible.
    func announceRead() -> UInt64? {
        state.withLock { state in
            state.wasRead = true
            return state.committedIndex < state.acknowledgedIndex ? state.acknowledgedIndex : nil
        }
    }

    /// Records that a recall is starting. Call it before the recall's snapshot begins.
    /// - Returns: the last acknowledged index, and whether an uncommitted entry has written within the reach.
    func announceRecall(within reach: RecallReach) -> (acknowledged: UInt64, needsCommit: Bool) {
        state.withLock { state in
            state.lastReach = reach
            return (state.acknowledgedIndex, state.written.overlaps(reach.ranges))
        }
    }

    /// Runs `commit` with exclusive access to the write connection, unless another thread commits `index` first.
    func withLock(unlessCommitted index: UInt64, _ commit: () throws(StoreError) -> Void) throws(StoreError) {
        guard wait(unlessCommitted: index) else { return }
        defer { unlock() }
        try commit()
    }

    /// Records what a batch has written. Call it before the batch is acknowledged.
    /// - Returns: whether a read since the previous batch would have needed these writes, in which case another one is
    ///   likely to follow soon.
    func recordBatch(_ written: WrittenNamespaces) -> Bool {
        state.withLock { state in
            state.written.formUnion(written)
            let wasRecalled = state.lastReach.take().map { written.overlaps($0.ranges) } ?? false
            return exchange(&state.wasRead, with: false) || wasRecalled
        }
    }

    func recordAcknowledged(_ index: UInt64) { state.withLock { $0.acknowledgedIndex = index } }

    func recordCommit(_ index: UInt64) {
        state.withLock { state in
            state.committedIndex = index
            state.written = WrittenNamespaces()
        }
        changed.notify()
    }

    /// Blocks until the lock is acquired or `index` is committed.
    /// - Returns: whether the caller now holds the lock.
    private func wait(unlessCommitted index: UInt64) -> Bool {
        while true {
            let seen = changed.count
            let isAcquired: Bool? = state.withLock { state in
                if state.committedIndex >= index { return false }
                // A waiting reader asks the running batch to end with a commit.
                if state.isTaken, index != .max { state.wasRead = true }
                return exchange(&state.isTaken, with: true) ? nil : true
            }
            if let isAcquired { return isAcquired }
            changed.wait(beyond: seen)
        }
    }

    private func unlock() {
        state.withLock { $0.isTaken = false }
        changed.notify()
    }
}
