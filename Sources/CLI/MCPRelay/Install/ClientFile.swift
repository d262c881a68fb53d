import ClusterTools
import Foundation
import Posix

/// A client's configuration file. Only the bytes of Mneme's entry change; comments, order and line ends stay.
public struct ClientFile {
    private let client: AgentClient
    private let path: String

    /// A link stays a link, because people keep such files in a repository.
    public init(_ client: AgentClient, path: String) {
        self.client = client
        self.path = URL(fileURLWithPath: path).resolvingSymlinksInPath().path
    }

    /// The text that would go and come; nil when nothing would change.
    /// - Parameter entry: nil removes it.
    public func difference(setting entry: ServerEntry?) throws(ToolError) -> String? {
        let before = try read()
        let after = try edited(before, entry)
        guard before != after else { return nil }
        let lines = [before, after].map { String(decoding: $0, as: UTF8.self).split(whereSeparator: \.isNewline) }
        return lines[1].difference(from: lines[0]).sorted { $0.place < $1.place }.map { change in
            switch change {
            case .remove(_, let line, _): "- " + line.prefix(600)
            case .insert(_, let line, _): "+ " + line.prefix(600)
            }
        }.joined(separator: "\n")
    }

    /// Reads the file anew, because a running client may have written it while the person was asked, and replaces it whole.
    public func write(setting entry: ServerEntry?) throws(ToolError) {
        let bytes = try edited(read(), entry)
        try ForeignHome.check(creating: path)
        var status = stat()
        let exists = lstat(path, &status) == 0
        if exists, access(path, W_OK) != 0 { throw ToolError("write \(path)", errno: errno) }
        let fresh = "\(path).mneme-\(getpid())"
        defer { unlink(fresh) }
        do {
            try FileManager.default.createDirectory(
                at: URL(fileURLWithPath: path).deletingLastPathComponent(), withIntermediateDirectories: true)
            let descriptor = open(fresh, O_WRONLY | O_CREAT | O_EXCL, 0o600)
            guard descriptor >= 0 else { throw ToolError("create \(fresh)", errno: errno) }
            let file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
            if exists {
                fchmod(descriptor, status.st_mode & 0o777)
                // Only root can give a file away, and only root would otherwise take it from its owner.
                _ = fchown(descriptor, status.st_uid, status.st_gid)
            }
            try file.write(contentsOf: bytes)
            try file.synchronize()
        } catch {
            throw error as? ToolError ?? ToolError("cannot write \(path): \(error.localizedDescription)")
        }
        if rename(fresh, path) == 0 { return }
        guard errno == EBUSY else { throw ToolError("replace \(path)", errno: errno) }
        // A file that is mounted into a container can only be written in place.
        do { try Data(bytes).write(to: URL(fileURLWithPath: path)) } catch {
            rename(fresh, path + ".new")
            throw ToolError("cannot write \(path), whose text is in \(path).new: \(error.localizedDescription)")
        }
    }

    private func read() throws(ToolError) -> [UInt8] {
        if access(path, F_OK) != 0, errno == ENOENT { return [] }
        do { return Array(try Data(contentsOf: URL(fileURLWithPath: path))) } catch {
            throw ToolError("cannot read \(path): \(error.localizedDescription)")
        }
    }

    func edited(_ whole: [UInt8], _ entry: ServerEntry?) throws(ToolError) -> [UInt8] {
        let mark = whole.prefix(whole.starts(with: [0xef, 0xbb, 0xbf]) ? 3 : 0)
        let bytes = Array(whole.dropFirst(mark.count))
        let lineEnd = whole.contains(0x0d) ? "\r\n" : "\n"
        do throws(ToolError) {
            guard !bytes.contains(0) else { throw ToolError("it is not UTF-8") }
            if client == .codex { return try mark + ServerTables(bytes, lineEnd: lineEnd).setting(entry) }
            let servers = ServerObjects(bytes, section: client == .vscode ? "servers" : "mcpServers", lineEnd: lineEnd)
            return try mark + servers.setting(entry)
        } catch {
            throw ToolError("\(path) was left as it is: \(error)")
        }
    }
}

extension CollectionDifference.Change {
    /// What goes is shown before what comes.
    fileprivate var place: (Int, Int) {
        switch self {
        case .remove(let offset, _, _): (0, offset)
        case .insert(let offset, _, _): (1, offset)
        }
    }
}
