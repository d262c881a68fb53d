import Synchronization

/// Who may use the writing connection, and whether a reader has to have its transaction committed first.
///
/// The apply lane may answer entries and leave their transaction open. Other connections cannot see into it, so a
/// reader that comes then commits it: by itself between two batches, or by asking the batch under way to end in a
/// commit. A reader never waits for a checkpoint, because that begins only after the commit was announced here.
final class WriterTurn: Sendable {
    private struct State {
        var isTaken = false
        /// The last entry whose outcome was given out.
        var answeredIndex: UInt64
        /// The last entry that other connections can see.
        var committedIndex: UInt64
        var wasRead = false
    }

    private let state: Mutex<State>
    private let changed = ThreadSignal()

    init(committedIndex: UInt64) {
        state = Mutex(State(answeredIndex: committedIndex, committedIndex: committedIndex))
    }

    var committedIndex: UInt64 { state.withLock { $0.committedIndex } }

    /// Whether entries were answered that other connections cannot see yet.
    var isBehind: Bool { state.withLock { $0.committedIndex < $0.answeredIndex } }

    /// Runs `body` as the only user of the writing connection.
    func take<Result, Failure>(_ body: () throws(Failure) -> Result) throws(Failure) -> Result {
        _ = wait(unlessCommitted: .max)
        defer { giveBack() }
        return try body()
    }

    /// Notes that somebody reads.
    /// - Returns: the index that has to be committed before that; nil when all that was answered can be seen.
    func announceRead() -> UInt64? {
        state.withLock { state in
            state.wasRead = true
            return state.committedIndex < state.answeredIndex ? state.answeredIndex : nil
        }
    }

    /// Runs `commit` as the only user of the writing connection, unless somebody else commits `index` first.
    func take(unlessCommitted index: UInt64, _ commit: () throws(StoreError) -> Void) throws(StoreError) {
        guard wait(unlessCommitted: index) else { return }
        defer { giveBack() }
        try commit()
    }

    /// Whether somebody has read since the last call. The next reader is then likely to come soon.
    func takeWasRead() -> Bool { state.withLock { exchange(&$0.wasRead, with: false) } }

    func noteAnswered(_ index: UInt64) { state.withLock { $0.answeredIndex = index } }

    func noteCommitted(_ index: UInt64) {
        state.withLock { $0.committedIndex = index }
        changed.notify()
    }

    /// - Returns: whether the caller has the turn now.
    private func wait(unlessCommitted index: UInt64) -> Bool {
        while true {
            let seen = changed.count
            let hasTurn: Bool? = state.withLock { state in
                if state.committedIndex >= index { return false }
                return exchange(&state.isTaken, with: true) ? nil : true
            }
            if let hasTurn { return hasTurn }
            changed.wait(beyond: seen)
        }
    }

    private func giveBack() {
        state.withLock { $0.isTaken = false }
        changed.notify()
    }
}
