// The commands of ai-memory v0.6.3: all of them under that name, and under the name `mneme` those that it has no own
// form of.

import Client
import ClusterTools
import Foundation
import MCPRelay
import PersonalNode
import Posix

/// What the executable lends to the commands.
public struct Surroundings: Sendable {
    public var isCalledByFormerName: Bool
    /// The person's own node. The nodes of databases are started from the same build.
    public var personal: PersonalNode
    /// Finds the nodes that `mneme` speaks to, given its options for that as words.
    public var connect: @Sendable ([String]) async throws -> (endpoints: [Endpoint], options: ClientOptions)
    /// Reads a time by this machine's clock.
    public var localTime: @Sendable (String) throws -> String
    /// Runs `mneme serve` with these words, as the node of that directory, whose lock this process holds.
    public var serve: @Sendable ([String], PersonalDirectory) async throws -> Void

    public init(
        isCalledByFormerName: Bool, personal: PersonalNode,
        connect: @escaping @Sendable ([String]) async throws -> (endpoints: [Endpoint], options: ClientOptions),
        localTime: @escaping @Sendable (String) throws -> String,
        serve: @escaping @Sendable ([String], PersonalDirectory) async throws -> Void
    ) {
        self.isCalledByFormerName = isCalledByFormerName
        self.personal = personal
        self.connect = connect
        self.localTime = localTime
        self.serve = serve
    }
}

/// An end whose text is printed to standard error as it is.
public struct CommandFailure: Error, Sendable, CustomStringConvertible {
    public var description: String
    public var code: Int32

    init(_ description: String, code: Int32 = 1) { (self.description, self.code) = (description, code) }
}

public enum Program {
    static let formerVersion = "0.6.3"
    /// Options of the client of `mneme`, which are handed to it.
    static let connection: [Parameter] = [
        .option("endpoints", help: "Comma list of the nodes of a cluster [env: MNEME_ENDPOINTS]"),
        .option("certs", nil, .path, help: "Directory of certificates for those nodes [env: MNEME_CERTS]"),
        .option("api-key", help: "Key for those nodes [env: MNEME_API_KEY]"),
        .option("timeout", nil, .unsigned, help: "Seconds that one call to a node may take"),
    ]
    private static let common: [Parameter] = [
        .flag("json", help: "Print JSON for programs"),
        .option("agent-id", help: "The acting agent [env: AI_MEMORY_AGENT_ID]"),
    ]
    private static let database: [Parameter] = [
        .option("db", nil, .path, help: "The database; ai-memory.db unless given [env: AI_MEMORY_DB]"),
        .option("db-passphrase-file", nil, .path, help: "Must hold a passphrase, but nothing is encrypted with it"),
    ]

    private static let shared: [Subcommand] = [
        MemoryCommands.update, MemoryCommands.promote, MemoryCommands.link, MemoryCommands.resolve,
        LifecycleCommands.forget, LifecycleCommands.consolidate, LifecycleCommands.autoConsolidate,
        LifecycleCommands.collect, LifecycleCommands.archive, FindingCommands.stats, FindingCommands.namespaces,
        TransferCommands.export, TransferCommands.mine, AgentCommands.agents, AgentCommands.pending,
        CuratorCommand.row, ShellCommand.row, BenchCommand.row,
    ]
    private static let formerOnly: [Subcommand] = [
        MemoryCommands.store, MemoryCommands.get, MemoryCommands.delete, FindingCommands.recall, FindingCommands.search,
        FindingCommands.list, TransferCommands.importing, TransferCommands.sync, BackupCommands.backup,
        BackupCommands.restore, ServerCommands.mcp, ServerCommands.serve, ServerCommands.syncDaemon,
        Subcommand(
            "completions", "Print the script with which a shell completes commands",
            [.argument("shell", .choice(CompletionScript.allCases.map(\.rawValue)), help: "The shell")]
        ) { call in call.print(block: CompletionScript(rawValue: call.text("shell"))?.text(for: former) ?? "") },
        Subcommand("man", "Print the manual page") {
            $0.print(block: HelpText.manual(of: former, version: formerVersion))
        },
    ]

    static let former = Subcommand(
        "ai-memory", "Memory for AI agents: Mneme with the command line of ai-memory v0.6.3",
        database + common + connection, actions: (formerOnly + shared).sorted { $0.name < $1.name }, otherwise: nil)
    private static let mneme = Subcommand("mneme", "", common + connection, actions: shared, otherwise: nil)

    /// The commands that `mneme` gets from here, for its own help and manual.
    public static var sharedCommands: [(name: String, summary: String)] { shared.map { ($0.name, $0.summary) } }

    /// The words from the command on, without the options that stand before it.
    public static func fromCommand(_ words: [String]) -> ArraySlice<String> {
        var rest = words[...]
        while let word = rest.first, word.hasPrefix("-") {
            let takesValue = former.parameters.contains { "--" + $0.name == word && $0.kind != .flag }
            rest = rest.dropFirst(takesValue ? 2 : 1)
        }
        return rest
    }

    /// Whether this command line is run here, and not by the commands of `mneme`.
    /// - Parameter own: the names of those. They work under both names, unless v0.6.3 has the same one.
    public static func takes(_ words: [String], isCalledByFormerName: Bool, own: () -> [String]) -> Bool {
        let rest = fromCommand(words)
        let name = rest.first == "help" ? rest.dropFirst().first : rest.first
        guard isCalledByFormerName else { return shared.contains { $0.name == name } }
        if rest.first == "mcp", ["install", "uninstall", "serve"].contains(rest.dropFirst().first) { return false }
        if rest.first == "serve" { return !ServerCommands.meansDataDirectory(words) }
        guard let name else { return true }
        return former.actions.contains { $0.name == name } || !own().contains(name)
    }

    /// - Throws: `CommandFailure`, or another error whose description is to be printed behind `Error:`.
    public static func run(_ words: [String], in surroundings: Surroundings) async throws {
        let environment = ProcessInfo.processInfo.environment
        let settings = FormerSettings(environment, isCalledByFormerName: surroundings.isCalledByFormerName)
        if surroundings.isCalledByFormerName { settings.announce() }
        let arguments = try Arguments(words, program: surroundings.isCalledByFormerName ? former : mneme)
        switch arguments.request {
        case .help: Console.write(HelpText(arguments.route).text + "\n")
        case .version: Console.write("\(former.name) \(formerVersion)\n")
        case .run:
            if let path = arguments["db-passphrase-file"] {
                guard try Input.bytes(of: path).contains(where: { $0 != 0x0a && $0 != 0x0d }) else {
                    throw ToolError("passphrase file \(path) is empty")
                }
                Console.error("warning: Mneme does not encrypt its files; keep the database on an encrypted disk")
            }
            try await arguments.route.command.handler?(
                Call(arguments: arguments, settings: settings, surroundings: surroundings, environment: environment))
        }
    }
}
