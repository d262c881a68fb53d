import ArgumentParser
import Client
import ClusterTools
import Foundation
import MCP
import MCPRelay
import PersonalNode
import Posix

/// `mneme mcp`: the memory of an agent on standard input and output, and its entry in a client's configuration.
struct MCPCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "mcp", abstract: "Give an agent its memory by MCP. No server has to be started.",
        discussion: """
            mneme mcp install --client claude
            claude mcp add mneme -- mneme mcp --profile core

            Without endpoints all your agents share your own node in $XDG_DATA_HOME/mneme, which starts and ends by itself.
            'mneme help mcp serve' shows the options of 'mneme mcp'.
            """,
        subcommands: [Serve.self, Install.self, Uninstall.self], defaultSubcommand: Serve.self)

    struct Serve: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Speak MCP on standard input and output.")

        @Option(help: "Which tools the model is shown: 7, or all 43.") var profile = Offer.Profile.full
        @Option(help: "keyword recalls by words alone; smart and autonomous also use a language model of Ollama.")
        var tier: String?
        @Option(help: "A database of ai-memory v0.6.3, which is imported once and left as it is. (env AI_MEMORY_DB)")
        var db: String?
        @Option(help: "The name under which this agent writes. (env AI_MEMORY_AGENT_ID)") var agentId: String?
        @OptionGroup var client: ClientArguments

        func run() async throws {
            let environment = ProcessInfo.processInfo.environment
            let former = FormerSettings(environment, isCalledByFormerName: Mneme.isCalledByFormerName)
            var offer = Offer()
            offer.profile = profile
            offer.tier = tier.map { Offer.FeatureTier(rawValue: $0.lowercased()) ?? .semantic }
            if Mneme.isCalledByFormerName { offer.server = ("ai-memory", "0.6.3") }
            let isNamed = ClientArguments.areNamed(client.endpoints)
            let relay = Relay(
                offer: offer,
                destination: isNamed ? .cluster(try client.parsedEndpoints()) : .personal(PersonalCommand.node),
                options: client.options(agentID: agentId ?? environment["AI_MEMORY_AGENT_ID"]),
                formerDatabase: former.database(flag: db), model: former.languageModel(for: offer.tier))
            await relay.run()
        }
    }

    struct Target: ParsableArguments {
        @Option(help: "The program whose configuration is changed.") var client: AgentClient
        @Option(help: "Another file than the client's own for this user, such as a project's.") var file: String?
        @Flag(name: .shortAndLong, help: "Do not ask. Without a terminal nothing is asked either.") var yes = false
        @Flag(help: "Only show the change.") var dryRun = false

        /// - Parameter entry: nil removes it.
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
                guard let answer = readLine()?.lowercased(), ["", "y", "yes"].contains(answer) else {
                    throw ToolError("nothing was written")
                }
            }
            try file.write(setting: entry)
            Console.write(entry == nil ? "Removed. Your memories stay.\n" : "Written. Restart \(client) to use it.\n")
        }
    }

    struct Install: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Show, then write, Mneme's entry for a client.")

        @OptionGroup var target: Target
        @Option(help: "Which tools the model is shown: 7, or all 43.") var profile = Offer.Profile.full
        @Option(help: "Nodes of a cluster, instead of your own node. (env MNEME_ENDPOINTS)") var endpoints: String?
        @Option(help: "Directory of certificates for those nodes. (env MNEME_CERTS)") var certs: String?
        @Option(help: "This agent's key for those nodes, which is written into the file.") var apiKey: String?
        @Option(help: "The name under which this agent writes.") var agentId: String?

        func run() throws {
            var entry = ServerEntry(executable: SystemText.ownExecutable(), ProcessInfo.processInfo.environment)
            if profile != .full { entry.arguments += ["--profile", profile.rawValue] }
            if ClientArguments.areNamed(endpoints) {
                let list = try ClientArguments.endpoints(endpoints, certs: certs)
                for case .directory(let path)? in list.map(\.trust) {
                    entry.environment[ClientTrust.variable] = URL(fileURLWithPath: path).path
                }
                // Beside certificates, an endpoint without a scheme would mean TLS.
                let needsScheme = entry.environment[ClientTrust.variable] != nil
                let texts = list.map { needsScheme && $0.socketPath == nil ? $0.url : $0.description }
                entry.environment["MNEME_ENDPOINTS"] = texts.joined(separator: ",")
            }
            // The key in the shell is often the administrator's, so it is not written unasked.
            if let key = ClientOptions(apiKey: apiKey).apiKey {
                guard !key.isEmpty else { throw ValidationError("--api-key is empty") }
                entry.environment[ClientOptions.keyVariable] = key
            } else if ClientOptions.environmentKey?.isEmpty == false {
                Console.error("note: \(ClientOptions.keyVariable) is not copied; give the agent its key with --api-key")
            }
            if let agentId { entry.environment["AI_MEMORY_AGENT_ID"] = try CallerIdentity.agentID(flag: agentId) }
            try target.set(entry)
        }
    }

    struct Uninstall: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Take Mneme's entry out of a client's configuration.")

        @OptionGroup var target: Target

        func run() throws { try target.set(nil) }
    }
}

extension Offer.Profile: ExpressibleByArgument {}
extension AgentClient: ExpressibleByArgument {}

extension Mneme {
    /// The executable was started through a link named as that of v0.6.3.
    static let isCalledByFormerName = CommandLine.arguments.first?.split(separator: "/").last == "ai-memory"
}
