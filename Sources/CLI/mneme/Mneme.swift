import ArgumentParser
import ClusterTools
import Foundation
import MCP

/// The `mneme` command.
///
/// It exits with 0 on success, 1 on failure and 2 on wrong usage. Subcommands only parse flags and print; their logic
/// belongs in the library targets, where tests can reach it.
@main
struct Mneme: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mneme",
        abstract: "A replicated memory store for AI agents.",
        discussion: """
            A memory for your agent, without a server:
              mneme mcp install --client claude

            A server of its own, in ./mneme-data:
              mneme serve

            A cluster of three on this machine, then a memory through any of its nodes:
              mneme cluster up --nodes 3
              mneme store -T "Deploy day" -c "We deploy on Tuesdays" --endpoints 127.0.0.1:9077,127.0.0.1:9078
              mneme recall "when do we deploy"
            """,
        version: "mneme \(Offer.productVersion)",
        subcommands: [
            MCPCommand.self, PersonalCommand.self, ModelCommand.self, CertsCommand.self,
            ServeCommand.self, ClusterCommand.self, StoreSubcommand.self, GetCommand.self, SearchCommand.self,
            RecallCommand.self, ListCommand.self, DeleteSubcommand.self, ImportSubcommand.self, LogSubcommand.self,
            RecoverCommand.self, RestoreSubcommand.self, SyncCommand.self, SyncDaemonCommand.self,
            ConsoleCommand.self,
            BackupCommand.self, DoctorCommand.self,
            KeysCommand.self, AuditCommand.self, SignersCommand.self, VerifyCommand.self,
            DemoCommand.self, DrillCommand.self, LoadCommand.self, MeasureCommand.self,
        ] + SharedCommands.entries)

    static func main() async {
        ProcessLife.begin()
        let words = Array(CommandLine.arguments.dropFirst())
        if SharedCommands.take(words) {
            do { try await SharedCommands.run(words) } catch { end(with: error) }
            ProcessLife.end(ExitStatus.success)
        }
        let arguments = ArgumentOrder.globalsBehindCommand(words)
        guard !arguments.isEmpty else {
            Console.error(block: helpMessage())
            Foundation.exit(ExitStatus.usage)
        }
        if let word = arguments.first, !word.hasPrefix("-"), word != "help",
            !configuration.subcommands.contains(where: { $0._commandName == word })
        {
            Console.error("Error: unrecognized subcommand '\(word)'; see 'mneme --help'")
            Foundation.exit(ExitStatus.usage)
        }
        do {
            var command = try parseAsRoot(arguments)
            if var asynchronous = command as? any AsyncParsableCommand {
                try await asynchronous.run()
            } else {
                try command.run()
            }
            ProcessLife.end(ExitStatus.success)
        } catch {
            end(with: error)
        }
    }

    /// Prints what the error says where it belongs and ends the process.
    private static func end(with error: any Error) -> Never {
        let code = exitCode(for: error)
        if code == .validationFailure { ProcessLife.end(ExitStatus.usage, saying: fullMessage(for: error)) }
        guard code.isSuccess else { ProcessLife.end(code.rawValue, saying: fullMessage(for: error)) }
        // Help and version come as errors too.
        print(block: fullMessage(for: error))
        ProcessLife.end(ExitStatus.success)
    }
}

enum ExitStatus {
    static let success: Int32 = 0
    static let failure: Int32 = 1
    static let usage: Int32 = 2
}
