import ArgumentParser
import Client
import Foundation
import MCP
import Version

/// The `mneme` command.
///
/// It exits with 0 on success, 1 on failure and 2 on a usage error. Subcommands only parse flags and print; their logic
/// belongs in the library targets, where tests can reach it.
@main
struct Mneme: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mneme",
        abstract: "A replicated memory store for AI agents.",
        discussion: """
            Get started, without setting up a server:
              mneme remember "We deploy on Tuesdays"
              mneme recall when do we deploy
              mneme mcp install --client claude
            """,
        version: "mneme \(productVersion)",
        groupedSubcommands: [
            CommandGroup(
                name: "Memory",
                subcommands: [
                    RememberSubcommand.self, CorrectSubcommand.self, StoreSubcommand.self, RecallCommand.self,
                    SearchCommand.self,
                    ListCommand.self, GetCommand.self,
                    Shared.Update.self, DeleteSubcommand.self, Shared.Promote.self, Shared.Link.self,
                    Shared.Namespaces.self, Shared.Stats.self, WatchCommand.self, LeaseSubcommand.self,
                    RecordsCommand.self,
                    ConsoleCommand.self,
                    Shared.Shell.self,
                ]),
            CommandGroup(
                name: "History",
                subcommands: [HistoryCommand.self, RevertSubcommand.self, UndoCommand.self, RetentionSubcommand.self]),
            CommandGroup(
                name: "Cleanup",
                subcommands: [
                    Shared.Forget.self, Shared.Archive.self, EraseSubcommand.self, Shared.Resolve.self,
                    Shared.Consolidate.self,
                    Shared.Curator.self, Shared.GC.self,
                ]),
            CommandGroup(
                name: "Setup",
                subcommands: [
                    MCPCommand.self, ProjectCommand.self, ConnectionCommand.self, ModelCommand.self,
                    PersonalCommand.self,
                    StartCommand.self, DoctorCommand.self,
                    CompletionsCommand.self, CommandsCommand.self,
                ]),
            CommandGroup(
                name: "Data transfer",
                subcommands: [
                    Shared.Export.self, ImportSubcommand.self, Shared.Mine.self, SyncCommand.self,
                    SyncDaemonCommand.self,
                ]),
            CommandGroup(
                name: "Server",
                subcommands: [
                    ServeCommand.self, ClusterCommand.self, FleetCommands.self, BackupCommand.self,
                    RestoreSubcommand.self, RecoverCommand.self, LogSubcommand.self,
                ]),
            CommandGroup(
                name: "Access control",
                subcommands: [
                    KeysCommand.self, CertsCommand.self, Shared.Agents.self, Shared.Pending.self, AuditCommand.self,
                    SubtreesCommand.self, SignersCommand.self, VerifyCommand.self,
                ]),
            CommandGroup(
                name: "Developer",
                subcommands: [
                    DemoCommand.self, DrillCommand.self, Shared.Bench.self, LoadCommand.self, MeasureCommand.self,
                ]),
        ])

    /// Whether the executable was started through a link named `ai-memory`.
    static let isCalledAsAIMemory = CommandLine.arguments.first?.split(separator: "/").last == "ai-memory"

    static func main() async {
        ProcessLifecycle.begin()
        do { try await run(Array(CommandLine.arguments.dropFirst())) } catch { end(with: error) }
        ProcessLifecycle.end(ExitStatus.success)
    }

    private static func run(_ arguments: [String]) async throws {
        if !isCalledAsAIMemory, let hook = MCPCommand.Hook.installed(as: arguments) { return await hook.run() }
        var words = arguments
        if LegacyDispatch.handles(words) {
            guard let helpRequest = try await LegacyDispatch.run(words) else { return }
            words = helpRequest
        }
        guard !words.isEmpty else { ProcessLifecycle.end(ExitStatus.usage, saying: Overview.text) }
        if Overview.requests.contains(words) { return print(block: Overview.text) }
        // ArgumentParser would inspect every command first.
        if words == ["--version"] { return print(configuration.version) }
        var command = try CommandRoute(words).parse()
        if var asynchronous = command as? any AsyncParsableCommand {
            try await asynchronous.run()
        } else {
            try command.run()
        }
    }

    /// Prints the error to the appropriate stream and exits.
    private static func end(with error: any Error) -> Never {
        if let usage = error as? UsageError { ProcessLifecycle.end(ExitStatus.usage, saying: usage.text) }
        if case .refused(let endpoint, 401, _)? = error as? ClientError {
            var advice = "give the key with \(ClientOptions.keyVariable)"
            if let scope = SavedKeyScope(environment: ClientArguments.environment), !scope.allows(endpoint.description)
            {
                advice = scope.explanation + "; give a key with --api-key"
            }
            ProcessLifecycle.end(ExitStatus.failure, saying: "Error: \(error); \(advice)")
        }
        let code = exitCode(for: error)
        if code == .validationFailure { ProcessLifecycle.end(ExitStatus.usage, saying: fullMessage(for: error)) }
        guard code.isSuccess else { ProcessLifecycle.end(code.rawValue, saying: fullMessage(for: error)) }
        // ArgumentParser also reports help and version requests as errors.
        print(block: fullMessage(for: error))
        ProcessLifecycle.end(ExitStatus.success)
    }
}

enum ExitStatus {
    static let success: Int32 = 0
    static let failure: Int32 = 1
    static let usage: Int32 = 2
}
