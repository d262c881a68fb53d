import BackupFormat
import Foundation
import Posix

/// Where the bytes of a backup go: to standard output, or to a file that gets its name only when it is whole and durable.
struct BackupOutput {
    private enum Place {
        case standardOutput
        case file(String)
        /// The file is named after the backup.
        case directory(String)
    }

    private let place: Place
    private let mayReplace: Bool
    private let descriptor: Int32
    /// The hidden file that is written; nil for standard output.
    private let partialPath: String?
    private(set) var writtenBytes = 0

    /// Makes sure that `path` can be written, before any node is asked to work. Call `close` in the end.
    /// - Parameter path: a file, a directory, or `-`.
    init(path: String, mayReplace: Bool) throws(ToolError) {
        self.mayReplace = mayReplace
        place = try Self.place(path, mayReplace: mayReplace)
        let directory: String
        switch place {
        case .standardOutput:
            descriptor = STDOUT_FILENO
            partialPath = nil
            return
        case .file(let file): directory = Self.directory(of: file)
        case .directory(let named): directory = named
        }
        // Only its owner may read what `mkstemp` makes.
        var template = Array("\(directory)/.mneme-backup-partial-XXXXXX".utf8CString)
        descriptor = mkstemp(&template)
        guard descriptor >= 0 else { throw ToolError("create a file in \(directory)", errno: errno) }
        partialPath = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    private static func place(_ path: String, mayReplace: Bool) throws(ToolError) -> Place {
        guard path != BackupDownload.standardOutput else {
            guard SystemText.isTerminal(STDOUT_FILENO) else { return .standardOutput }
            throw ToolError("standard output is a terminal: pipe the backup into a program, or name a file")
        }
        var status = stat()
        guard stat(path, &status) == 0 else {
            guard errno == ENOENT, !path.isEmpty, !path.hasSuffix("/") else {
                throw ToolError("use \(path.shellWord)", errno: errno)
            }
            return .file(path)
        }
        switch status.st_mode & S_IFMT {
        case S_IFDIR: return .directory(path.hasSuffix("/") ? String(path.dropLast()) : path)
        case S_IFREG where mayReplace: return .file(URL(fileURLWithPath: path).resolvingSymlinksInPath().path)
        case S_IFREG: throw taken(path)
        default:
            throw ToolError("\(path) is neither a file nor a directory; to write to it, use: mneme backup - > PATH")
        }
    }

    private static func taken(_ path: String) -> ToolError {
        ToolError("\(path) exists already; name another file or a directory, or replace it with --force")
    }

    private static func directory(of path: String) -> String {
        guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }

    /// The place as messages name it.
    private var name: String {
        switch place {
        case .standardOutput: "standard output"
        case .file(let path), .directory(let path): path
        }
    }

    /// Refuses at the start what would fill the disk. A file system that does not tell is taken to be large.
    func requireRoom(bytes: Int) throws(ToolError) {
        var facts = statvfs()
        guard partialPath != nil, fstatvfs(descriptor, &facts) == 0, facts.f_blocks > 0 else { return }
        let free = Int(clamping: facts.f_bavail) * Int(clamping: facts.f_frsize)
        guard free < bytes else { return }
        throw ToolError(
            "the backup has \(ProgressEstimate.text(bytes: bytes)), and the disk of \(name) has "
                + "\(ProgressEstimate.text(bytes: free)) free; make room or name another place")
    }

    mutating func write(_ bytes: [UInt8]) throws(ToolError) {
        if let code = Descriptor.write(bytes, to: descriptor) { throw ToolError("write \(name)", errno: code) }
        writtenBytes += bytes.count
    }

    /// Drops what was written.
    /// - Returns: false when that has left this process for good.
    mutating func beginAnew() throws(ToolError) -> Bool {
        guard partialPath != nil else { return writtenBytes == 0 }
        guard ftruncate(descriptor, 0) == 0, lseek(descriptor, 0, SEEK_SET) == 0 else {
            throw ToolError("write \(name)", errno: errno)
        }
        writtenBytes = 0
        return true
    }

    /// Makes the file durable, and only then gives it its name.
    /// - Returns: that name; nil for standard output.
    func commit(_ manifest: BackupManifest) throws(ToolError) -> String? {
        // Pipes cannot be synced, but a file that standard output leads to can.
        guard fsync(descriptor) == 0 || (partialPath == nil && errno == EINVAL) else {
            throw ToolError("write \(name)", errno: errno)
        }
        guard let partialPath else { return nil }
        var path = name
        if case .directory = place { path = try freeName(for: manifest) }
        try move(partialPath, to: path)
        let directory = open(Self.directory(of: path), O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        // A directory that may be written but not read cannot be synced.
        guard directory >= 0 else { return path }
        defer { _ = Foundation.close(directory) }
        guard fsync(directory) == 0 || errno == EINVAL else {
            throw ToolError("sync the name of \(path)", errno: errno)
        }
        return path
    }

    /// The names of one cluster's backups sort by time, also across restores, after which indexes begin lower.
    private func freeName(for manifest: BackupManifest) throws(ToolError) -> String {
        let time = manifest.createdAt.prefix(19).filter { $0 != "-" && $0 != ":" }
        let cluster = String(manifest.clusterName.map { $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "-" })
        let stem = "\(name)/mneme-\(time)Z-\(cluster)"
        let names = (1...100).lazy.map { $0 == 1 ? "\(stem).tar" : "\(stem)_\($0).tar" }
        guard let free = names.first(where: { access($0, F_OK) != 0 }) else { throw Self.taken("\(stem).tar") }
        return free
    }

    /// Unlike a rename, a link never replaces a file that has appeared meanwhile. Some file systems have no links.
    private func move(_ partialPath: String, to path: String) throws(ToolError) {
        if !mayReplace {
            if link(partialPath, path) == 0 { return }
            if errno == EEXIST || access(path, F_OK) == 0 { throw Self.taken(path) }
        }
        guard rename(partialPath, path) == 0 else { throw ToolError("create \(path)", errno: errno) }
    }

    /// Removes the hidden name, and with it all of a backup that was not committed.
    func removePartial() { if let partialPath { unlink(partialPath) } }

    func close() {
        removePartial()
        if partialPath != nil { _ = Foundation.close(descriptor) }
    }
}
