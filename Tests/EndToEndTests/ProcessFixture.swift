import Client
import ClusterTools
import Foundation
import Posix
import Testing

/// A temporary directory and free ports for `mneme` processes. They are started through a shell, so that a test can
/// redirect their output, and are killed when the test ends.
final class ProcessFixture {
    struct Process {
        var child: ChildProcess
        var output: String
        var text: String { String(decoding: FileManager.default.contents(atPath: output) ?? Data(), as: UTF8.self) }
        func ended() async -> ChildExit? { await child.exited(within: .seconds(30)) }
    }

    let path: String
    /// Node `n` has the HTTP port at `n`, and the Raft port at `5 + n`.
    private let ports: [Int]
    private var children: [ChildProcess] = []

    private init(path: String) throws {
        self.path = path
        ports = try LoopbackPorts.free(10)
    }

    static func run(_ body: (ProcessFixture) async throws -> Void) async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-yard")
        let fixture = try ProcessFixture(path: directory.path)
        var failure: (any Error)?
        do { try await body(fixture) } catch { failure = error }
        for child in fixture.children where child.send(SIGKILL) { _ = await child.exited(within: .seconds(10)) }
        try directory.remove()
        if let failure { throw failure }
    }

    func port(_ node: Int) -> Int { ports[node] }
    func raftPort(_ node: Int) -> Int { ports[5 + node] }
    func http(_ node: Int) -> String { "127.0.0.1:\(port(node))" }
    func raft(_ node: Int) -> String { "127.0.0.1:\(raftPort(node))" }

    func client(_ node: Int) -> MemoryClient {
        MemoryClient(
            endpoints: [Endpoint(host: "127.0.0.1", port: port(node))],
            options: ClientOptions(givesUpWhenNobodyListens: false))
    }

    /// - Parameter before: Shell text to put in front of the executable.
    func mneme(_ words: String, before: String = "exec") throws -> Process {
        let output = "\(path)/\(children.count).log"
        let child = try ChildProcess(
            executable: "/bin/sh",
            arguments: ["-c", "cd \"$1\"; \(before) \"$0\" \(words)", RealCluster.executable, path],
            outputPath: output)
        children.append(child)
        return Process(child: child, output: output)
    }

    @discardableResult
    func serve(_ node: Int, _ words: String = "", before: String = "exec") throws -> Process {
        try mneme(
            "serve --exit-with-parent --segment-bytes 9437184 --data-dir n\(node) --port \(port(node)) \(words)",
            before: before)
    }

    func store(through node: Int) async throws {
        _ = try await client(node).store(StoreRequest(title: "title", content: SingleNode.noise(4_000)))
    }

    func until(_ what: String, _ holds: () async throws -> Bool) async throws {
        let deadline = ContinuousClock.now + .seconds(30)
        while try await !holds() {
            try #require(ContinuousClock.now < deadline, "not within 30 s: \(what)")
            try await Task.sleep(for: .milliseconds(50))
        }
    }
}
