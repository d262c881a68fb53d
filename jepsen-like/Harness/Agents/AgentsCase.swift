import Client
import ClusterTools
import Foundation
import JSON
import Posix
import Randomness
import Synchronization

/// Starts many agents of one user at once on an empty directory, and kills them and their node while they store
/// memories.
///
/// Each title is stored once, so a `duplicate` response proves that a retry took effect twice. Half of the agents
/// supply their own idempotency keys, which must also work after the agent is killed. The others rely on the keys that
/// `mneme mcp` generates.
public final class AgentsCase: Sendable {
    /// How many times each agent is killed, and how many times the node is.
    private static let killsEach = 3
    /// User ids that are normally not assigned to any account.
    private static let otherUsers: [uid_t] = [64_001, 64_002]

    private let executable: String
    private let agents: Int
    private let memories: Int
    private let seed: UInt64
    private let directory: TemporaryDirectory
    private let kills = Mutex((agents: 0, nodes: 0))

    /// - Parameter memories: The number of memories that each agent stores.
    public init(executable: String, agents: Int, memories: Int, seed: UInt64) throws {
        self.executable = executable
        self.agents = agents
        self.memories = memories
        self.seed = seed
        directory = try TemporaryDirectory(prefix: "mneme-agents")
    }

    private var home: String { directory.path + "/first" }
    private var socket: Endpoint { Endpoint(socketPath: home + "/.local/share/mneme/node.sock") }

    /// Runs the case and returns a one-line summary. The nodes exit when their directories are removed.
    /// - Throws: The first violation. The directory is then kept for inspection.
    public func run() async throws -> String {
        let users: String
        do {
            let acknowledged = try await withThrowingTaskGroup(of: [String: String].self) { group in
                for number in 0..<agents {
                    let first = try start([executable, "mcp"], home: home)
                    group.addTask { try await self.store(as: number, with: first) }
                }
                return try await group.reduce(into: [String: String]()) { $0.merge($1) { first, _ in first } }
            }
            users = try await checkOtherUsers()
            try await check(acknowledged)
        } catch {
            throw HarnessError("\(error); logs and data are in \(directory.path)", isFinding: true)
        }
        _ = try await start([executable, "personal", "stop"], home: home).waitForExit()
        try directory.remove()
        let (agentKills, nodeKills) = kills.withLock { $0 }
        guard nodeKills > 0 else { throw HarnessError("the node was never running when it was due to be killed") }
        return
            """
            \(agents * memories) memories, none lost or duplicated; \(agentKills) agent kills, \(nodeKills) node \
            kills; \(users)
            """
    }

    private func start(_ command: [String], home: String) throws -> AgentProcess {
        try AgentProcess(
            command, environment: AgentProcess.environment(home: home), log: directory.path + "/agents.log")
    }

    /// Runs one agent and returns the titles that it stored, keyed by memory id.
    private func store(as number: Int, with first: AgentProcess) async throws -> [String: String] {
        var (agent, rng, titles) = (first, SplitMix64(seed: seed, stream: "agent \(number)"), [String: String]())
        var deaths = Set((0..<memories).shuffled(using: &rng).prefix(Self.killsEach))
        // Kill the first three agents on their first request: one of them may be the process that is starting the node.
        if number < 3 { deaths.insert(0) }
        for step in 0..<memories {
            let (title, hasKey) = ("note-\(number)-\(step)", number.isMultiple(of: 2))
            let arguments: JSONValue = [
                "content": .string("text of \(title)"), "idempotency_key": hasKey ? .string(title) : .null,
                "title": .string(title),
            ]
            if deaths.contains(step) {
                await agent.send("tools/call", ["arguments": arguments, "name": "memory_store"])
                await pause(rng.exponentialDelay(meanMilliseconds: step == 0 ? 100 : 3))
                agent.child.send(SIGKILL)
                kills.withLock { $0.agents += 1 }
                agent = try start([executable, "mcp"], home: home)
            }
            let stored = try await agent.call("store", arguments)
            guard stored["duplicate"] == nil || (deaths.contains(step) && !hasKey) else {
                throw HarnessError("\(title) took effect twice")
            }
            titles[stored["id"]?.stringValue ?? ""] = title
            if number == 0, (step + 1).isMultiple(of: max(1, memories / (Self.killsEach + 1))) { try await killNode() }
        }
        return titles
    }

    private func killNode() async throws {
        let status = try await start([executable, "personal", "status", "--json"], home: home).receive()
        guard let id = status["pid"]?.integerValue, id > 1, kill(pid_t(id), SIGKILL) == 0 else {
            return
        }
        kills.withLock { $0.nodes += 1 }
    }

    private func get(_ target: String) async throws -> JSONValue {
        let result = try await MemoryClient(endpoints: [socket]).send(ClientRequest(method: "GET", target: target))
        return try JSONValue.parse(result.response.bodyBytes)
    }

    private func check(_ acknowledged: [String: String]) async throws {
        try await start([executable, "mcp"], home: home).call("stats")
        let rows = try await get("/api/v1/export")["memories"]?.arrayValue ?? []
        guard rows.count == agents * memories else {
            throw HarnessError("expected \(agents * memories) memories, found \(rows.count)")
        }
        for row in rows {
            let title = acknowledged[row["id"]?.stringValue ?? ""] ?? ""
            guard row["title"] == .string(title), row["content"] == .string("text of \(title)") else {
                throw HarnessError("found a memory that no agent stored: \(row.text)")
            }
        }
    }

    /// Checks that users are isolated from each other. Only root can act as other users; otherwise the check uses
    /// separate home directories and relies on the socket's file mode.
    private func checkOtherUsers() async throws -> String {
        try await start([executable, "mcp"], home: home).call("stats")
        var status = stat()
        guard stat(socket.host, &status) == 0, status.st_mode & 0o777 == 0o600 else {
            throw HarnessError("the socket's mode is not 0600")
        }
        // Make the parent directories world-readable, so that only the node's own directory keeps other users out.
        for path in [directory.path, home, home + "/.local", home + "/.local/share"] { chmod(path, 0o755) }
        let (isRoot, copy) = (geteuid() == 0, directory.path + "/mneme")
        try FileManager.default.copyItem(
            atPath: URL(fileURLWithPath: executable).resolvingSymlinksInPath().path, toPath: copy)
        for user in Self.otherUsers {
            let own = "\(directory.path)/user-\(user)"
            guard mkdir(own, 0o755) == 0, !isRoot || chown(own, user, user) == 0 else {
                throw HarnessError("cannot create \(own)")
            }
            let mneme = (isRoot ? ["setpriv", "--reuid=\(user)", "--regid=\(user)", "--clear-groups"] : []) + [copy]
            let agent = try start(mneme + ["mcp"], home: own)
            try await agent.call("store", ["content": "mine", "title": .string("of \(user)")])
            guard try await agent.call("stats")["total"] == 1 else {
                throw HarnessError("user \(user) can see another user's memories")
            }
            _ = try await start(mneme + ["personal", "stop"], home: own).waitForExit()
            guard isRoot else { continue }
            for words in [["list", "--endpoints", "\(socket)"], ["personal", "stop"]]
            where try await start(mneme + words, home: home).waitForExit() != .code(1) {
                throw HarnessError("user \(user) can run `\(words[0])` on another user's node")
            }
        }
        return isRoot
            ? "two other users are isolated"
            : "two other home directories are isolated (testing other users requires root)"
    }
}

extension AgentProcess {
    /// Closes the process's standard input and waits up to a minute for it to exit.
    public func waitForExit() async -> ChildExit? {
        closeInput()
        defer { withExtendedLifetime(self) {} }
        return await child.exited(within: .seconds(60))
    }
}
