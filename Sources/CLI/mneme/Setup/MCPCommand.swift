import ArgumentParser
import Client
import ClusterTools
import Foundation
import MCP
import MCPRelay
import PersonalNode
import Posix
import StoreAccess

/// `mneme mcp`: runs the MCP server on standard input and output, or edits an MCP client's configuration.
struct MCPCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mcp", abstract: "Connect an AI agent through MCP.",
        discussion: """
            mneme mcp install --client claude
            claude mcp add mneme -- mneme mcp --profile agent

            No server is needed. Without endpoints, all your agents share your personal node in $XDG_DATA_HOME/mneme, \
            which starts and stops automatically. 'mneme help mcp serve' shows the options of 'mneme mcp'.
            """,
        // Each has a `commandName`, because deriving it by reflection would delay every hook.
        subcommands: [Serve.self, Install.self, Uninstall.self, Hook.self, Capture.self], defaultSubcommand: Serve.self)

    static let profileHelp: ArgumentHelp =
        "Tools to offer: agent has 6, core 7 and full 43; team and all add leases to core and full."

    struct Serve: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "serve", abstract: "Run the MCP server on standard input and output.")

        @Option(help: MCPCommand.profileHelp) var profile = ServerCapabilities.Profile.full
        @Option(help: "Default namespace of the agent profile. (default: name of the project)")
        var namespace: String?
        @Option(help: "keyword matches words only; smart and autonomous add a language model: Ollama or MNEME_LLM_URL.")
        var tier: String?
        @Option(help: "An ai-memory v0.6.3 database to import once; the file is not changed. (env AI_MEMORY_DB)")
        var db: String?
        @Option(help: "Agent to act as. (env AI_MEMORY_AGENT_ID)") var agentId: String?
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let environment = ProcessInfo.processInfo.environment
            let legacy = try LegacySettings(environment, isCalledByLegacyName: Mneme.isCalledAsAIMemory)
            var offer = ServerCapabilities()
            offer.profile = profile
            if profile == .agent {
                offer.project = namespace
            } else if namespace != nil {
                throw ValidationError("--namespace needs --profile agent")
            }
            offer.tier = tier.map { ServerCapabilities.FeatureTier(rawValue: $0.lowercased()) ?? .semantic }
            if Mneme.isCalledAsAIMemory { offer.server = ("ai-memory", "0.6.3") }
            let relay = Relay(
                capabilities: offer,
                destination: try destination(),
                options: client.options(agentID: agentId ?? environment["AI_MEMORY_AGENT_ID"]),
                legacyDatabase: legacy.database(flag: db),
                model: profile == .agent ? nil : legacy.languageModel(for: offer.tier), store: client.store,
                changeOfStore: { [store = client.store] in try store.changeOfDefault() })
            try await relay.run()
        }

        func destination() throws -> Destination {
            client.store.endpoints != nil
                ? .cluster(try client.store.nodes()) : .personal(PersonalCommand.node)
        }
    }
}

extension ServerCapabilities.Profile: ExpressibleByArgument {}
