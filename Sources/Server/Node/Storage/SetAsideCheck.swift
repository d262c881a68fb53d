import Foundation
import Raft

/// Checks that a data directory can be set aside and recreated, before the cluster is asked to add a replacement node.
///
/// The check changes nothing.
public enum SetAsideCheck {
    /// The reason that the directory cannot be set aside.
    public struct Problem: Error, Sendable, CustomStringConvertible {
        public var description: String
    }

    /// Runs the check.
    /// - Parameter path: The path as the user typed it. It may be a symbolic link, or `.`.
    /// - Returns: The resolved path, or `path` if it does not exist.
    public static func run(_ path: String) throws -> String {
        var information = stat()
        guard lstat(path, &information) == 0 else { return path }
        guard let resolved = realpath(path, nil) else {
            throw Problem(description: "\(path) cannot be used: \(String(cString: strerror(errno)))")
        }
        defer { free(resolved) }
        let directory = String(cString: resolved)
        // The lock is released at once. Taking it only checks that no node is running there.
        _ = try SharedDirectoryLock(path: "\(directory)/log")
        for part in [directory, "\(directory)/log", "\(directory)/store"] where access(part, W_OK | X_OK) != 0 {
            let code = errno
            guard code != ENOENT else { continue }
            throw Problem(
                description: "\(part) cannot be written: \(String(cString: strerror(code))). Nothing was changed")
        }
        let availableBytes = NodeStorage.freeBytes(near: "\(directory)/log") + NodeStorage.spareBytes(in: directory)
        let neededBytes = UInt64(StorageBudget(capacityBytes: availableBytes).segmentBytes) + (1 << 20)
        guard availableBytes >= neededBytes else {
            throw Problem(
                description:
                    """
                    \(path) has too little free space for a new log: \(neededBytes) bytes are needed, \(availableBytes) are \
                    free. Nothing was changed
                    """
            )
        }
        return directory
    }
}
