import ArgumentParser
import Client
import ClusterTools
import Foundation
import MCP
import MCPRelay
import PersonalNode
import Posix

/// `mneme mcp`: runs the MCP server on standard input and output, or edits an MCP client's configuration.
struct MCPCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mcp", abstract: "Connect an AI agent through MCP.",
        discussion: """
            mneme mcp install --client claude
            claude mcp add mneme -- mneme mcp --profile core

            No server is needed. Without endpoints, all your agents share your personal node in $XDG_DATA_HOME/mneme, \
            which starts and stops automatically. 'mneme help mcp serve' shows the options of 'mneme mcp'.
            """,
        subcommands: [Serve.self, Install.self, Uninstall.self], defaultSubcommand: Serve.self)

    static let profileHelp: ArgumentHelp =
        "Tools to offer: core has 7 and full has 43; team and all add leases to them."

    struct Serve: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Run the MCP server on standard input and output.")

        @Option(help: MCPCommand.profileHelp) var profile = ServerCapabilities.Profile.full
        @Option(help: "keyword matches words only; smart and autonomous also use a language model through Ollama.")
        var tier: String?
        @Option(help: "An ai-memory v0.6.3 database to import once; the file is not changed. (env AI_MEMORY_DB)")
        var db: String?
        @Option(help: "Agent to act as. (env AI_MEMORY_AGENT_ID)") var agentId: String?
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let environment = ProcessInfo.processInfo.environment
            let legacy = LegacySettings(environment, isCalledByLegacyName: Mneme.isCalledAsAIMemory)
            var offer = ServerCapabilities()
            offer.profile = profile
            offer.tier = tier.map { ServerCapabilities.FeatureTier(rawValue: $0.lowercased()) ?? .semantic }
            if Mneme.isCalledAsAIMemory { offer.server = ("ai-memory", "0.6.3") }
            let isNamed = ClientArguments.areNamed(client.endpoints)
            let relay = Relay(
                capabilities: offer,
                destination: isNamed ? .cluster(try client.parsedEndpoints()) : .personal(PersonalCommand.node),
                options: client.options(agentID: agentId ?? environment["AI_MEMORY_AGENT_ID"]),
                legacyDatabase: legacy.database(flag: db), model: legacy.languageModel(for: offer.tier))
            await relay.run()
        }
    }

    struct Target: ParsableArguments {
        @Option(help: "The MCP client to configure.") var client: AgentClient
        @Option(help: "Configuration file to change, such as a project's. (default: the client's file for this user)")
        var file: String?
        @Flag(name: .shortAndLong, help: "Do not ask for confirmation. This is the default without a terminal.")
        var yes = false
        @Flag(help: "Show the change without writing it.") var dryRun = false

        /// - Parameter entry: nil removes Mneme's entry.
        func set(_ entry: ServerEntry?) throws {
            let environment = ProcessInfo.processInfo.environment
            let home = PersonalDirectory.home(environment)
            let path =
                file.map { $0.hasPrefix("~/") ? home + $0.dropFirst() : $0 } ?? client.path(home: home, environment)
            let file = ClientFile(client, path: path)
            guard let difference = try file.difference(setting: entry) else {
                return Console.write("\(path): \(entry == nil ? "has no entry for mneme" : "is up to date")\n")
            }
            Console.write("\(path):\n\(difference)\n")
            if dryRun { return }
            if !yes, SystemText.isTerminal(0) {
                Console.write("Write this? [Y/n] ")
                guard let response = readLine()?.lowercased(), ["", "y", "yes"].contains(response) else {
                    throw ToolError("nothing was written")
                }
            }
            try file.write(setting: entry)
            Console.write(
                entry == nil ? "Removed. Your memories were not deleted.\n" : "Written. Restart \(client) to use it.\n")
        }
    }

    struct Install: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Add Mneme to an MCP client's configuration.")

        @OptionGroup var target: Target
        @Option(help: MCPCommand.profileHelp) var profile = ServerCapabilities.Profile.full
        @Option(help: "Nodes of a cluster to use instead of your personal node. (env MNEME_ENDPOINTS)") var endpoints:
            String?
        @Option(help: "Directory of certificates for those nodes. (env MNEME_CERTS)") var certs: String?
        @Option(help: "The agent's API key for those nodes, which is written to the file.") var apiKey: String?
        @Option(help: "Agent to act as.") var agentId: String?
        @OptionGroup var models: ModelOffer

        func run() async throws {
            var entry = ServerEntry(executable: SystemText.ownExecutable(), ProcessInfo.processInfo.environment)
            if profile != .full { entry.arguments += ["--profile", profile.rawValue] }
            if ClientArguments.areNamed(endpoints) {
                let list = try ClientArguments.endpoints(endpoints, certs: certs)
                for case .directory(let path)? in list.map(\.trust) {
                    entry.environment[ClientTrust.variable] = URL(fileURLWithPath: path).path
                }
                // When certificates are set, an endpoint without a scheme would use TLS.
                let needsScheme = entry.environment[ClientTrust.variable] != nil
                let texts = list.map { needsScheme && $0.socketPath == nil ? $0.url : $0.description }
                entry.environment["MNEME_ENDPOINTS"] = texts.joined(separator: ",")
            }
            // The key in the environment is often the administrator's, so it is never copied implicitly.
            if let key = ClientOptions(apiKey: apiKey).apiKey {
                guard !key.isEmpty else { throw ValidationError("--api-key is empty") }
                entry.environment[ClientOptions.keyVariable] = key
            } else if ClientOptions.environmentKey?.isEmpty == false {
                Console.error("note: \(ClientOptions.keyVariable) is not copied; give the agent its key with --api-key")
            }
            if let agentId { entry.environment["AI_MEMORY_AGENT_ID"] = try CallerIdentity.agentID(flag: agentId) }
            try target.set(entry)
            if target.dryRun { return }
            try await models.run(isForThisMachine: !ClientArguments.areNamed(endpoints), mayAsk: !target.yes)
        }
    }

    struct Uninstall: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Remove Mneme from an MCP client's configuration.")

        @OptionGroup var target: Target

        func run() throws { try target.set(nil) }
    }
}

extension ServerCapabilities.Profile: ExpressibleByArgument {}
extension AgentClient: ExpressibleByArgument {}
