import ClusterTools
import Foundation
import Posix
import Testing

/// Real nodes match their OpenAPI document, alert rules and dashboard.
@Suite(.serialized) struct ExternalToolsTests {
    private static func run(_ script: String, _ arguments: [String] = []) async throws {
        let path = URL(fileURLWithPath: #filePath + "/../../Integration/ExternalTools/" + script).standardized.path
        let directory = try TemporaryDirectory(prefix: "mneme-outside")
        let log = directory.path + "/output"
        let child = try ChildProcess(
            executable: "python3", arguments: [path, MnemeProcess.executable] + arguments, outputPath: log)
        defer { child.send(SIGKILL) }
        let (exit, output) = (
            await child.exited(within: .seconds(300)), try String(contentsOfFile: log, encoding: .utf8)
        )
        #expect(exit == .code(0), "\(output)")
        try directory.remove()
    }

    @Test func `every operation responds as the OpenAPI document describes`() async throws {
        try await Self.run("openapi.py")
    }

    @Test func `nodes export the metrics that the alerts and the dashboard use, and log a trace`() async throws {
        try await Self.run("monitoring.py", ["--without-prometheus"])
    }
}
