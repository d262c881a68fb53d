import Foundation
import Posix
import Testing

/// The manual's recipes, regions and gossip, on real nodes with a loopback address each.
@Suite(.serialized) struct DeploymentTests {
    private static func run(_ script: String, _ arguments: String...) async throws {
        let path = URL(fileURLWithPath: #filePath + "/../../Integration/Recovery/" + script).standardized.path
        let directory = try TemporaryDirectory(prefix: "mneme-recipes")
        let log = directory.path + "/output"
        let child = try ChildProcess(
            executable: "python3", arguments: ["-B", path, MnemeProcess.executable] + arguments, outputPath: log)
        // SIGINT lets the script stop its nodes.
        defer { child.send(SIGINT) }
        let exit = await child.exited(within: .seconds(300))
        let output = try String(contentsOfFile: log, encoding: .utf8)
        #expect(exit == .code(0), "\(output)")
        try directory.remove()
    }

    @Test func `the deployments work as the manual prints them`() async throws { try await Self.run("deployments.py") }

    @Test func `the recovery recipes work as the manual prints them`() async throws {
        try await Self.run("machines.py")
    }

    @Test func `regions choose the leader, and zones are watched`() async throws {
        try await Self.run("sites.py", "regions")
    }

    @Test func `shards find each other at new addresses while the root is down`() async throws {
        try await Self.run("sites.py", "gossip")
    }
}
