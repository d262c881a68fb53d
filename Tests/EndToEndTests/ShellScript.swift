import Foundation
import TestFiles
import Testing

/// Runs Bash scripts with the functions of `prelude.sh`.
enum ShellScript {
    private static let prelude = URL(fileURLWithPath: #filePath).deletingLastPathComponent().path + "/prelude.sh"

    /// Runs a script with `directory` as its home, and requires that it passes.
    static func run(_ lines: String, in directory: String) async throws {
        let failure = try await failure(of: lines, in: directory, executable: MnemeProcess.executable)
        try #require(failure == nil)
    }

    /// Returns the end of the script's output if one of its commands failed or crashed.
    static func failure(of lines: String, in directory: String, executable: String) async throws -> String? {
        let script = "source \"$0\"\nset -v\n" + lines
        let done = try await Tool.run("bash", ["-c", script, prelude, executable], seconds: 180, in: directory)
        let crashes = FileManager.default.contents(atPath: directory + "/crashes") ?? Data()
        if done.status == 0, crashes.isEmpty { return nil }
        return String(decoding: crashes, as: UTF8.self) + "\(done.errors.suffix(900))\n\(done.output.suffix(900))"
    }
}
