import Client
import ClusterTools
import Foundation
import Harness
import JSON
import PersonalNode
import Posix
import TestSupport
import Testing

@testable import Import

/// A user with an empty home directory whose path is too long for a Unix socket address.
struct TestUser {
    let home: String
    let log: String

    static func run(_ body: (TestUser) async throws -> Void) async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-person")
        let user = TestUser(
            home: directory.path + "/" + String(repeating: "my höme ", count: 12), log: directory.path + "/log")
        try FileManager.default.createDirectory(atPath: user.home, withIntermediateDirectories: true)
        try await body(user)
        try await user.node().stop(until: .now + .seconds(30))
        try directory.remove()
    }

    func node(generation: Int = 1, executable: String = MnemeProcess.executable) -> PersonalNode {
        PersonalNode(.standard(["HOME": home]), build: .init(generation: generation, executable: executable))
    }

    func agent(
        _ words: [String] = [MnemeProcess.executable, "mcp"], _ more: [String: String] = [:]
    ) throws -> AgentProcess {
        try AgentProcess(words, environment: AgentProcess.environment(home: home).merging(more) { $1 }, log: log)
    }

    func processID() async throws -> pid_t {
        pid_t(try #require(try await node().report(until: .now + .seconds(30))).processID)
    }
}

/// The personal node, which starts and stops on demand, tested with real processes.
@Suite(.serialized) struct PersonalNodeTests {
    private let note: JSONValue = ["content": "c", "title": "t"]

    @Test func `ten agents that start at once and are killed lose and duplicate no writes`() async throws {
        let seen = try await AgentsCase(executable: MnemeProcess.executable, agents: 10, memories: 40, seed: 1).run()
        #expect(seen.hasPrefix("400 memories"))
    }

    @Test func `a node exits when its data is removed, and restarts even if the recorded build fails`() async throws {
        try await TestUser.run { user in
            let (agent, directory) = (try user.agent(), user.node().directory.path)
            try await agent.call("store", note)
            let first = try await user.processID()
            try "\(Int.max) /bin/false".write(toFile: directory + "/build", atomically: true, encoding: .utf8)
            try FileManager.default.moveItem(atPath: directory + "/data", toPath: user.home + "/trash")
            try await waitUntil("the node exits") { access("/proc/\(first)/cwd", F_OK) != 0 }
            #expect(try await agent.call("stats")["total"] == 0)
        }
    }

    @Test func `a symlinked file is imported with its WAL rows, and conflicts are reported`() async throws {
        try await TestUser.run { user in
            let (file, link) = (try LegacyDatabaseFile(path: user.home + "/old.db"), user.home + "/link.db")
            // While this connection is open, new rows stay in the write-ahead log.
            let holder = try SQLiteFile(file.path, .write)
            try holder.execute("SELECT count(*) FROM memories")
            try file.insert("a", "t", "older", at: "2020-01-01T00:00:00+00:00")
            try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: file.path)
            try await user.agent().call("store", note)
            let agent = try user.agent([MnemeProcess.executable, "mcp", "--db", link])
            await agent.send("tools/call", ["name": "memory_stats"])
            #expect(try await agent.receive().text.contains("1 rows were rejected or conflicted"))
            withExtendedLifetime(holder) {}
        }
    }

    @Test func `the node runs while an agent is idle, exits after the last one and keeps its data`() async throws {
        try await TestUser.run { user in
            let agent = try user.agent([MnemeProcess.executable, "mcp"], ["MNEME_IDLE_SECONDS": "1"])
            try await agent.call("store", note)
            let first = try await user.processID()
            try await Task.sleep(for: .milliseconds(1_600))
            #expect(try await user.processID() == first)
            #expect(await agent.waitForExit() == .code(0))
            try await waitUntil("the node exits") { access(user.node().directory.endpoint.host, F_OK) != 0 }
            #expect(try await user.agent().call("stats")["total"] == 1)
        }
    }

    @Test func `a newer build replaces the node, and older builds then start the newer one`() async throws {
        try await TestUser.run { user in
            let (agent, newer) = (try user.agent(), user.home + "/newer")
            try await agent.call("store", note)
            let first = try await user.processID()
            try await user.node(generation: 1).ensureRunning(until: .now + .seconds(30))
            #expect(try await user.processID() == first)
            try FileManager.default.createSymbolicLink(atPath: newer, withDestinationPath: MnemeProcess.executable)
            try await user.node(generation: .max, executable: newer).ensureRunning(until: .now + .seconds(30))
            #expect(try await user.processID() != first)
            kill(try await user.processID(), SIGKILL)
            #expect(try await agent.call("stats")["total"] == 1)
            let words = try FileHandle(forReadingAtPath: "/proc/\(await user.processID())/cmdline")?.read(
                upToCount: 4_096)
            #expect(words?.starts(with: newer.utf8) == true)
        }
    }

    @Test func `a node whose socket file was deleted is replaced by a reachable one`() async throws {
        try await TestUser.run { user in
            try await user.agent().call("store", note)
            unlink(user.node().directory.endpoint.host)
            #expect(try await user.agent().call("stats")["total"] == 1)
        }
    }

    @Test func `if the node cannot start, tools are still listed and a call returns the reason`() async throws {
        try await TestUser.run { user in
            let agent = try user.agent([MnemeProcess.executable, "mcp"], ["MNEME_IDLE_SECONDS": "soon"])
            await agent.send("tools/list")
            #expect(try await agent.receive()["result"]?["tools"]?.arrayValue?.count == 43)
            let error = await #expect(throws: HarnessError.self) { try await agent.call("store", note) }
            #expect(error?.description.contains("MNEME_IDLE_SECONDS must be") == true)
            #expect(error?.description.hasSuffix("Nothing was written.") == true)
        }
    }

    @Test func `an ai-memory configuration imports its database once and leaves the file unchanged`() async throws {
        try await TestUser.run { user in
            let file = try LegacyDatabaseFile(path: user.home + "/old.db")
            try file.insert("a", "Old", "text", at: "2026-01-01T00:00:00+00:00")
            let before = FileManager.default.contents(atPath: file.path)
            let words = [user.home + "/ai-memory", "--db", "~/old.db", "mcp", "--tier", "Keyword"]
            try FileManager.default.createSymbolicLink(atPath: words[0], withDestinationPath: MnemeProcess.executable)
            let agents = try (0..<3).map { _ in try user.agent(words) }
            for agent in agents { #expect(try await agent.call("get", ["id": "a"])["title"] == "Old") }
            try await agents[0].call("delete", ["id": "a"])
            #expect(try await user.agent(words).call("stats")["total"] == 0)
            #expect(
                try String(contentsOfFile: user.log, encoding: .utf8).ranges(of: "imported 1 memories").count == 1)
            #expect(FileManager.default.contents(atPath: file.path) == before)
            try FileManager.default.moveItem(atPath: file.path, toPath: user.home + "/moved.db")
            #expect(try await user.agent([words[0], "--db", "~/moved.db", "mcp"]).call("stats")["total"] == 0)
        }
    }

    @Test func `commands use a server only while it responds`() async throws {
        try await RealCluster.run(nodes: 1) { real in
            #expect(await PersonalNode.isServed(at: real.client.endpoints[0]))
            try await real.cluster.kill(0)
            #expect(await !PersonalNode.isServed(at: real.client.endpoints[0]))
        }
    }

    @Test(.enabled(if: LoopbackPorts.isFree(Endpoint.default.port), "needs the default port to be free"))
    func `without a server, commands and agents share one store`() async throws {
        try await TestUser.run { user in
            #expect(
                try await user.agent([MnemeProcess.executable, "store", "-n", "n", "-T", "t", "-c", "c"]).waitForExit()
                    == .code(0))
            let stats = try await user.agent().call("stats")
            #expect(stats["total"] == 1)
        }
    }
}
