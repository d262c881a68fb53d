import Foundation
import Raft

/// Whether a data directory can be put aside and founded anew, asked before the cluster takes in a node in its place.
///
/// The check changes nothing.
public enum SetAsideCheck {
    public struct Problem: Error, Sendable, CustomStringConvertible {
        public var description: String
    }

    /// - Parameter path: as it was typed: it may be a link, or `.`.
    /// - Returns: the directory itself; `path` when there is none.
    public static func run(_ path: String) throws -> String {
        var information = stat()
        guard lstat(path, &information) == 0 else { return path }
        guard let resolved = realpath(path, nil) else {
            throw Problem(description: "\(path) cannot be used: \(String(cString: strerror(errno)))")
        }
        defer { free(resolved) }
        let directory = String(cString: resolved)
        // Released at once: this only asks whether a node runs there.
        _ = try DirectoryHold(path: "\(directory)/log")
        for part in [directory, "\(directory)/log", "\(directory)/store"] where access(part, W_OK | X_OK) != 0 {
            let code = errno
            guard code != ENOENT else { continue }
            throw Problem(
                description: "\(part) cannot be written: \(String(cString: strerror(code))). Nothing was changed")
        }
        let roomBytes = NodeStorage.freeBytes(near: "\(directory)/log") + NodeStorage.spareBytes(in: directory)
        let neededBytes = UInt64(StorageBudget(roomBytes: roomBytes).segmentBytes) + (1 << 20)
        guard roomBytes >= neededBytes else {
            throw Problem(
                description:
                    "\(path) has no room for a new log: \(neededBytes) bytes are needed, \(roomBytes) are free. "
                    + "Nothing was changed")
        }
        return directory
    }
}
