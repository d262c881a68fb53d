import Foundation
import MnemeStore
import Posix

/// The staging directory in which `mneme restore` builds a data directory before moving it into place.
///
/// If the target exists, staging happens inside it, because it may be a mount point or the only writable location.
/// Otherwise staging happens in a sibling directory that is renamed at the end. The restore locks the staging
/// directory. It removes only files that a restore created, because a directory with a `log/` may belong to a node.
final class RestoreStaging {
    /// If this subdirectory exists without a `log/` next to it, a restore is running or was interrupted.
    private static let workName = "restoring"
    /// The log is moved last, because a directory that has a log counts as valid.
    private static let parts = ["store", "log"]
    /// The entry in the root of a newly created file system.
    private static let lostAndFound = "lost+found"

    let target: String
    let work: String
    /// The destination of the finished parts: the target if it exists, otherwise a sibling that is renamed to the
    /// target.
    private let destination: String
    private let descriptor: Int32
    /// The paths that were already moved into place, in order.
    private var moved: [String] = []
    private static var files: PosixStoreFiles { PosixStoreFiles() }

    /// Creates an empty staging directory, removing any leftovers of an interrupted restore.
    /// - Throws: `DirectoryRestore.Problem` naming the target.
    init(target: String) throws {
        let home = try Self.requireFree(target) ? target : Self.siblingPath(target)
        let work = "\(home)/\(Self.workName)"
        self.target = target
        self.work = work
        self.destination = home
        if home != target {
            try Self.requireFree(home)
            do {
                try FileManager.default.createDirectory(
                    atPath: home, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
            } catch {
                throw Problem(description: "cannot create \(home): \(error.localizedDescription)")
            }
        }
        let isNew = mkdir(work, 0o700) == 0
        guard isNew || errno == EEXIST else { throw ContentCopy.failure("create", work) }
        descriptor = try Self.lock(work, target: target)
        do {
            // Check again while holding the lock: another restore may have finished in the meantime.
            try Self.requireFree(home)
            guard try Set(Self.files.names(in: work)).isSubset(of: Self.parts) else {
                throw Problem(
                    description: "\(work) already exists and contains files that were not created by a restore")
            }
        } catch {
            if isNew {
                rmdir(work)
                // `rmdir` removes the directory only if it is empty.
                if home != target { rmdir(home) }
            }
            throw error
        }
        try Self.remove("\(home)/store")
        for part in Self.parts { try Self.remove("\(work)/\(part)") }
    }

    deinit { close(descriptor) }

    private typealias Problem = DirectoryRestore.Problem

    /// Throws unless `target` is missing, empty, or contains only the leftovers of an interrupted restore.
    /// - Returns: Whether a directory exists at `target`.
    @discardableResult
    static func requireFree(_ target: String) throws -> Bool {
        var information = stat()
        guard stat(target, &information) == 0 else {
            guard errno == ENOENT else { throw ContentCopy.failure("use", target) }
            guard lstat(target, &information) != 0 else {
                throw Problem(description: "\(target) is a dangling symbolic link")
            }
            return false
        }
        guard information.st_mode & S_IFMT == S_IFDIR else {
            throw Problem(description: "\(target) is not a directory")
        }
        var names = Set(try files.names(in: target))
        names.subtract([lostAndFound, GitExclusion.fileName])
        if names.remove(workName) != nil, !names.contains("log"), try files.exists("\(target)/\(workName)/log") {
            // A restore was interrupted after moving `store/` and before moving `log/`.
            names.remove("store")
        }
        guard names.isEmpty else {
            throw Problem(description: "\(target) is not empty; choose a directory that is empty or does not exist yet")
        }
        return true
    }

    /// Returns a start-up error message if a restore into `directory` was interrupted, otherwise nil.
    static func interruptedRestoreMessage(_ directory: String) -> String? {
        let files = FileManager.default
        // A node that started empty here would be mistaken for the restored one, and would block the next restore.
        let homes: [String] = [directory, siblingPath(directory)]
        guard !files.fileExists(atPath: "\(directory)/log"),
            let home = homes.first(where: { files.fileExists(atPath: "\($0)/\(workName)") })
        else { return nil }
        return
            """
            \(home) contains files from an unfinished mneme restore: run the same mneme restore again, which starts \
            over, or delete the contents of that directory
            """
    }

    /// The sibling directory that is used when the target does not exist yet.
    private static func siblingPath(_ target: String) -> String { "\(trimmed(target)).restoring" }

    /// Calls `build` to fill the staging directory, then moves the result into place. A failure removes everything.
    /// - Parameter explaining: Returns the message for a failure, given the error and the staging directory's path.
    func fill<Result>(_ build: (String) throws -> Result, explaining: (any Error, String) -> String) throws -> Result {
        do {
            let result = try build(work)
            do { try finish() } catch { throw Problem(description: "\(error)") }
            return result
        } catch {
            var reason = explaining(error, work)
            do { try abandon() } catch { reason += ". The partial restore could not be removed: \(error)" }
            throw Problem(description: reason)
        }
    }

    /// Moves the finished parts into place and syncs them to disk.
    func finish() throws {
        try Self.sync(work)
        for part in Self.parts {
            try Self.files.move("\(work)/\(part)", to: "\(destination)/\(part)")
            moved.append("\(destination)/\(part)")
            try Self.files.syncDirectory(destination)
        }
        try Self.files.removeEmptyDirectory(work)
        if destination != target {
            try Self.files.move(destination, to: target)
            moved = [target]
            try Self.files.syncDirectory(Self.parent(of: target))
        }
        GitExclusion.add(to: target)
    }

    /// Removes everything that this restore created.
    func abandon() throws {
        for path in moved.reversed() { try Self.remove(path) }
        try Self.remove(work)
        if destination != target { try Self.files.removeEmptyDirectory(destination) }
    }

    /// Removes trailing slashes, which shell completion adds, so that sibling names can be derived from the path.
    static func trimmed(_ path: String) -> String {
        var path = path
        while path.utf8.count > 1, path.utf8.last == UInt8(ascii: "/") { path.removeLast() }
        return path
    }

    /// Foundation's `deletingLastPathComponent` traps on a relative name of one character.
    static func parent(of path: String) -> String {
        let bytes = trimmed(path).utf8
        guard let slash = bytes.lastIndex(of: UInt8(ascii: "/")) else { return "." }
        return trimmed(String(decoding: bytes[...slash], as: UTF8.self))
    }

    private static func lock(_ work: String, target: String) throws -> Int32 {
        let descriptor = open(work, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
        guard descriptor >= 0 else { throw ContentCopy.failure("use", work) }
        var held = stat()
        var there = stat()
        // Compare inodes, because the previous lock holder may have moved the directory in the meantime.
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0, fstat(descriptor, &held) == 0, lstat(work, &there) == 0,
            held.st_ino == there.st_ino
        else {
            close(descriptor)
            throw Problem(description: "another mneme restore is already running on \(target)")
        }
        return descriptor
    }

    private static func remove(_ path: String) throws {
        if try files.exists(path) { try FileManager.default.removeItem(atPath: path) }
    }

    private static func sync(_ path: String) throws {
        var information = stat()
        guard lstat(path, &information) == 0 else { throw ContentCopy.failure("sync", path) }
        guard information.st_mode & S_IFMT == S_IFDIR else { return try files.syncFile(path) }
        for name in try files.names(in: path) { try sync("\(path)/\(name)") }
        try files.syncDirectory(path)
    }
}
