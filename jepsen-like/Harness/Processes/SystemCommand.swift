import ClusterTools
/// A command of the system, run to its end.
///
/// It is run directly, without a shell.
import Foundation
import Posix

enum SystemCommand {
    private static let limit = Duration.seconds(20)

    /// - Returns: what it printed.
    /// - Throws: when it is not there, takes longer than 20 s, or ends with anything but 0; with its last words.
    static func run(_ words: [String], environment: [String: String] = [:]) async throws(HarnessError) -> String {
        let output = NSTemporaryDirectory() + "mneme-command-\(UInt64.random(in: .min ... .max))"
        defer { unlink(output) }
        let child = try operating { () throws(ToolError) in
            try ChildProcess(
                executable: words[0], arguments: Array(words.dropFirst()), outputPath: output, environment: environment)
        }
        let exit = await child.exited(within: limit)
        let text = String(decoding: FileManager.default.contents(atPath: output) ?? Data(), as: UTF8.self)
        guard let exit else {
            child.send(SIGKILL)
            throw HarnessError("'\(words.joined(separator: " "))' did not end within \(limit)")
        }
        guard exit == .code(0) else {
            throw HarnessError("'\(words.joined(separator: " "))' ended with \(exit): \(text.suffix(300))")
        }
        return text
    }
}
