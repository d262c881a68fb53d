import Synchronization

/// The lock on the write connection. It also tracks whether a reader must commit the open transaction first.
///
/// The apply queue may acknowledge entries and leave their transaction open. Other connections cannot see those
/// entries, so an arriving reader either commits the transaction itself between two batches, or asks the running batch
/// to end with a commit. A reader never waits for a checkpoint, because a checkpoint starts only after the commit has
/// been announced here.
final class WriterLock: Sendable {
    private struct State {
        var isTaken = false
        /// The index of the last entry whose outcome was returned.
        var acknowledgedIndex: UInt64
        /// The index of the last entry that is visible to other connections.
        var committedIndex: UInt64
        var wasRead = false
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

    /// Runs `commit` with exclusive access to the write connection, unless another thread commits `index` first.
    func withLock(unlessCommitted index: UInt64, _ commit: () throws(StoreError) -> Void) throws(StoreError) {
        guard wait(unlessCommitted: index) else { return }
        defer { unlock() }
        try commit()
    }

    /// Returns whether there was a read since the previous call, in which case another one is likely to follow soon.
    func takeWasRead() -> Bool { state.withLock { exchange(&$0.wasRead, with: false) } }

    func recordAcknowledged(_ index: UInt64) { state.withLock { $0.acknowledgedIndex = index } }

    func recordCommit(_ index: UInt64) {
        state.withLock { $0.committedIndex = index }
        changed.notify()
    }

    /// Blocks until the lock is acquired or `index` is committed.
    /// - Returns: whether the caller now holds the lock.
    private func wait(unlessCommitted index: UInt64) -> Bool {
        while true {
            let seen = changed.count
            let isAcquired: Bool? = state.withLock { state in
                if state.committedIndex >= index { return false }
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
