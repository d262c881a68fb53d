import Client
import ClusterTools
import Foundation
import MCPRelay
import PersonalNode
import Posix
import StoreAccess

/// Services that the executable provides to the commands that `Program` declares.
package struct HostContext: Sendable {
    /// Whether the program was started as `ai-memory`.
    let isCalledAsAIMemory: Bool
    /// The node that starts on demand for this user. The nodes of `--db` databases are started from the same
    /// executable.
    let personal: PersonalNode
    /// Finds the nodes to talk to, given the connection options as command-line words.
    let connect: @Sendable ([String]) async throws -> (endpoints: [Endpoint], options: ClientOptions)
    /// Parses a time in this machine's time zone.
    let localTime: @Sendable (String) throws -> String
    /// Runs `mneme serve` with these words as the node of that directory, whose lock this process holds.
    let serve: @Sendable ([String], PersonalDirectory) async throws -> Void

    package init(
        isCalledAsAIMemory: Bool, personal: PersonalNode,
        connect: @escaping @Sendable ([String]) async throws -> (endpoints: [Endpoint], options: ClientOptions),
        localTime: @escaping @Sendable (String) throws -> String,
        serve: @escaping @Sendable ([String], PersonalDirectory) async throws -> Void
    ) {
        self.isCalledAsAIMemory = isCalledAsAIMemory
        self.personal = personal
        self.connect = connect
        self.localTime = localTime
        self.serve = serve
    }
}

/// The command table of `ai-memory` v0.6.3, and the subset of it that `mneme` shares.
public enum Program {
    static let legacyVersion = "0.6.3"
    /// The connection options, which are passed on to the client of `mneme`.
    static let connection: [Parameter] = [
        .option("endpoints", help: "Comma-separated nodes of a cluster [env: MNEME_ENDPOINTS]"),
        .option("connection", help: "A connection that `mneme connection add` saved"),
        .option("certs", nil, .path, help: "Directory of certificates for those nodes [env: MNEME_CERTS]"),
        .option("api-key", help: "API key for those nodes [env: MNEME_API_KEY]"),
        .option("timeout", nil, .unsigned, help: "Timeout of one request to a node, in seconds"),
        .option("if-lease", help: "Write only while this lease, NAME/TOKEN, is held [env: MNEME_LEASE]"),
    ]
    private static let common: [Parameter] = [
        .flag("json", help: "Print JSON"),
        .option("agent-id", help: "Agent to act as [env: AI_MEMORY_AGENT_ID]"),
    ]
    private static let database: [Parameter] = [
        .option("db", nil, .path, help: "Database file; ai-memory.db by default [env: AI_MEMORY_DB]"),
        .option(
            "db-passphrase-file", nil, .path, help: "File with a passphrase; it is checked but nothing is encrypted"),
    ]

    private static let shared: [Subcommand] = [
        MemoryCommands.update, MemoryCommands.promote, MemoryCommands.link, MemoryCommands.resolve,
        LifecycleCommands.consolidate,
        LifecycleCommands.collect, LifecycleCommands.archive, QueryCommands.stats, QueryCommands.namespaces,
        MineCommand.command, AgentCommands.agents, AgentCommands.pending,
        CuratorCommand.command, ShellCommand.command, BenchCommand.command,
    ]
    private static let legacyOnly: [Subcommand] = [
        MemoryCommands.store, MemoryCommands.get, MemoryCommands.delete, QueryCommands.recall, QueryCommands.search,
        LifecycleCommands.forget, LifecycleCommands.autoConsolidate, QueryCommands.list, TransferCommands.importing,
        TransferCommands.sync,
        TransferCommands.legacyExport, BackupCommands.backup,
        BackupCommands.restore, ServerCommands.mcp, ServerCommands.serve, ServerCommands.syncDaemon,
        Subcommand(
            "completions", "Print the completion script for a shell",
            [.argument("shell", .choice(CompletionScript.allCases.map(\.rawValue)), help: "The shell")]
        ) { call in call.print(block: CompletionScript(rawValue: call.text("shell"))?.text(for: legacy) ?? "") },
        Subcommand("man", "Print the manual page") {
            $0.print(block: HelpText.manual(of: legacy, version: legacyVersion))
        },
    ]

    static let legacy = Subcommand(
        "ai-memory", "Memory for AI agents: Mneme with the command line of ai-memory v0.6.3",
        database + common + connection, actions: (legacyOnly + shared).sorted { $0.name < $1.name }, otherwise: nil)
    private static let mneme = Subcommand(
        "mneme", "", common + connection, actions: shared + [LifecycleCommands.forgetWithID, TransferCommands.export],
        otherwise: nil)

    /// Returns the declaration of a command that both programs have, such as `["archive", "list"]`.
    package static func sharedCommand(at path: [String]) -> Subcommand {
        guard let route = mneme.routes.first(where: { $0.path == path }) else {
            preconditionFailure("no shared command is named \(path)")
        }
        return route.command
    }

    /// Returns the words from the command name on, dropping the options before it.
    public static func fromCommand(_ words: [String]) -> ArraySlice<String> {
        var rest = words[...]
        while let word = rest.first, word.hasPrefix("-") {
            let takesValue = legacy.parameters.contains { "--" + $0.name == word && $0.kind != .flag }
            rest = rest.dropFirst(takesValue ? 2 : 1)
        }
        return rest
    }

    /// Whether `Program` handles the command line, rather than the ArgumentParser commands of `mneme`.
    /// - Parameter own: the names of those commands. They also work under the name `ai-memory`, unless v0.6.3 has a
    ///   command of the same name.
    public static func handles(_ words: [String], isCalledAsAIMemory: Bool, own: () -> [String]) -> Bool {
        let rest = fromCommand(words)
        let name = rest.first == "help" ? rest.dropFirst().first : rest.first
        guard isCalledAsAIMemory else { return mneme.actions.contains { $0.name == name } }
        if rest.first == "mcp", ["install", "uninstall", "serve"].contains(rest.dropFirst().first) { return false }
        if rest.first == "serve" { return !ServerCommands.meansDataDirectory(words) }
        guard let name else { return true }
        return legacy.actions.contains { $0.name == name } || !own().contains(name)
    }

    /// Parses and runs a command line.
    /// - Returns: nil if the command has run. If `mneme` was asked for its help or version, the arguments with which
    ///   ArgumentParser prints that.
    /// - Throws: `CommandFailure`, or another error whose description is to be printed after `Error:`.
    package static func run(_ words: [String], in host: HostContext) async throws -> [String]? {
        let environment = ProcessInfo.processInfo.environment
        let settings = try LegacySettings(environment, isCalledByLegacyName: host.isCalledAsAIMemory)
        if host.isCalledAsAIMemory { settings.announce() }
        let arguments = try Arguments(words, program: host.isCalledAsAIMemory ? legacy : mneme)
        switch arguments.request {
        case .help where !arguments.route.isLegacy: return arguments.route.path + ["--help"]
        case .version where !arguments.route.isLegacy: return ["--version"]
        case .help: Console.write(HelpText(arguments.route).text + "\n")
        case .version: Console.write("\(legacy.name) \(legacyVersion)\n")
        case .run:
            if let path = arguments["db-passphrase-file"] {
                guard try Input.bytes(of: path).contains(where: { $0 != 0x0a && $0 != 0x0d }) else {
                    throw ToolError("passphrase file \(path) is empty")
                }
                Console.error("warning: Mneme does not encrypt its files; keep the database on an encrypted disk")
            }
            try await arguments.route.command.handler?(
                Invocation(arguments: arguments, settings: settings, host: host, environment: environment))
        }
        return nil
    }
}
