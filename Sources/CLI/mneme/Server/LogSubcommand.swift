import ArgumentParser
import Foundation
import Raft
import Server

/// `mneme log inspect DIR`: prints and verifies a log without changing it.
struct LogSubcommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "log", abstract: "Inspect a node's Raft log.", subcommands: [InspectCommand.self])

    struct InspectCommand: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "inspect",
            abstract: "Print and verify the log of a stopped node without changing it.",
            discussion: """
                mneme log inspect ./mneme-data
                mneme log inspect ./mneme-data --json

                The exit code is 0 if the log is intact, which includes a torn tail that recovery would truncate. It \
                is 1 if the log is corrupt, and the file, byte offset and index are printed.
                """)

        @Argument(help: "A node's data directory, or the log/ directory in it.")
        var directory: String
        @Flag(help: "Print one line of JSON.")
        var json = false

        func run() throws {
            let report: LogInspection
            do {
                let inner = "\(directory)/log"
                let path = FileManager.default.fileExists(atPath: inner) ? inner : directory
                report = try LogCheck.inspect(path: path)
                if json {
                    let encoder = JSONEncoder()
                    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
                    print(String(decoding: try encoder.encode(report), as: UTF8.self))
                } else {
                    print(block: report.text)
                }
            } catch {
                throw ServeFailure(message: "\(error)")
            }
            switch report.verdict.kind {
            case .clean, .tornTail: return
            case .corrupt, .unreadable: throw ExitCode(1)
            }
        }
    }
}
