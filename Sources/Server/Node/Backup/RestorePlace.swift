import Foundation
import StateMachine

/// Where `mneme restore` builds a data directory until it is whole: in the target when that exists, which may be a
/// mount point or all that one may write to, else in a directory beside it that is renamed.
///
/// The restore holds a lock on the directory that it works in. It removes only what a restore made, because a directory
/// with a `log/` may be a node's.
final class RestorePlace {
    /// While it is there and no log beside it, the restore is under way or was cut short.
    private static let workName = "restoring"
    /// The log comes last: a directory that has one is valid.
    private static let parts = ["store", "log"]
    /// What a new file system has in its root.
    private static let ofFileSystem = "lost+found"

    let target: String
    let work: String
    /// What is built moves here: the target if it exists, else a directory beside it that gets its name in the end.
    private let home: String
    private let descriptor: Int32
    /// Paths, in order.
    private var moved: [String] = []
    private static var files: PosixStoreFiles { PosixStoreFiles() }

    /// Makes the directory to work in, empty. What a restore that was cut short left in its place is removed.
    /// - Throws: `DirectoryRestore.Problem` naming the target.
    init(target: String) throws {
        let home = try Self.requireFree(target) ? target : Self.beside(target)
        let work = "\(home)/\(Self.workName)"
        self.target = target
        self.work = work
        self.home = home
        if home != target {
            try Self.requireFree(home)
            do {
                try FileManager.default.createDirectory(
                    atPath: home, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o750])
            } catch {
                throw Problem(description: "cannot make \(home): \(error.localizedDescription)")
            }
        }
        let isNew = mkdir(work, 0o750) == 0
        guard isNew || errno == EEXIST else { throw ContentCopy.failure("create", work) }
        descriptor = try Self.lock(work, target: target)
        do {
            // Looked at now that nobody else can be at work: another restore may have ended meanwhile.
            try Self.requireFree(home)
            guard try Set(Self.files.names(in: work)).isSubset(of: Self.parts) else {
                throw Problem(description: "\(work) is in the way: it holds what no restore made")
            }
        } catch {
            if isNew {
                rmdir(work)
                // Only if it is empty, as the system sees to.
                if home != target { rmdir(home) }
            }
            throw error
        }
        try Self.remove("\(home)/store")
        for part in Self.parts { try Self.remove("\(work)/\(part)") }
    }

    deinit { close(descriptor) }

    private typealias Problem = DirectoryRestore.Problem

    /// - Returns: whether there is a directory at `target`, with nothing in it but what a restore left that was cut short.
    @discardableResult
    static func requireFree(_ target: String) throws -> Bool {
        var information = stat()
        guard stat(target, &information) == 0 else {
            guard errno == ENOENT else { throw ContentCopy.failure("use", target) }
            guard lstat(target, &information) != 0 else {
                throw Problem(description: "\(target) is a link that leads nowhere")
            }
            return false
        }
        guard information.st_mode & S_IFMT == S_IFDIR else {
            throw Problem(description: "\(target) is not a directory")
        }
        var names = Set(try files.names(in: target))
        names.remove(ofFileSystem)
        if names.remove(workName) != nil, !names.contains("log"), try files.exists("\(target)/\(workName)/log") {
            // Cut short between the two moves.
            names.remove("store")
        }
        guard names.isEmpty else {
            throw Problem(description: "\(target) is not empty; name a directory that is empty or does not exist yet")
        }
        return true
    }

    /// What keeps a node from starting at `directory`; nil when no restore was cut short there.
    static func unfinished(_ directory: String) -> String? {
        let files = FileManager.default
        // A node that began empty here would pass for the restored one, and would be in the way of the next restore.
        let homes: [String] = [directory, beside(directory)]
        guard !files.fileExists(atPath: "\(directory)/log"),
            let home = homes.first(where: { files.fileExists(atPath: "\($0)/\(workName)") })
        else { return nil }
        return "\(home) holds what a mneme restore left that has not come to its end: run the same mneme restore "
            + "again, which begins anew, or remove what is in that directory"
    }

    /// Where a target is built that does not exist yet.
    private static func beside(_ target: String) -> String { "\(trimmed(target)).restoring" }

    /// Has `build` fill the directory to work in, and moves the result to its place. After a failure nothing is left.
    /// - Parameter explaining: puts a failure into words; it is also given the directory that was worked in.
    func fill<Result>(_ build: (String) throws -> Result, explaining: (any Error, String) -> String) throws -> Result {
        do {
            let result = try build(work)
            do { try finish() } catch { throw Problem(description: "\(error)") }
            return result
        } catch {
            var reason = explaining(error, work)
            do { try abandon() } catch { reason += ". What was begun could not be removed: \(error)" }
            throw Problem(description: reason)
        }
    }

    /// Moves what was built to its place, durably.
    func finish() throws {
        try Self.sync(work)
        for part in Self.parts {
            try Self.files.move("\(work)/\(part)", to: "\(home)/\(part)")
            moved.append("\(home)/\(part)")
            try Self.files.syncDirectory(home)
        }
        try Self.files.removeEmptyDirectory(work)
        guard home != target else { return }
        try Self.files.move(home, to: target)
        moved = [target]
        try Self.files.syncDirectory(Self.parent(of: target))
    }

    /// Removes all that was made here.
    func abandon() throws {
        for path in moved.reversed() { try Self.remove(path) }
        try Self.remove(work)
        if home != target { try Self.files.removeEmptyDirectory(home) }
    }

    /// Without slashes at the end, which shells add: names are made from it.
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
        // Whoever had it before may have moved it to its place meanwhile.
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0, fstat(descriptor, &held) == 0, lstat(work, &there) == 0,
            held.st_ino == there.st_ino
        else {
            close(descriptor)
            throw Problem(description: "another mneme restore is at work on \(target)")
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
