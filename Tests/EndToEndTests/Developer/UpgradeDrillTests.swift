import ClusterTools
import Foundation
import Posix
import Testing

/// The upgrade drill with real processes.
///
/// The old build is this build behind a wrapper script, so these tests cover only the drill itself: every node ends up
/// on the other executable, and passing the same executable twice is rejected.
@Suite(.serialized) struct UpgradeDrillTests {
    private func run(_ words: [String]) async throws -> MnemeProcess.Result {
        try await MnemeProcess.run(["drill", "upgrade"] + words, seconds: 180)
    }

    @Test func `all nodes upgrade under load, one is rolled back once, and no write is lost`() async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-upgrade-test")
        let before = directory.path + "/mneme"
        try "#!/bin/sh\nexec \(MnemeProcess.executable) \"$@\"\n".write(
            toFile: before, atomically: true, encoding: .utf8)
        try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: before)
        let ended = try await run(
            ["--from", before, "--writes", "20", "--writers", "4", "--readers", "2", "--json"])
        #expect(ended.exit == .code(0), "\(ended.text)")
        #expect(ended.text.contains("\"passed\":true"), "\(ended.text)")
        #expect(ended.text.components(separatedBy: "restarts on the new build").count == 4, "\(ended.text)")
        try directory.remove()
    }

    @Test func `the same build twice and a file that is not executable are rejected`() async throws {
        let directory = try TemporaryDirectory(prefix: "mneme-upgrade-test")
        let same = try await run(["--from", MnemeProcess.executable])
        #expect(same.exit == .code(1) && same.text.contains("is the same build as"), "\(same.text)")
        let none = try await run(["--from", directory.path + "/none"])
        #expect(none.exit == .code(1) && none.text.contains("is not an executable file"), "\(none.text)")
        try directory.remove()
    }
}
