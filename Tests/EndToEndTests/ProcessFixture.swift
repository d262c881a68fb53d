import Client
import ClusterTools
import Foundation
import Posix
import TestFiles
import Testing

/// A temporary directory and free ports for `mneme` processes. They are started through a shell, so that a test can
/// redirect their output, and are killed when the test ends.
final class ProcessFixture {
    let path: String
    /// Node `n` has the HTTP port at `n`, and the Raft port at `5 + n`.
    private let ports: [Int]
    private var children: [MnemeProcess] = []

    private init(path: String) throws {
        self.path = path
        ports = try LoopbackPorts.free(10)
    }

    static func run(_ body: (ProcessFixture) async throws -> Void) async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-test")
        let fixture = try ProcessFixture(path: directory.path)
        var failure: (any Error)?
        do { try await body(fixture) } catch { failure = error }
        for child in fixture.children { await child.kill() }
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
    func mneme(_ words: String, before: String = "exec") throws -> MnemeProcess {
        let process = try MnemeProcess(
            [path], output: "\(path)/\(children.count).log", shell: "cd \"$1\"; \(before) \"$0\" \(words)")
        children.append(process)
        return process
    }

    @discardableResult
    func serve(_ node: Int, _ words: String = "", before: String = "exec") throws -> MnemeProcess {
        try mneme(
            "serve --exit-with-parent --segment-bytes 9437184 --data-dir n\(node) --port \(port(node)) \(words)",
            before: before)
    }

    func store(through node: Int) async throws {
        _ = try await client(node).store(StoreRequest(title: "title", content: SingleNode.noise(4_000)))
    }

    /// Returns the files at or below these paths that contain any of the texts, in upper or lower case.
    func files(containing texts: [String], in paths: String...) async throws -> [Substring] {
        let grep = try await Tool.run("grep", ["-rlaiF"] + texts.flatMap { ["-e", $0] } + paths, seconds: 30, in: path)
        try #require(grep.status == 0 || grep.status == 1, "\(grep.errors)")
        return grep.output.split(separator: "\n")
    }
}
