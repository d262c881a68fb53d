import Client
import ClusterTools
import Foundation
import Posix

/// The directory of a personal node, the single node that starts on demand for one user's agents and commands. It holds
/// the node's data, socket, lock and log.
///
/// The socket is here and not in `$XDG_RUNTIME_DIR`, because MCP clients pass on few variables other than `$HOME`, and
/// all of a user's agents must compute the same socket path.
public struct PersonalDirectory: Sendable {
    public static let socketName = "node.sock"
    private static let logBytesMax = 1 << 20

    public let path: String

    public init(path: String) { self.path = path }

    /// Returns the directory that a user has named, which may be relative or missing.
    /// - Throws: If it holds files but no store. A node takes over its directory, and closes it to other users.
    public init(chosen text: String) throws(ToolError) {
        guard !text.isEmpty else { throw ToolError("the directory is empty text; name one, such as ./memory") }
        self.init(path: URL(fileURLWithPath: text).standardized.path)
        // `prepare` reports a directory that cannot be listed, and creates a missing one.
        let names = (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
        let isStore = names.contains { $0 == "node.lock" || path + "/" + $0 == separateStoresMarkerPath }
        var status = stat()
        let isShared = stat(path, &status) == 0 && status.st_mode & S_ISVTX != 0
        guard isStore || !isShared && names.allSatisfy({ $0.hasPrefix(".") || $0 == "lost+found" }) else {
            throw ToolError("\(path) is in use for other files; name a new or empty directory, such as \(path)/memory")
        }
    }

    /// Returns the default directory: `$XDG_DATA_HOME/mneme`, or else `~/.local/share/mneme`. A relative
    /// `$XDG_DATA_HOME` is ignored, as the XDG specification requires.
    public static func standard(_ environment: [String: String]) -> PersonalDirectory {
        let data = environment["XDG_DATA_HOME"].flatMap { $0.hasPrefix("/") ? $0 : nil }
        return PersonalDirectory(path: (data ?? home(environment) + "/.local/share") + "/mneme")
    }

    /// Returns `$HOME` if it is an absolute path, and otherwise the home directory that the system reports.
    public static func home(_ environment: [String: String]) -> String {
        environment["HOME"].flatMap { $0.hasPrefix("/") ? $0 : nil } ?? NSHomeDirectory()
    }

    public var logPath: String { path + "/node.log" }
    /// The data directory of its node, or nil if no personal node has run here.
    public var dataDirectory: String? {
        ["node.lock", "data"].allSatisfy { access("\(path)/\($0)", F_OK) == 0 } ? path + "/data" : nil
    }
    public var endpoint: Endpoint { Endpoint(socketPath: path + "/" + Self.socketName) }

    /// Creates the directory if it is missing, and makes it accessible only to its owner.
    /// - Throws: If another user owns it. Under `sudo`, this stops root from leaving files that the user cannot open.
    package func prepare() throws(ToolError) {
        try HomeOwnershipCheck.check(creating: path)
        var status = stat()
        var made = ""
        for part in path.split(separator: "/") where stat(path, &status) != 0 {
            made += "/" + part
            guard stat(made, &status) == 0 || mkdir(made, 0o700) == 0 || errno == EEXIST else {
                throw ToolError("create \(made)", errno: errno)
            }
        }
        guard stat(path, &status) == 0 else { throw ToolError("open \(path)", errno: errno) }
        guard status.st_mode & S_IFMT == S_IFDIR else { throw ToolError("\(path) is not a directory") }
        guard status.st_uid == geteuid() else {
            let remedy =
                path == Self.standard(ProcessInfo.processInfo.environment).path
                ? "set XDG_DATA_HOME to a directory of your own"
                : "name a directory of your own" + (access(path, W_OK) == 0 ? ", such as \(path)/memory" : "")
            throw ToolError("\(path) belongs to user \(status.st_uid); \(remedy)")
        }
        if status.st_mode & 0o077 != 0, chmod(path, 0o700) != 0 {
            throw ToolError("restrict access to \(path)", errno: errno)
        }
        GitExclusion.add(to: path)
        guard access(path + "/data", F_OK) != 0 else { return }
        let marker = open(separateStoresMarkerPath, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard marker >= 0 else { throw ToolError("create \(separateStoresMarkerPath)", errno: errno) }
        close(marker)
    }

    /// The process with which a temporary store ends. A client writes `PID PATH` to `.temporary` before the first start.
    /// The path keeps a copy of the directory from being temporary too.
    package var temporaryOwner: pid_t? {
        let text = String(decoding: FileManager.default.contents(atPath: path + "/.temporary") ?? Data(), as: UTF8.self)
        let parts = text.split(separator: " ", maxSplits: 1)
        return parts.count == 2 && parts[1] == path ? pid_t(parts[0]) : nil
    }

    /// A marker file, created before the store by builds that give each `ai-memory` database its own store.
    private var separateStoresMarkerPath: String { path + "/databases-apart" }

    /// Whether this store was created by an older build whose `ai-memory mcp` stored the memories of all databases
    /// here.
    package var mayHoldDatabases: Bool {
        access(path + "/data", F_OK) == 0 && access(separateStoresMarkerPath, F_OK) != 0
    }

    /// Tries to take the lock that a node holds for its whole lifetime.
    /// - Returns: The lock's descriptor, which the caller must close, or nil if a node is running, starting or
    ///   stopping.
    package func lock() throws(ToolError) -> Int32? {
        let descriptor = open(path + "/node.lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw ToolError("open \(path)/node.lock", errno: errno) }
        if flock(descriptor, LOCK_EX | LOCK_NB) == 0 { return descriptor }
        let code = errno
        close(descriptor)
        guard code == EWOULDBLOCK else { throw ToolError("lock \(path)/node.lock", errno: code) }
        return nil
    }

    /// Rotates the log if it is too large, keeping one previous file. The caller must hold the lock.
    func rotateLog() {
        var status = stat()
        if stat(logPath, &status) == 0, status.st_size > Self.logBytesMax { rename(logPath, logPath + ".1") }
    }

    /// The newest build that has used this directory. Older builds start that executable instead of their own, because
    /// they may not be able to read its data.
    var newestBuild: PersonalNode.Build? {
        let text = String(decoding: FileManager.default.contents(atPath: path + "/build") ?? Data(), as: UTF8.self)
        let parts = text.split(separator: " ", maxSplits: 1)
        guard parts.count == 2, let generation = Int(parts[0]), access(String(parts[1]), X_OK) == 0 else { return nil }
        return PersonalNode.Build(generation: generation, executable: String(parts[1]))
    }

    func record(_ build: PersonalNode.Build) throws(ToolError) {
        guard build.generation > newestBuild?.generation ?? 0 else { return }
        do {
            try "\(build.generation) \(build.executable)".write(
                toFile: path + "/build", atomically: true, encoding: .utf8)
        } catch {
            throw ToolError("cannot write \(path)/build: \(error.localizedDescription)")
        }
    }
}
