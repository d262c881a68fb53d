// Named points at which a node of a test build can be told to die, as by `kill -9`.
//
// The process dies at the one point that is armed and does nothing at the others. Without the build flag `MUTANTS`,
// which no release has, reaching a point does nothing and costs nothing.

#if MUTANTS
import Glibc
#endif

public enum Failpoint: String, CaseIterable, Sendable {
    /// An install is about to make its generation; nothing has changed yet.
    case installBegin = "install.begin"
    case installGenerationMade = "install.generation-made"
    case installFileMoved = "install.file-moved"
    case installFileSynced = "install.file-synced"
    /// SQLite has opened the new state; the old one still counts.
    case installOpened = "install.opened"
    /// The new state counts; the log does not know it yet.
    case installSwitched = "install.switched"
    /// The store is durable; the log has not been told, so it is not cut.
    case checkpointDone = "checkpoint.done"
    /// An old log file is gone; others may still have to go.
    case logCut = "log.cut"
    /// A further log file has its name, which is not durable yet.
    case logSegmentMade = "log.segment-made"
    /// Entries are written and not synced.
    case logWritten = "log.written"
    /// Entries are synced, and nobody was told.
    case logSynced = "log.synced"
    /// All of a snapshot has arrived and is not installed.
    case snapshotReceived = "snapshot.received"
}

#if MUTANTS
extension Failpoint {
    /// Chosen once, before the node starts; nothing writes it after that.
    nonisolated(unsafe) public static var armed: Failpoint?

    /// Ends the process if this is the armed point.
    /// - Parameter condition: what else has to hold; asked only at the armed point.
    public static func reach(_ point: Failpoint, when condition: @autoclosure () -> Bool = true) {
        guard point == armed, condition() else { return }
        // Not buffered: nothing is flushed after the signal.
        let line = Array("failpoint \(point.rawValue) reached\n".utf8)
        _ = write(STDERR_FILENO, line, line.count)
        _ = kill(getpid(), SIGKILL)
        // This thread must not take another step, whenever the signal comes.
        while true { _ = pause() }
    }
}
#else
extension Failpoint {
    @inlinable @inline(__always)
    public static func reach(_ point: Failpoint, when condition: @autoclosure () -> Bool = true) {}
}
#endif
