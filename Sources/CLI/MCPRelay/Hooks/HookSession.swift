import ClusterTools
import Foundation
import MnemeCrypto
import PersonalNode
import Posix
import TextFormats

/// What the hooks have already given to one conversation, in a file with a time and a key on each line.
public struct HookSession: Sendable {
    private static let lifetimeSeconds = 30 * 86_400
    /// Gemini CLI does not report a compaction, so what it was given counts only for this long.
    private static let geminiSeconds = 3_600

    let client: AgentClient
    private let directory: PersonalDirectory
    /// Nil if the event names no conversation.
    private let name: String?

    public init(_ id: String?, of client: AgentClient, in directory: PersonalDirectory) {
        self.client = client
        self.directory = directory
        name = id.flatMap { id in
            id.isEmpty ? nil : hexadecimal(SHA256Digest.of(Array("\(client.rawValue) \(id)".utf8)).prefix(16))
        }
    }

    private var folder: String { directory.path + "/hook-sessions" }

    /// Forgets what this conversation was given, and removes the files of those that have long been idle.
    func reset() {
        for file in FileManager.default.subpaths(atPath: folder) ?? [] {
            var status = stat()
            guard stat("\(folder)/\(file)", &status) == 0 else { continue }
            if file == name || status.st_mtim.tv_sec < time(nil) - Self.lifetimeSeconds { unlink("\(folder)/\(file)") }
        }
    }

    /// Whether the conversation began without getting an answer from the store.
    var lacksStart: Bool { name.map { access("\(folder)/\($0).start", F_OK) == 0 } ?? false }

    /// Call this before the first request of a conversation, which may never return.
    public func noteStart() {
        guard let name else { return }
        do { try append("", to: "\(folder)/\(name).start") } catch {
            Console.error("mneme: a failed start will not be repeated: \(error)")
        }
    }

    func noteStartAnswered() { if let name { unlink("\(folder)/\(name).start") } }

    /// Returns the items that the conversation has not been given yet, and records them. If that fails, they are
    /// returned all the same.
    func takeNew(_ items: [String], key: (String) -> String) -> [String] {
        guard let name, !items.isEmpty else { return items }
        let path = "\(folder)/\(name)"
        let now = time(nil)
        let oldest = now - (client == .gemini ? Self.geminiSeconds : Self.lifetimeSeconds)
        let lines = String(decoding: FileManager.default.contents(atPath: path) ?? Data(), as: UTF8.self)
            .split(separator: "\n").map { $0.split(separator: " ", maxSplits: 1) }
        let given = Set(lines.filter { $0.count == 2 && Int($0[0]) ?? 0 > oldest }.map { String($0[1]) })
        let new = items.filter { !given.contains(key($0)) }
        do { try append(new.map { "\(now) \(key($0))\n" }.joined(), to: path) } catch {
            Console.error("mneme: memories may be repeated: \(error)")
        }
        return new
    }

    private func append(_ text: String, to path: String) throws(ToolError) {
        try directory.prepare()
        guard mkdir(folder, 0o700) == 0 || errno == EEXIST else { throw ToolError("create \(folder)", errno: errno) }
        let file = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw ToolError("open \(path)", errno: errno) }
        defer { close(file) }
        if let code = Descriptor.write(Array(text.utf8), to: file) { throw ToolError("write \(path)", errno: code) }
    }
}
