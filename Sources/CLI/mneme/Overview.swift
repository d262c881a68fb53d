import ArgumentParser
import ClusterTools

/// What `mneme --help` prints: the commands of the tutorial, on one screen.
enum Overview {
    private static let commands: [any ParsableCommand.Type] = [
        RememberSubcommand.self, RecallCommand.self, CorrectSubcommand.self, Shared.Forget.self, ListCommand.self,
        Shared.Archive.self, ConsoleCommand.self, MCPCommand.self, ModelCommand.self, Shared.Export.self,
        ImportSubcommand.self, ClusterCommand.self,
    ]

    static let requests: Set<[String]> = [["--help"], ["-h"], ["help"]]

    static var text: String {
        let lines = commands.map { "  " + $0._commandName.rightPadded(to: 10) + $0.configuration.abstract }
        return """
            USAGE: mneme <command>

            \(lines.joined(separator: "\n"))

            Get started, without setting up a server:
              mneme remember "We deploy on Tuesdays"
              mneme recall when do we deploy
              mneme mcp install --client claude

            'mneme commands' lists all commands, and 'mneme help <command>' describes one.
            """
    }
}

/// `mneme commands`: prints ArgumentParser's help for the root command.
struct CommandsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "commands", abstract: "List all commands.")

    func run() { print(block: Mneme.helpMessage()) }
}
