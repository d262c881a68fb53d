import Dispatch
import Glibc
import MnemeStore
import Service
import Synchronization

/// Ends the process if the node's files are removed, moved or replaced.
///
/// Writes to an open file succeed after its removal, so the node would acknowledge what no restart can find. It exits at
/// once, because a graceful shutdown writes files by path, and the path may now be another node's directory.
final class DataFilesCheck: Sendable {
    private static let interval = Duration.milliseconds(250)

    private let log: ObservedDisk
    private let storePath: String
    private let store: MemoryStore
    private let ending: StopSignal
    /// The inode that each path had at its first check. Symbolic links are followed.
    private let inodes = Mutex<[String: ino_t]>([:])
    /// The periodic check can block on the disk, so it has a thread of its own.
    private let queue = DispatchQueue(label: "mneme-files")

    init(log: ObservedDisk, storePath: String, store: MemoryStore, ending: StopSignal) {
        self.log = log
        self.storePath = storePath
        self.store = store
        self.ending = ending
        requireAllFiles()
    }

    /// Checks that the data directory is still the one that was opened. That is cheap enough for every request.
    func requireDirectory() {
        requireSameFile(log.path + "/lock")
        requireSameFile(storePath)
    }

    /// Checks all files after each activity, until the task is cancelled.
    func monitor(_ activity: Activity) async {
        let listener = activity.makeListener()
        while await listener.wait(atLeast: Self.interval) {
            await withCheckedContinuation { continuation in
                queue.async { continuation.resume(returning: self.requireAllFiles()) }
            }
        }
    }

    private func requireAllFiles() {
        requireDirectory()
        store.withDatabasePath { path in
            requireSameFile(path)
            requireSameFile(path + "-wal")
        }
        for (path, opened) in log.segments {
            // A segment is preallocated, so only another program shortens it, as log rotation may.
            let isGone = Self.isGone(path) { $0.st_ino != opened.st_ino || $0.st_size < opened.st_size }
            // The log itself may have removed it meanwhile.
            if isGone, log.segments[path] != nil { exit(missing: path) }
        }
        // The node replaces these itself, and cannot start without them.
        let records = ["meta", "members", "runs"].map { "\(log.path)/\($0)" } + [storePath + "/CURRENT"]
        for path in records where Self.isGone(path) { exit(missing: path) }
    }

    private func requireSameFile(_ path: String) {
        let inode = inodes.withLock { $0[path] } ?? Self.status(of: path)?.st_ino
        inodes.withLock { $0[path] = inode }
        if Self.isGone(path, or: { inode != nil && $0.st_ino != inode }) { exit(missing: path) }
    }

    /// Returns false after an error that proves no removal, such as a timeout of a network file system.
    private static func isGone(_ path: String, or isReplaced: (stat) -> Bool = { _ in false }) -> Bool {
        var status = stat()
        guard stat(path, &status) == 0 else { return errno == ENOENT || errno == ENOTDIR }
        return isReplaced(status)
    }

    private func exit(missing file: String) -> Never {
        ending.exitImmediately(
            """
            \(file) was removed or replaced, so further writes would be lost. Put the files back if they were moved. \
            Otherwise restore a backup or, in a cluster, rebuild this node with mneme recover
            """, isFinal: true)
    }

    static func status(of path: String) -> stat? {
        var status = stat()
        return stat(path, &status) == 0 ? status : nil
    }
}
