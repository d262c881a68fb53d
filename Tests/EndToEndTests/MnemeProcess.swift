import ClusterTools
import Foundation
import Posix
import TestSupport
import Testing

/// A running `mneme` whose output is appended to a file. The fixtures of these tests are built on it.
struct MnemeProcess {
    /// The exit status, which is nil if the process did not exit in time, and all output.
    typealias Result = (exit: ChildExit?, text: String)

    /// The `mneme` executable built next to this test program. Nodes run without an embedding model, even if one is
    /// installed, unless a test configures one.
    static let executable: String = {
        setenv("MNEME_EMBEDDINGS", "off", 1)
        return URL(fileURLWithPath: SystemText.ownExecutable()).deletingLastPathComponent()
            .appendingPathComponent("mneme").path
    }()

    let child: ChildProcess
    let output: String

    /// - Parameters:
    ///   - shell: A script that starts the program instead, in which `$0` is the executable and `$@` the arguments.
    ///   - environment: Variables to add to the environment of the tests.
    init(_ arguments: [String], output: String, shell: String? = nil, environment: [String: String] = [:]) throws {
        let words = (shell.map { ["/bin/sh", "-c", $0] } ?? []) + [Self.executable] + arguments
        self.output = output
        child = try ChildProcess(
            executable: words[0], arguments: Array(words.dropFirst()), outputPath: output, environment: environment)
    }

    /// Runs a command to completion. The other parameters are those of `init`.
    static func run(
        _ arguments: [String], shell: String? = nil, environment: [String: String] = [:], seconds: Int = 60
    ) async throws -> Result {
        let directory = try TemporaryDirectory(prefix: "mneme-output")
        let process = try Self(arguments, output: directory.path + "/output", shell: shell, environment: environment)
        let result = await process.result(seconds: seconds)
        try directory.remove()
        return result
    }

    var text: String { String(decoding: FileManager.default.contents(atPath: output) ?? Data(), as: UTF8.self) }

    func ended() async -> ChildExit? { await child.exited(within: .seconds(30)) }

    /// Waits for the process to exit, and kills it if it does not.
    func result(seconds: Int = 30) async -> Result {
        let exit = await child.exited(within: .seconds(seconds))
        await kill()
        return (exit, text)
    }

    func kill() async {
        if child.send(SIGKILL) { _ = await child.exited(within: .seconds(10)) }
    }

    /// Waits until a node listens, and kills it if it does not.
    func untilReady() async throws {
        do {
            try await waitUntil("the node listens") {
                try #require(child.exit == nil, "\(text)")
                return text.contains(" ready: ")
            }
        } catch {
            await kill()
            throw error
        }
    }
}
