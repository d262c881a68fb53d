import Glibc

/// Puts a whole data directory aside under another name, for a node that is to begin anew.
///
/// This code must never delete or change anything in the directory: it may hold the last copy of something.
public enum DirectorySetAside {
    /// More of them in one place is a matter for a person.
    static let numberMax = 999

    /// Renames `path` to `path.damaged-N`, N being the first number that is free, durably. A directory that is tied to
    /// its place stays, and its content goes to `path/damaged-N`.
    ///
    /// - Parameters:
    ///   - path: the data directory of a node that does not run.
    ///   - lockedIn: the directory in it that a running node locks.
    /// - Returns: the new path; nil when there is no directory at `path`.
    /// - Throws: `DiskError`, `.lock` when a process uses the directory. Nothing was changed then.
    public static func run(_ path: String, lockedIn: String = "log") throws(DiskError) -> String? {
        let path = trimmed(path)
        guard exists(path) else { return nil }
        // Held until the rename is done: nobody may start on a directory that is being carried away.
        let lock: PosixDisk? = exists("\(path)/\(lockedIn)") ? try PosixDisk(path: "\(path)/\(lockedIn)") : nil
        defer { withExtendedLifetime(lock) {} }
        if isTied(path) { return try moveInside(path) }
        for number in 1...numberMax {
            let target = "\(path).damaged-\(number)"
            guard !exists(target) else { continue }
            guard rename(path, target) == 0 else {
                // It is a mount point, or its parent is not this user's to change.
                if [EBUSY, EXDEV, EACCES, EPERM, EROFS].contains(errno) { return try moveInside(path) }
                throw posixError(.rename, path: path)
            }
            try syncParent(of: path)
            return target
        }
        throw DiskError(
            .rename, path: path, errorNumber: EEXIST,
            message: "\(path).damaged-1 to \(path).damaged-\(numberMax) exist already; move some of them away")
    }

    /// The log goes last: until then the directory has its votes, and says whose it is.
    private static let parts = ["store", "log"]

    /// A new directory in the place of one with links or volumes in it would put the data on another disk.
    private static func isTied(_ path: String) -> Bool { parts.contains { isElsewhere("\(path)/\($0)", than: path) } }

    private static func isElsewhere(_ part: String, than path: String) -> Bool {
        var link = stat()
        var inner = stat()
        var outer = stat()
        guard lstat(part, &link) == 0, stat(part, &inner) == 0, stat(path, &outer) == 0 else { return false }
        return link.st_mode & S_IFMT == S_IFLNK || inner.st_dev != outer.st_dev
    }

    private static func moveInside(_ path: String) throws(DiskError) -> String? {
        let present = parts.filter { exists("\(path)/\($0)") }
        guard !present.isEmpty else { return nil }
        // A call that was cut short between the two parts goes on under its number.
        let free = (1...numberMax).lazy.map { "damaged-\($0)" }.first { name in
            present.allSatisfy { !exists("\(path)/\(name)/\($0)") && !exists("\(path)/\($0)/\(name)") }
        }
        guard let name = free else { throw posixError(.rename, path: "\(path)/damaged-\(numberMax)", number: EEXIST) }
        try makeDirectory("\(path)/\(name)")
        for part in present {
            let source = "\(path)/\(part)"
            let target = "\(path)/\(name)/\(part)"
            if isElsewhere(source, than: path) || rename(source, target) != 0 {
                try moveContent(of: source, into: name)
                guard symlink("../\(part)/\(name)", target) == 0 else { throw posixError(.open, path: target) }
            }
            try syncParent(of: target)
            try syncParent(of: source)
        }
        return "\(path)/\(name)"
    }

    /// Empties a volume into a directory on it. The files without which no node starts go first, so that none can start
    /// on a part of its log. `members` goes last, because a second call asks it who the node was.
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
        guard mkdir(path, 0o750) == 0 || errno == EEXIST else { throw posixError(.createDirectory, path: path) }
        try syncParent(of: path)
    }

    /// Whatever is there counts, also a link that leads nowhere.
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
