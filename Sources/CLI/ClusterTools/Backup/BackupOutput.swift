import BackupFormat
import Foundation
import Posix

/// Writes a backup to standard output, or to a temporary file that gets its final name only once it is complete and
/// synced.
struct BackupOutput {
    private enum Destination {
        case standardOutput
        case file(String)
        /// A directory in which the file name is generated from the backup's manifest.
        case directory(String)
    }

    private let destination: Destination
    private let mayReplace: Bool
    private let descriptor: Int32
    /// The path of the hidden temporary file, or nil for standard output.
    private let partialPath: String?
    private(set) var writtenBytes = 0

    /// Opens the output, so that an unwritable `path` is reported before any node starts a backup. The caller must call
    /// `close`.
    /// - Parameter path: A file, a directory, or `-`.
    init(path: String, mayReplace: Bool) throws(ToolError) {
        self.mayReplace = mayReplace
        destination = try Self.resolveDestination(path, mayReplace: mayReplace)
        let directory: String
        switch destination {
        case .standardOutput:
            descriptor = STDOUT_FILENO
            partialPath = nil
            return
        case .file(let file): directory = Self.directory(of: file)
        case .directory(let named): directory = named
        }
        // `mkstemp` creates a file that only its owner can read.
        var template = Array("\(directory)/.mneme-backup-partial-XXXXXX".utf8CString)
        descriptor = mkstemp(&template)
        guard descriptor >= 0 else { throw ToolError("create a file in \(directory)", errno: errno) }
        partialPath = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    private static func resolveDestination(_ path: String, mayReplace: Bool) throws(ToolError) -> Destination {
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
        case S_IFREG: throw alreadyExists(path)
        default:
            throw ToolError("\(path) is neither a file nor a directory; to write to it, use: mneme backup - > PATH")
        }
    }

    private static func alreadyExists(_ path: String) -> ToolError {
        ToolError("\(path) already exists; choose another file or a directory, or replace it with --force")
    }

    private static func directory(of path: String) -> String {
        guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }

    /// The destination as it appears in messages.
    private var name: String {
        switch destination {
        case .standardOutput: "standard output"
        case .file(let path), .directory(let path): path
        }
    }

    /// Throws if the backup would not fit on the disk. The check is skipped if the file system does not report its
    /// size.
    func requireFreeSpace(bytes: Int) throws(ToolError) {
        var info = statvfs()
        guard partialPath != nil, fstatvfs(descriptor, &info) == 0, info.f_blocks > 0 else { return }
        let free = Int(clamping: info.f_bavail) * Int(clamping: info.f_frsize)
        guard free < bytes else { return }
        throw ToolError(
            """
            the backup needs \(ProgressEstimate.text(bytes: bytes)), but the disk of \(name) has only \
            \(ProgressEstimate.text(bytes: free)) free; free some space or choose another path
            """
        )
    }

    mutating func write(_ bytes: [UInt8]) throws(ToolError) {
        if let code = Descriptor.write(bytes, to: descriptor) { throw ToolError("write \(name)", errno: code) }
        writtenBytes += bytes.count
    }

    /// Discards everything written so far, so that the download can restart.
    /// - Returns: False if bytes were already written to standard output, where they cannot be taken back.
    mutating func reset() throws(ToolError) -> Bool {
        guard partialPath != nil else { return writtenBytes == 0 }
        guard ftruncate(descriptor, 0) == 0, lseek(descriptor, 0, SEEK_SET) == 0 else {
            throw ToolError("write \(name)", errno: errno)
        }
        writtenBytes = 0
        return true
    }

    /// Syncs the file and then gives it its final name.
    /// - Returns: The final path, or nil for standard output.
    func commit(_ manifest: BackupManifest) throws(ToolError) -> String? {
        // A pipe cannot be synced (EINVAL), but standard output can be if it is redirected to a file.
        guard fsync(descriptor) == 0 || (partialPath == nil && errno == EINVAL) else {
            throw ToolError("write \(name)", errno: errno)
        }
        guard let partialPath else { return nil }
        var path = name
        if case .directory = destination { path = try unusedPath(for: manifest) }
        try move(partialPath, to: path)
        let directory = open(Self.directory(of: path), O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        // A directory with write permission but no read permission cannot be opened, so it cannot be synced.
        guard directory >= 0 else { return path }
        defer { _ = Foundation.close(directory) }
        guard fsync(directory) == 0 || errno == EINVAL else {
            throw ToolError("sync the directory entry of \(path)", errno: errno)
        }
        return path
    }

    private func unusedPath(for manifest: BackupManifest) throws(ToolError) -> String {
        let stem = BackupRetention(directory: name, manifest: manifest).stem
        let names = (1...100).lazy.map { $0 == 1 ? "\(stem).tar" : "\(stem)_\($0).tar" }
        guard let free = names.first(where: { access($0, F_OK) != 0 }) else { throw Self.alreadyExists("\(stem).tar") }
        return free
    }

    /// Gives the temporary file its final name. Unless `mayReplace` is set, it uses a hard link, which unlike a rename
    /// never replaces a file created in the meantime. It falls back to a rename on file systems without hard links.
    private func move(_ partialPath: String, to path: String) throws(ToolError) {
        if !mayReplace {
            if link(partialPath, path) == 0 { return }
            if errno == EEXIST || access(path, F_OK) == 0 { throw Self.alreadyExists(path) }
        }
        guard rename(partialPath, path) == 0 else { throw ToolError("create \(path)", errno: errno) }
    }

    /// Unlinks the temporary file, which deletes the data unless the backup was committed.
    func removePartial() { if let partialPath { unlink(partialPath) } }

    func close() {
        removePartial()
        if partialPath != nil { _ = Foundation.close(descriptor) }
    }
}
