import Foundation
import Posix
import TextFormats

/// A small file of settings, which is replaced atomically and keeps its owner and mode.
package struct SettingsFile: Sendable {
    package let path: String

    /// Resolves symlinks, so that writing replaces the target and not the link. Users often link such files into a
    /// repository.
    package init(path: String) { self.path = URL(fileURLWithPath: path).resolvingSymlinksInPath().path }

    /// Whether the file exists and its mode lets other users read it.
    package var isReadableByOthers: Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & 0o044 != 0
    }

    /// - Parameter isPrivate: Whether other users lose their access. A new file is always private.
    package func write(_ bytes: [UInt8], isPrivate: Bool) throws(ToolError) {
        try HomeOwnershipCheck.check(creating: path)
        var status = stat()
        let exists = lstat(path, &status) == 0
        if exists, access(path, W_OK) != 0 { throw ToolError("write \(path)", errno: errno) }
        let temporary = "\(path).mneme-\(getpid())"
        defer { unlink(temporary) }
        do {
            try FileManager.default.createDirectory(
                at: URL(fileURLWithPath: path).deletingLastPathComponent(), withIntermediateDirectories: true)
            let descriptor = open(temporary, O_WRONLY | O_CREAT | O_EXCL, 0o600)
            guard descriptor >= 0 else { throw ToolError("create \(temporary)", errno: errno) }
            let file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
            if exists {
                fchmod(descriptor, status.st_mode & (isPrivate ? 0o700 : 0o777))
                // Only root can change a file's owner. It must do so here, or the new file would belong to root.
                _ = fchown(descriptor, status.st_uid, status.st_gid)
            }
            try file.write(contentsOf: bytes)
            try file.synchronize()
        } catch {
            throw error as? ToolError ?? ToolError("cannot write \(path): \(error.localizedDescription)")
        }
        if rename(temporary, path) == 0 { return }
        guard errno == EBUSY else { throw ToolError("replace \(path)", errno: errno) }
        // A file that is bind-mounted into a container cannot be replaced, so write it in place.
        if isPrivate, chmod(path, status.st_mode & 0o700) != 0 {
            throw ToolError("restrict access to \(path)", errno: errno)
        }
        do { try Data(bytes).write(to: URL(fileURLWithPath: path)) } catch {
            rename(temporary, path + ".new")
            throw ToolError("cannot write \(path) (its new content is in \(path).new): \(error.localizedDescription)")
        }
    }

    /// Returns the UTF-8 of this file's content, without a byte-order mark.
    package func text(of content: [UInt8]) throws(ToolError) -> [UInt8] {
        guard let text = WrittenText.utf8(content) else { throw ToolError("\(path) is \(WrittenText.notUTF8)") }
        return text
    }

    /// Returns the content, which is empty if the file does not exist.
    package func read() throws(ToolError) -> [UInt8] {
        if access(path, F_OK) != 0, errno == ENOENT { return [] }
        do { return Array(try Data(contentsOf: URL(fileURLWithPath: path))) } catch {
            throw ToolError("cannot read \(path): \(error.localizedDescription)")
        }
    }
}
