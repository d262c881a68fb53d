// `mneme mcp install` and `mneme mcp uninstall`, which edit an MCP client's configuration.

import ArgumentParser
import Client
import ClusterTools
import Foundation
import MCP
import MCPRelay
import Mining
import PersonalNode
import Posix

extension MCPCommand {
    struct Target: ParsableArguments {
        @Option(help: "The MCP client to configure.") var client: AgentClient
        @Option(help: "Configuration file to change, such as a project's. (default: the client's file for this user)")
        var file: String?
        @Option(help: "File with the hooks that belong to --file. (default without --file: the client's for this user)")
        var hooksFile: String?
        @Flag(name: .shortAndLong, help: "Do not ask for confirmation. This is the default without a terminal.")
        var yes = false
        @Flag(help: "Show the change without writing it.") var dryRun = false

        private var environment: [String: String] { ProcessInfo.processInfo.environment }
        var entries: ClientFile { clientFile(file ?? client.paths(environment)[0]) }
        /// The user-wide hooks never belong to another file's entry, because they run in every project.
        var hooks: ClientFile? { (hooksFile ?? (file == nil ? client.hooksPath(environment) : nil)).map(clientFile) }

        private func clientFile(_ path: String) -> ClientFile {
            ClientFile(
                client, path: path.hasPrefix("~/") ? PersonalDirectory.home(environment) + path.dropFirst() : path)
        }

        /// Shows the changes and the notes, asks, and writes.
        /// - Parameters:
        ///   - done: What to say after writing.
        ///   - unchanged: What to say about the file if there is nothing to write.
        func apply(
            _ changes: [(ClientFile, ClientFile.Change)], notes: [String], done: String, unchanged: String
        )
            throws
        {
            let needed = try changes.compactMap { file, change in
                try file.difference(change).map { (file: file, change: change, difference: $0) }
            }
            if needed.isEmpty { print("\(entries.path): \(unchanged)") }
            for edit in needed { Console.write("\(edit.file.path):\n\(edit.difference)\n") }
            for note in notes { print(note) }
            for other in client.paths(environment).dropFirst() where file == nil {
                print("\(client) runs here both locally and remotely. For the other, add: --file \(other.shellWord)")
            }
            if dryRun || needed.isEmpty { return }
            if !yes, SystemText.isTerminal(0) {
                Console.write("Write this? [Y/n] ")
                guard let response = readLine()?.lowercased(), ["", "y", "yes"].contains(response) else {
                    throw ToolError("nothing was written")
                }
            }
            for edit in needed { try edit.file.write(edit.change) }
            print(done)
        }
    }

    struct Install: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "install", abstract: "Add Mneme to an MCP client's configuration.",
            discussion: "A new entry gets the profile agent. An existing entry keeps whatever you do not give again.")

        @OptionGroup var target: Target
        @Option(help: MCPCommand.profileHelp) var profile: ServerCapabilities.Profile?
        @Option(help: "A saved connection, personal, or default to follow 'mneme connection use'.")
        var connection: String?
        @Option(help: "Nodes of a cluster to use instead of your personal node. (env MNEME_ENDPOINTS)")
        var endpoints: String?
        @Option(help: "Directory of certificates for those nodes. (env MNEME_CERTS)") var certs: String?
        @Option(help: "The agent's API key for those nodes, which is written to the file.") var apiKey: String?
        @Option(help: "Agent to act as.") var agentId: String?
        @Flag(inversion: .prefixedNo, help: "Give the agent relevant memories at the start and with each prompt.")
        var hooks: Bool?
        @Flag(inversion: .prefixedNo, help: "Store the conversations, without text that looks like a credential.")
        var capture: Bool?
        @OptionGroup var models: ModelOffer

        private var environment: [String: String] { ProcessInfo.processInfo.environment }
        private var choosesCaptureStore: Bool { capture == true || connection != nil || endpoints != nil }

        func validate() throws {
            guard connection == nil || endpoints == nil else {
                throw ValidationError("give either --endpoints or --connection")
            }
            guard ClientOptions(apiKey: apiKey).apiKey != "" else { throw ValidationError("--api-key is empty") }
            for (flag, isGiven, action) in [("--hooks", hooks, HookAction.list), ("--capture", capture, .capture)] {
                let able = AgentClient.allCases.filter { $0.hookEvents.contains { $0.action == action } }
                guard isGiven != true || able.contains(target.client) else {
                    throw ValidationError("\(flag) works only with \(able.map(\.rawValue).joined(separator: ", "))")
                }
                guard isGiven == nil || target.file == nil || target.hooksFile != nil else {
                    throw ValidationError("with --file, also give the file for the hooks with --hooks-file")
                }
            }
        }

        func run() async throws {
            let old = try target.entries.entry()
            if let intermediary = old?.intermediary, connection == nil, endpoints == nil {
                let text = "its entry uses \(intermediary) and stays; to replace it, give --endpoints or --connection"
                guard profile == nil, [certs, apiKey, agentId].allSatisfy({ $0 == nil }), hooks != true, capture != true
                else { throw ToolError("\(target.entries.path): \(text)") }
                return print("\(target.entries.path): \(text)")
            }
            var notes = [String]()
            var entry = try entry(replacing: old, &notes)
            // Codex does not pass the shell's variables on to its servers.
            if target.client != .codex { entry.maskInheritedStore() }
            let store = try StoreLocation(of: entry, environment)
            if case .unknown = store { notes.append("The agent uses \(store). Choose another with --connection.") }
            var changes: [(ClientFile, ClientFile.Change)] = [(target.entries, .entry(entry))]
            if let file = target.hooks, let change = try hookChange(in: file, entry, &notes) {
                changes.append((file, change))
            }
            if choosesCaptureStore, capture != false, try target.hooks?.hookActions().contains(.capture) == true {
                notes.append("Conversations are captured in \(store).")
            }
            if target.client == .claude, let settings = target.client.hooksPath(environment) {
                notes.append(
                    "Unless you allow the tools, claude asks before it uses them, and `claude -p` denies them. To allow "
                        + #"them, put "permissions": {"allow": ["mcp__mneme"]} into \#(settings)"#)
            }
            let commands = try StoreConnection(.init())
            if endpoints == nil, connection == nil {
                let own = await commands.location()
                if store.isApart(from: own) {
                    notes.append("There are two stores: the agent uses \(store), but your commands use \(own).")
                    notes.append(
                        "To share one, run: " + commands.advice(toShare: own, with: target.client, entry))
                }
            }
            try target.apply(
                changes, notes: notes, done: "Written. Restart \(target.client) to use it.", unchanged: "is up to date")
            if target.dryRun { return }
            if capture == true { try DeliveryLog.begin() }
            let isPersonal = if case .personal = store { true } else { false }
            try await models.run(isForThisMachine: isPersonal, mayAsk: !target.yes)
        }

        private func entry(replacing old: ServerEntry?, _ notes: inout [String]) throws -> ServerEntry {
            var entry = ServerEntry(executable: SystemText.ownExecutable(), environment)
            if let old { entry.inherit(from: old) }
            if let wanted = profile ?? (old == nil ? .agent : nil) {
                entry[.profile] = wanted == .full ? nil : wanted.rawValue
            }
            if target.client == .cursor, entry[.profile] == "agent", entry.environment["MNEME_PROJECT_DIR"] == nil {
                // Cursor may start a user-wide server outside the project, and expands this placeholder.
                entry.environment["MNEME_PROJECT_DIR"] = "${workspaceFolder}"
            }
            if target.client == .claude, entry[.profile] == "agent" { entry.alwaysLoads = old?.alwaysLoads ?? true }
            if let agentId { entry[.agentID] = try CallerIdentity.agentID(flag: agentId) }
            let saved = try SavedConnections(environment)
            let givenCertificates = try chooseStore(of: &entry, among: saved)
            let store = try StoreLocation(of: entry, environment)
            if let old, case let before = try StoreLocation(of: old, environment),
                !store.addresses.isSubset(of: before.addresses)
            {
                notes.append("The agent's store changes from \(before) to \(store). No memories are moved.")
                if entry.hasKey, apiKey == nil {
                    notes.append("The key for the old store is removed. If the new one needs a key, give --api-key.")
                }
                entry.removeKey()
                entry[.certificates] = nil
            }
            if let givenCertificates { entry[.certificates] = givenCertificates }
            // The key in the environment is often the administrator's, so it is never copied implicitly.
            if let key = ClientOptions(apiKey: apiKey).apiKey {
                entry[.apiKey] = key
            } else if !entry.hasKey, ClientOptions.environmentKey?.isEmpty == false {
                Console.error("note: \(ClientOptions.keyVariable) is not copied; give the agent its key with --api-key")
            }
            guard entry[.endpoints] == nil, let name = saved.resolving(entry[.connection]) else { return entry }
            if entry.hasKey {
                // The entry names its connection, so that its key does not follow a new default to other nodes.
                entry[.connection] = name
            } else if saved.byName[name]?.apiKey != nil {
                notes.append("The agent uses the key of the connection '\(name)'. Give it its own with --api-key.")
            }
            return entry
        }

        /// Writes the store that the options or the shell name, if they name one.
        /// - Returns: The directory of the certificates that were given.
        private func chooseStore(of entry: inout ServerEntry, among saved: SavedConnections) throws -> String? {
            if connection == nil, StoreConnection.namesNodes(endpoints) {
                let given = SavedConnection(
                    try StoreConnection(nodes: endpoints, certificates: certs).nodes(), apiKey: nil)
                entry[.connection] = nil
                entry[.endpoints] = given.endpoints
                // With certificates, the entry's endpoints would use TLS.
                if endpoints?.contains("http://") == true { entry[.certificates] = nil }
                return given.certificates
            }
            if let name = connection ?? environment[SavedConnections.variable].flatMap({ $0.isEmpty ? nil : $0 }) {
                let followsDefault = name == SavedConnections.followsDefault
                if !followsDefault { _ = try saved.connection(named: name) }
                entry[.endpoints] = nil
                entry[.connection] = followsDefault ? nil : name
            }
            return certs.map { URL(fileURLWithPath: $0).path }
        }

        /// Returns nil if no hooks are installed or asked for. Installed hooks are rewritten, in case the program moved.
        private func hookChange(
            in file: ClientFile, _ entry: ServerEntry, _ notes: inout [String]
        ) throws
            -> ClientFile.Change?
        {
            let installed = try file.hookActions()
            var actions = Set<HookAction>()
            if hooks ?? !installed.isDisjoint(with: [.list, .recall]) { actions = [.list, .recall] }
            if capture ?? installed.contains(.capture) { actions.insert(.capture) }
            guard !actions.isEmpty else { return installed.isEmpty ? nil : .hooks(nil) }
            if hooks == true, target.client == .cursor {
                notes.append("cursor gets memories only at the start of a conversation, not with each prompt.")
            }
            if target.client == .codex {
                notes.append("codex skips new and changed hooks until you approve them: start it, and enter /hooks.")
            }
            let name = entry.followsDefault ? try captureName(in: file) : nil
            return .hooks(
                HookSet(actions, executable: entry.command, entryPath: target.entries.path, captureName: name))
        }

        /// **Captured conversations stay with the store for which capture was installed**, so the hook names it.
        private func captureName(in file: ClientFile) throws -> String {
            let saved = try SavedConnections(environment)
            if choosesCaptureStore { return saved.defaultName ?? SavedConnections.personal }
            return try file.captureName() ?? saved.captureName
        }
    }

    struct Uninstall: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "uninstall", abstract: "Remove Mneme and its hooks from an MCP client's configuration.")

        @OptionGroup var target: Target

        func run() throws {
            var changes: [(ClientFile, ClientFile.Change)] = [(target.entries, .entry(nil))]
            if let file = target.hooks { changes.append((file, .hooks(nil))) }
            try target.apply(
                changes, notes: [], done: "Removed. Your memories were not deleted.",
                unchanged: "has no entry for mneme")
        }
    }
}

extension AgentClient: ExpressibleByArgument {}
