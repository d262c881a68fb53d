// Crash injection for test builds.

#if MUTANTS
import Glibc
#endif

/// A named point at which a test build of a node can be made to crash, as if by `kill -9`.
///
/// The process dies only at the one armed point. Without the build flag `MUTANTS`, which no release sets, reaching a
/// point does nothing and costs nothing.
public enum Failpoint: String, CaseIterable, Sendable {
    /// A snapshot install is about to create the directory for the new database. Nothing has changed yet.
    case installBegin = "install.begin"
    case installGenerationMade = "install.generation-made"
    case installFileMoved = "install.file-moved"
    case installFileSynced = "install.file-synced"
    /// SQLite has opened the new state, but the old state is still the current one.
    case installOpened = "install.opened"
    /// The new state is current, but the log has not recorded that yet.
    case installSwitched = "install.switched"
    /// The store is durable, but the log has not been notified, so it is not compacted yet.
    case checkpointDone = "checkpoint.done"
    /// One old log segment was deleted, and more may remain to be deleted.
    case logCut = "log.cut"
    /// A new log segment has its final name, but the directory is not synced yet.
    case logSegmentMade = "log.segment-made"
    /// Entries are written but not synced.
    case logWritten = "log.written"
    /// Entries are synced but not acknowledged.
    case logSynced = "log.synced"
    /// A snapshot was fully received but is not installed.
    case snapshotReceived = "snapshot.received"
}

#if MUTANTS
extension Failpoint {
    /// The point at which to crash. It is set once before the node starts, and never written afterwards.
    nonisolated(unsafe) public static var armed: Failpoint?

    /// Kills the process if this is the armed point.
    /// - Parameter condition: An additional condition, evaluated only at the armed point.
    public static func reach(_ point: Failpoint, when condition: @autoclosure () -> Bool = true) {
        guard point == armed, condition() else { return }
        // Write unbuffered, because nothing is flushed after SIGKILL.
        let line = Array("failpoint \(point.rawValue) reached\n".utf8)
        _ = write(STDERR_FILENO, line, line.count)
        _ = kill(getpid(), SIGKILL)
        // This thread must not continue, even if the signal is delivered late.
        while true { _ = pause() }
    }
}
#else
extension Failpoint {
    /// Does nothing, because failpoints are compiled out of this build.
    @inlinable @inline(__always)
    public static func reach(_ point: Failpoint, when condition: @autoclosure () -> Bool = true) {}
}
#endif
