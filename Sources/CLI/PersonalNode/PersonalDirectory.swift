import Client
import ClusterTools
import Foundation
import Posix

/// The directory of a person's own node: its data, its socket, its lock and its log.
///
/// The socket is here and not in `$XDG_RUNTIME_DIR`, because MCP clients pass on little more than `$HOME`, and all of a
/// person's agents have to compute the same address.
public struct PersonalDirectory: Sendable {
    public static let socketName = "node.sock"
    private static let logBytesMax = 1 << 20

    public let path: String

    public init(path: String) { self.path = path }

    /// `$XDG_DATA_HOME/mneme`, else `~/.local/share/mneme`. A relative path is ignored, as the XDG specification says.
    public static func usual(_ environment: [String: String]) -> PersonalDirectory {
        let data = environment["XDG_DATA_HOME"].flatMap { $0.hasPrefix("/") ? $0 : nil }
        return PersonalDirectory(path: (data ?? home(environment) + "/.local/share") + "/mneme")
    }

    public static func home(_ environment: [String: String]) -> String {
        environment["HOME"].flatMap { $0.hasPrefix("/") ? $0 : nil } ?? NSHomeDirectory()
    }

    public var logPath: String { path + "/node.log" }
    public var endpoint: Endpoint { Endpoint(socketPath: path + "/" + Self.socketName) }

    /// Makes the directory if it is missing, and closes it to others.
    /// - Throws: when it is somebody else's. Under `sudo` that keeps root from leaving files that the person cannot open.
    package func prepare() throws(ToolError) {
        try ForeignHome.check(creating: path)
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
            throw ToolError("\(path) belongs to user \(status.st_uid); set XDG_DATA_HOME to a directory of your own")
        }
        if status.st_mode & 0o077 != 0, chmod(path, 0o700) != 0 { throw ToolError("protect \(path)", errno: errno) }
        guard access(path + "/data", F_OK) != 0 else { return }
        let mark = open(apartMarkPath, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard mark >= 0 else { throw ToolError("create \(apartMarkPath)", errno: errno) }
        close(mark)
    }

    /// Builds that give each database of `ai-memory` a store of its own leave this file before they found a store.
    private var apartMarkPath: String { path + "/databases-apart" }

    /// Whether this store was founded by a build whose `ai-memory mcp` kept the memories of every database here.
    package var mayHoldDatabases: Bool { access(path + "/data", F_OK) == 0 && access(apartMarkPath, F_OK) != 0 }

    /// Takes the lock that a node holds for as long as it lives.
    /// - Returns: its descriptor, which the caller closes; nil when a node is there, is starting or is ending.
    package func lock() throws(ToolError) -> Int32? {
        let descriptor = open(path + "/node.lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw ToolError("open \(path)/node.lock", errno: errno) }
        if flock(descriptor, LOCK_EX | LOCK_NB) == 0 { return descriptor }
        let code = errno
        close(descriptor)
        guard code == EWOULDBLOCK else { throw ToolError("lock \(path)/node.lock", errno: code) }
        return nil
    }

    /// Keeps one older log. The lock must be held.
    func rotateLog() {
        var status = stat()
        if stat(logPath, &status) == 0, status.st_size > Self.logBytesMax { rename(logPath, logPath + ".1") }
    }

    /// The newest build that has used this directory. Older ones start that, because they may not be able to read its data.
    var newestBuild: PersonalNode.Build? {
        let text = String(decoding: FileManager.default.contents(atPath: path + "/build") ?? Data(), as: UTF8.self)
        let parts = text.split(separator: " ", maxSplits: 1)
        guard parts.count == 2, let generation = Int(parts[0]), access(String(parts[1]), X_OK) == 0 else { return nil }
        return PersonalNode.Build(generation: generation, executable: String(parts[1]))
    }

    func note(_ build: PersonalNode.Build) throws(ToolError) {
        guard build.generation > newestBuild?.generation ?? 0 else { return }
        do {
            try "\(build.generation) \(build.executable)".write(
                toFile: path + "/build", atomically: true, encoding: .utf8)
        } catch {
            throw ToolError("cannot write \(path)/build: \(error.localizedDescription)")
        }
    }
}
