import Glibc

/// Moves a data directory to a different name so that the node can start with an empty one.
///
/// It must never delete or modify the files, because they may be the last copy of some data.
public enum DirectoryQuarantine {
    /// The maximum number of quarantined directories. Beyond it, an operator must clean up.
    static let numberMax = 999

    /// Durably renames `path` to `path.damaged-N`, using the first free N. If the directory cannot be renamed or
    /// contains symbolic links or mount points, its contents move to `path/damaged-N` instead.
    /// The files of such a link or mount point move to `damaged-N` on their own volume, and `path/damaged-N` links to
    /// them.
    ///
    /// - Parameters:
    ///   - path: the data directory of a stopped node.
    ///   - lockedIn: the subdirectory that a running node locks.
    /// - Returns: the new path, or nil if `path` does not exist.
    /// - Throws: `DiskError`. `.lock` means that a process is using the directory and nothing was changed.
    public static func run(_ path: String, lockedIn: String = "log") throws(DiskError) -> String? {
        let path = trimmed(path)
        guard exists(path) else { return nil }
        // Hold the lock until the rename is done, so that no node starts on the directory while it is being moved.
        let lock: PosixDisk? = exists("\(path)/\(lockedIn)") ? try PosixDisk(path: "\(path)/\(lockedIn)") : nil
        defer { withExtendedLifetime(lock) {} }
        if hasExternalParts(path) { return try moveInside(path) }
        for number in 1...numberMax {
            let target = "\(path).damaged-\(number)"
            guard !exists(target) else { continue }
            guard rename(path, target) == 0 else {
                // The directory is a mount point, or this user cannot write to its parent.
                if [EBUSY, EXDEV, EACCES, EPERM, EROFS].contains(errno) { return try moveInside(path) }
                throw posixError(.rename, path: path)
            }
            try syncParent(of: path)
            return target
        }
        throw DiskError(
            .rename, path: path, errorNumber: EEXIST,
            message: "\(path).damaged-1 to \(path).damaged-\(numberMax) already exist; move some of them away")
    }

    /// Returns the absolute paths of the directories that `run` has set aside for the data directory at `path`.
    public static func directories(of path: String) -> [String] {
        guard let resolved = realpath(path, nil) else { return [] }
        defer { free(resolved) }
        let path = String(cString: resolved)
        return (1...numberMax).flatMap { ["\(path).damaged-\($0)", "\(path)/damaged-\($0)"] }.filter(exists)
    }

    /// The log is moved last, so that the directory keeps its votes and identity until the end.
    private static let parts = ["store", "log"]

    /// Returns true if a subdirectory is a symbolic link or mount point. Recreating `path` would then put the data on a
    /// different disk.
    private static func hasExternalParts(_ path: String) -> Bool {
        parts.contains { isLinkOrMount("\(path)/\($0)", in: path) }
    }

    private static func isLinkOrMount(_ part: String, in path: String) -> Bool {
        var link = stat()
        var inner = stat()
        var outer = stat()
        guard lstat(part, &link) == 0, stat(part, &inner) == 0, stat(path, &outer) == 0 else { return false }
        return link.st_mode & S_IFMT == S_IFLNK || inner.st_dev != outer.st_dev
    }

    private static func moveInside(_ path: String) throws(DiskError) -> String? {
        let present = parts.filter { exists("\(path)/\($0)") }
        guard !present.isEmpty else { return nil }
        // A call that was interrupted between the two subdirectories resumes with the same number.
        let free = (1...numberMax).lazy.map { "damaged-\($0)" }.first { name in
            present.allSatisfy { !exists("\(path)/\(name)/\($0)") && !exists("\(path)/\($0)/\(name)") }
        }
        guard let name = free else { throw posixError(.rename, path: "\(path)/damaged-\(numberMax)", number: EEXIST) }
        try makeDirectory("\(path)/\(name)")
        for part in present {
            let source = "\(path)/\(part)"
            let target = "\(path)/\(name)/\(part)"
            if isLinkOrMount(source, in: path) || rename(source, target) != 0 {
                try moveContent(of: source, into: name)
                guard symlink("../\(part)/\(name)", target) == 0 else { throw posixError(.open, path: target) }
            }
            try syncParent(of: target)
            try syncParent(of: source)
        }
        return "\(path)/\(name)"
    }

    /// Moves the contents of `part` into a subdirectory of it. Startup requires `runs` and `CURRENT`, so they move
    /// first and no node can start on the remaining files. `members` moves last, because a retry reads the node's
    /// identity from it.
    private static func moveContent(of part: String, into directory: String) throws(DiskError) {
        try makeDirectory("\(part)/\(directory)")
        let rank: [String: Int] = ["runs": 0, "CURRENT": 0, "meta": 2, "members": 3]
        let names = try PosixDisk(path: part, access: .inspect).list(withDirectories: true)
            .filter { !$0.hasPrefix("damaged-") && !$0.hasPrefix(".") && $0 != "lost+found" }
        for name in names.sorted(by: { rank[$0, default: 1] < rank[$1, default: 1] }) {
            let source = "\(part)/\(name)"
            let target = "\(part)/\(directory)/\(name)"
            guard rename(source, target) == 0 else { throw posixError(.rename, path: source) }
            try syncParent(of: target)
            try syncParent(of: source)
        }
    }

    private static func makeDirectory(_ path: String) throws(DiskError) {
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw posixError(.createDirectory, path: path) }
        try syncParent(of: path)
    }

    /// Returns true for any directory entry, including a dangling symbolic link.
    private static func exists(_ path: String) -> Bool {
        var information = stat()
        return lstat(path, &information) == 0
    }

    private static func trimmed(_ path: String) -> String {
        var bytes = Array(path.utf8)
        while bytes.count > 1, bytes.last == UInt8(ascii: "/") { bytes.removeLast() }
        return String(decoding: bytes, as: UTF8.self)
    }

    private static func syncParent(of path: String) throws(DiskError) {
        let bytes = Array(path.utf8)
        let slash = bytes.lastIndex(of: UInt8(ascii: "/"))
        let parent = slash.map { $0 == 0 ? "/" : String(decoding: bytes[..<$0], as: UTF8.self) } ?? "."
        let descriptor = Glibc.open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { throw posixError(.open, path: parent) }
        defer { _ = Glibc.close(descriptor) }
        while fsync(descriptor) != 0 {
            if errno == EINTR { continue }
            throw posixError(.sync, path: parent)
        }
    }
}
