import ClusterTools
import Foundation
import Posix

/// Runs a system command to completion, without a shell.
enum SystemCommand {
    private static let limit = Duration.seconds(20)

    /// - Returns: The command's output.
    /// - Throws: If the command is missing, takes longer than 20 s or exits with a non-zero status. In the last case
    ///   the error includes the end of its output.
    static func run(_ command: [String], environment: [String: String] = [:]) async throws(HarnessError) -> String {
        let output = NSTemporaryDirectory() + "mneme-command-\(UInt64.random(in: .min ... .max))"
        defer { unlink(output) }
        let child = try mappingToolErrors { () throws(ToolError) in
            try ChildProcess(
                executable: command[0], arguments: Array(command.dropFirst()), outputPath: output,
                environment: environment)
        }
        let exit = await child.exited(within: limit)
        let text = String(decoding: FileManager.default.contents(atPath: output) ?? Data(), as: UTF8.self)
        guard let exit else {
            child.send(SIGKILL)
            throw HarnessError("'\(command.joined(separator: " "))' did not end within \(limit)")
        }
        guard exit == .code(0) else {
            throw HarnessError("'\(command.joined(separator: " "))' ended with \(exit): \(text.suffix(300))")
        }
        return text
    }
}
