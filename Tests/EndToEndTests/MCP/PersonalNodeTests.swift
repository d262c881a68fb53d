// The node that starts and ends by itself, with real processes.

import Client
import ClusterTools
import Foundation
import Harness
import JSON
import PersonalNode
import Posix
import Testing

@testable import Import

/// Somebody with an empty home, whose path is too long for the address of a socket.
struct Person {
    let home: String
    let log: String

    static func run(_ body: (Person) async throws -> Void) async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-person")
        let person = Person(
            home: directory.path + "/" + String(repeating: "my höme ", count: 12), log: directory.path + "/log")
        try FileManager.default.createDirectory(atPath: person.home, withIntermediateDirectories: true)
        try await body(person)
        try await person.node().stop(until: .now + .seconds(30))
        try directory.remove()
    }

    func node(generation: Int = 1, executable: String = RealCluster.executable) -> PersonalNode {
        PersonalNode(.usual(["HOME": home]), build: .init(generation: generation, executable: executable))
    }

    func agent(
        _ words: [String] = [RealCluster.executable, "mcp"], _ more: [String: String] = [:]
    ) throws -> AgentProcess {
        try AgentProcess(words, environment: AgentProcess.environment(home: home).merging(more) { $1 }, log: log)
    }

    func processID() async throws -> pid_t {
        pid_t(try #require(try await node().report(until: .now + .seconds(30))).processID)
    }

    func until(_ what: String, _ holds: () -> Bool) async throws {
        let deadline = ContinuousClock.now + .seconds(30)
        while !holds() {
            try #require(ContinuousClock.now < deadline, "never happened: \(what)")
            try await Task.sleep(for: .milliseconds(20))
        }
    }
}

@Suite(.serialized) struct PersonalNodeTests {
    private let note: JSONValue = ["content": "c", "title": "t"]

    @Test func `ten agents that start at once and are killed lose and double nothing`() async throws {
        let seen = try await AgentsCase(executable: RealCluster.executable, agents: 10, memories: 40, seed: 1).run()
        #expect(seen.hasPrefix("400 memories"))
    }

    @Test func `a node whose data was removed ends, and one that an unusable build would start is started anyway`()
        async throws
    {
        try await Person.run { person in
            let (agent, directory) = (try person.agent(), person.node().directory.path)
            try await agent.call("store", note)
            let first = try await person.processID()
            try "\(Int.max) /bin/false".write(toFile: directory + "/build", atomically: true, encoding: .utf8)
            try FileManager.default.moveItem(atPath: directory + "/data", toPath: person.home + "/trash")
            try await person.until("the node ends") { access("/proc/\(first)/cwd", F_OK) != 0 }
            #expect(try await agent.call("stats")["total"] == 0)
        }
    }

    @Test func `a linked file is imported with its newest rows, and the agent hears of those that clash`() async throws
    {
        try await Person.run { person in
            let (file, link) = (try FormerFile(path: person.home + "/old.db"), person.home + "/link.db")
            // While this is open, new rows stay in the write-ahead file.
            let holder = try SQLiteFile(file.path, .write)
            try holder.execute("SELECT count(*) FROM memories")
            try file.insert("a", "t", "older", at: "2020-01-01T00:00:00+00:00")
            try FileManager.default.createSymbolicLink(atPath: link, withDestinationPath: file.path)
            try await person.agent().call("store", note)
            let agent = try person.agent([RealCluster.executable, "mcp", "--db", link])
            await agent.send("tools/call", ["name": "memory_stats"])
            #expect(try await agent.receive().text.contains("1 rows were refused or clashed"))
            withExtendedLifetime(holder) {}
        }
    }

    @Test func `the node stays for a quiet agent, ends after the last, and comes back with its memories`() async throws
    {
        try await Person.run { person in
            let agent = try person.agent([RealCluster.executable, "mcp"], ["MNEME_IDLE_SECONDS": "1"])
            try await agent.call("store", note)
            let first = try await person.processID()
            try await Task.sleep(for: .milliseconds(1_600))
            #expect(try await person.processID() == first)
            #expect(await agent.ended() == .code(0))
            try await person.until("the node ends") { access(person.node().directory.endpoint.host, F_OK) != 0 }
            #expect(try await person.agent().call("stats")["total"] == 1)
        }
    }

    @Test func `a newer build replaces the node, and older ones then start the newer`() async throws {
        try await Person.run { person in
            let (agent, newer) = (try person.agent(), person.home + "/newer")
            try await agent.call("store", note)
            let first = try await person.processID()
            try await person.node(generation: 1).reach(until: .now + .seconds(30))
            #expect(try await person.processID() == first)
            try FileManager.default.createSymbolicLink(atPath: newer, withDestinationPath: RealCluster.executable)
            try await person.node(generation: .max, executable: newer).reach(until: .now + .seconds(30))
            #expect(try await person.processID() != first)
            kill(try await person.processID(), SIGKILL)
            #expect(try await agent.call("stats")["total"] == 1)
            let words = try FileHandle(forReadingAtPath: "/proc/\(await person.processID())/cmdline")?.read(
                upToCount: 4_096)
            #expect(words?.starts(with: newer.utf8) == true)
        }
    }

    @Test func `a node whose socket was swept away makes room for one that can be found`() async throws {
        try await Person.run { person in
            try await person.agent().call("store", note)
            unlink(person.node().directory.endpoint.host)
            #expect(try await person.agent().call("stats")["total"] == 1)
        }
    }

    @Test func `a node that cannot start leaves the tools listed, and a call says why`() async throws {
        try await Person.run { person in
            let agent = try person.agent([RealCluster.executable, "mcp"], ["MNEME_IDLE_SECONDS": "soon"])
            await agent.send("tools/list")
            #expect(try await agent.receive()["result"]?["tools"]?.arrayValue?.count == 43)
            let error = await #expect(throws: HarnessError.self) { try await agent.call("store", note) }
            #expect(error?.description.contains("MNEME_IDLE_SECONDS must be") == true)
            #expect(error?.description.hasSuffix("Nothing was written.") == true)
        }
    }

    @Test func `a configuration of ai-memory imports its file once, and leaves it as it was`() async throws {
        try await Person.run { person in
            let file = try FormerFile(path: person.home + "/old.db")
            try file.insert("a", "Old", "text", at: "2026-01-01T00:00:00+00:00")
            let before = FileManager.default.contents(atPath: file.path)
            let words = [person.home + "/ai-memory", "--db", "~/old.db", "mcp", "--tier", "Keyword"]
            try FileManager.default.createSymbolicLink(atPath: words[0], withDestinationPath: RealCluster.executable)
            let agents = try (0..<3).map { _ in try person.agent(words) }
            for agent in agents { #expect(try await agent.call("get", ["id": "a"])["title"] == "Old") }
            try await agents[0].call("delete", ["id": "a"])
            #expect(try await person.agent(words).call("stats")["total"] == 0)
            #expect(
                try String(contentsOfFile: person.log, encoding: .utf8).ranges(of: "imported 1 memories").count == 1)
            #expect(FileManager.default.contents(atPath: file.path) == before)
            try FileManager.default.moveItem(atPath: file.path, toPath: person.home + "/moved.db")
            #expect(try await person.agent([words[0], "--db", "~/moved.db", "mcp"]).call("stats")["total"] == 0)
        }
    }

    @Test func `commands go to a server only while one answers`() async throws {
        try await RealCluster.run(nodes: 1) { real in
            #expect(await PersonalNode.isServed(at: real.client.endpoints[0]))
            try await real.cluster.kill(0)
            #expect(await !PersonalNode.isServed(at: real.client.endpoints[0]))
        }
    }

    @Test(.enabled(if: LoopbackPorts.isFree(Endpoint.default.port), "needs the default port to be free"))
    func `without a server, commands and agents share one store`() async throws {
        try await Person.run { person in
            #expect(
                try await person.agent([RealCluster.executable, "store", "-n", "n", "-T", "t", "-c", "c"]).ended()
                    == .code(0))
            let stats = try await person.agent().call("stats")
            #expect(stats["total"] == 1)
        }
    }
}
