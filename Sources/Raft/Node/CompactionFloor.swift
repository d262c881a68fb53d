import Synchronization

/// How far a compaction may go: below a checkpoint by the entries to keep, and not beyond what a follower that is being
/// sent a snapshot will ask for next. Without that a busy leader cuts the log away while the snapshot travels, and the
/// follower gets one snapshot after the other and never catches up.
///
/// The position held for followers is written on the core lane and read on the apply lane. It is never held longer than
/// `SnapshotSender` says, which ends every transfer by time.
final class CompactionFloor: Sendable {
    private let held = Mutex<LogIndex?>(nil)
    private let keepEntries: UInt64

    /// - Parameter keepEntries: entries kept below every checkpoint.
    init(keepEntries: Int) { self.keepEntries = UInt64(max(0, keepEntries)) }

    func hold(_ index: LogIndex?) { held.withLock { $0 = index } }

    /// Where the log may be cut once the state machine is durable at `checkpoint`. Entries up to the lower bound go in
    /// any case, and those up to the upper bound if they take too many bytes.
    func cut(checkpoint: LogIndex) -> ClosedRange<LogIndex> {
        let limit = min(checkpoint, held.withLock { $0 } ?? checkpoint)
        return min(limit, LogIndex(checkpoint.rawValue - min(checkpoint.rawValue, keepEntries)))...limit
    }
}
