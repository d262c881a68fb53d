import Foundation
import Raft

/// Whether a data directory can be put aside under another name, asked before the cluster takes in a node in its place.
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
        guard !isMountPoint(directory) else {
            throw Problem(description: "\(path) is a mount point, which cannot be renamed. \(wayOut)")
        }
        let parent = RestorePlace.parent(of: directory)
        guard access(parent, W_OK | X_OK) == 0 else {
            throw Problem(
                description: "\(path) cannot be renamed: \(parent): \(String(cString: strerror(errno))). \(wayOut)")
        }
        return directory
    }

    private static let wayOut =
        "Nothing was changed. Move what is in it elsewhere and keep it, then start the node on the empty directory with "
        + "mneme serve --join http://HOST:PORT --replaces N, N being its id until now"

    private static func isMountPoint(_ directory: String) -> Bool {
        var escaped = directory
        for (character, code) in [("\\", "\\134"), (" ", "\\040"), ("\t", "\\011"), ("\n", "\\012")] {
            escaped = escaped.replacingOccurrences(of: character, with: code)
        }
        // Also knows directories that are mounted from the same device, as containers have them.
        guard let table = FileManager.default.contents(atPath: "/proc/self/mountinfo") else { return false }
        return String(decoding: table, as: UTF8.self).split(separator: "\n").contains { line in
            let fields = line.split(separator: " ")
            return fields.count > 4 && fields[4] == escaped
        }
    }
}
