import ClusterTools
import Foundation
import Posix

/// Edits an MCP client's configuration file. Only Mneme's entry changes; comments, order and line endings are
/// preserved.
public struct ClientFile {
    private let client: AgentClient
    private let path: String

    /// Resolves symlinks, so that writing replaces the target and not the link. Users often link such files into a
    /// repository.
    public init(_ client: AgentClient, path: String) {
        self.client = client
        self.path = URL(fileURLWithPath: path).resolvingSymlinksInPath().path
    }

    /// Returns the lines that would be removed and added, or nil if nothing would change.
    /// - Parameter entry: The new entry, or nil to remove Mneme's entry.
    public func difference(setting entry: ServerEntry?) throws(ToolError) -> String? {
        let before = try read()
        let after = try edited(before, entry)
        guard before != after else { return nil }
        let lines = [before, after].map { String(decoding: $0, as: UTF8.self).split(whereSeparator: \.isNewline) }
        return lines[1].difference(from: lines[0]).sorted { $0.sortKey < $1.sortKey }.map { change in
            switch change {
            case .remove(_, let line, _): "- " + line.prefix(600)
            case .insert(_, let line, _): "+ " + line.prefix(600)
            }
        }.joined(separator: "\n")
    }

    /// Sets or removes the entry and replaces the file. The file is read again first, because a running client may have
    /// changed it while the user was being prompted.
    public func write(setting entry: ServerEntry?) throws(ToolError) {
        let bytes = try edited(read(), entry)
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
                fchmod(descriptor, status.st_mode & 0o777)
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
        do { try Data(bytes).write(to: URL(fileURLWithPath: path)) } catch {
            rename(temporary, path + ".new")
            throw ToolError("cannot write \(path) (its new content is in \(path).new): \(error.localizedDescription)")
        }
    }

    private func read() throws(ToolError) -> [UInt8] {
        if access(path, F_OK) != 0, errno == ENOENT { return [] }
        do { return Array(try Data(contentsOf: URL(fileURLWithPath: path))) } catch {
            throw ToolError("cannot read \(path): \(error.localizedDescription)")
        }
    }

    func edited(_ content: [UInt8], _ entry: ServerEntry?) throws(ToolError) -> [UInt8] {
        let byteOrderMark = content.prefix(content.starts(with: [0xef, 0xbb, 0xbf]) ? 3 : 0)
        let bytes = Array(content.dropFirst(byteOrderMark.count))
        let lineEnd = content.contains(0x0d) ? "\r\n" : "\n"
        do throws(ToolError) {
            guard !bytes.contains(0) else { throw ToolError("it is not UTF-8") }
            if client == .codex { return try byteOrderMark + TOMLConfigEditor(bytes, lineEnd: lineEnd).setting(entry) }
            let servers = JSONConfigEditor(
                bytes, section: client == .vscode ? "servers" : "mcpServers", lineEnd: lineEnd)
            return try byteOrderMark + servers.setting(entry)
        } catch {
            throw ToolError("\(path) was not changed: \(error)")
        }
    }
}

extension CollectionDifference.Change {
    /// Sorts removed lines before added lines.
    fileprivate var sortKey: (Int, Int) {
        switch self {
        case .remove(let offset, _, _): (0, offset)
        case .insert(let offset, _, _): (1, offset)
        }
    }
}
