import Synchronization

/// Limits how far the log is compacted. It retains some entries below the checkpoint, and all entries that a follower
/// will need after the snapshot it is receiving. Otherwise a busy leader would compact them during the transfer, and
/// the follower would receive one snapshot after another without catching up.
///
/// The held index is written on the core queue and read on the apply queue. `SnapshotSender` releases it, and all its
/// transfers have timeouts.
final class CompactionFloor: Sendable {
    private let held = Mutex<LogIndex?>(nil)
    private let keepEntries: UInt64

    /// - Parameter keepEntries: entries kept below every checkpoint.
    init(keepEntries: Int) { self.keepEntries = UInt64(max(0, keepEntries)) }

    func hold(_ index: LogIndex?) { held.withLock { $0 = index } }

    /// Returns the range of indexes through which the log may be compacted after a checkpoint. Entries up to the lower
    /// bound are always removed, and those up to the upper bound only if they take too much space.
    func compactionRange(checkpoint: LogIndex) -> ClosedRange<LogIndex> {
        let limit = min(checkpoint, held.withLock { $0 } ?? checkpoint)
        return min(limit, LogIndex(checkpoint.rawValue - min(checkpoint.rawValue, keepEntries)))...limit
    }
}
