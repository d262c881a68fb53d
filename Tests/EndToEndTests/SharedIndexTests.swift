import Foundation
import Posix
import Testing

/// `mneme-index` between real nodes and the system's PostgreSQL. `make try-index` adds what needs pgvector.
@Suite struct SharedIndexEndToEndTests {
    @Test func `rows reach PostgreSQL and stay equal to their clusters`() async throws {
        let script = URL(fileURLWithPath: #filePath + "/../../Integration/SharedIndex/rows.py").standardized.path
        let directory = try TemporaryDirectory(prefix: "mneme-index")
        let log = directory.path + "/output"
        let child = try ChildProcess(
            executable: "python3", arguments: ["-B", script], outputPath: log,
            environment: ["MNEME_BUILD": URL(fileURLWithPath: MnemeProcess.executable).deletingLastPathComponent().path]
        )
        // SIGINT lets the script stop its servers.
        defer { child.send(SIGINT) }
        let exit = await child.exited(within: .seconds(300))
        let output = try String(contentsOfFile: log, encoding: .utf8)
        #expect(exit == .code(0), "\(output)")
        try directory.remove()
    }
}
