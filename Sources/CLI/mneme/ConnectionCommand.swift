// `mneme connection`, and the choice of a connection for the running command.

import ArgumentParser
import Client
import ClusterTools
import Foundation
import JSON
import MCPRelay
import PersonalNode
import Posix
import Synchronization

/// `mneme connection`: saves the endpoints, certificates and key of a cluster under a name.
struct ConnectionCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "connection", abstract: "Save connections and choose the default store.",
        discussion: """
            mneme connection add work --endpoints a:9077,b:9077 --api-key-file work.key --use
            mneme list --connection personal

            Commands and agents that name no store use the default connection. 'personal' is your personal node.
            """,
        subcommands: [List.self, Add.self, Use.self, Remove.self], defaultSubcommand: List.self)

    private static func saved() throws(ToolError) -> SavedConnections {
        try SavedConnections(ProcessInfo.processInfo.environment)
    }

    private static func announceDefault(_ name: String) {
        print("'\(name)' is now the default for your commands, and for your agents once they restart.")
        print("To restart Codex, also run: codex app-server daemon stop")
        for variable in [SavedConnection.endpointsVariable, SavedConnections.variable]
        where ProcessInfo.processInfo.environment[variable]?.isEmpty == false {
            Console.error("warning: \(variable) overrides the default in this shell; run: unset \(variable)")
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List the connections. Keys are shown by their ids.")
        @Flag(help: "Print one line of JSON.") var json = false

        func run() throws {
            let saved = try ConnectionCommand.saved()
            let columns = ["name", "default", "endpoints", "certs", "key"]
            var table = TextTable(columns.map { ($0.uppercased(), .left) })
            var rows = [JSONValue]()
            for name in [SavedConnections.personal] + saved.byName.keys.sorted() {
                let (connection, isDefault) = (saved.byName[name], name == saved.defaultName)
                let endpoints = connection?.endpoints ?? PersonalCommand.node.directory.endpoint.description
                let key = connection?.apiKey.map(ClientFile.keyID)
                table.add([name, isDefault ? "yes" : "", endpoints, connection?.certificates ?? "", key ?? ""])
                rows.append([
                    "certs": .nullable(connection?.certificates), "default": .bool(isDefault),
                    "endpoints": .string(endpoints), "key_id": .nullable(key), "name": .string(name),
                ])
            }
            let document: JSONValue = ["connections": .array(rows)]
            print(block: json ? document.text : table.text)
        }
    }

    struct Add: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Save a connection, or replace one.")

        @Argument(help: "Name of the connection.") var name: String
        @Option(help: "Comma-separated nodes. (env MNEME_ENDPOINTS)") var endpoints: String?
        @Option(help: "Directory of certificates for those nodes. (env MNEME_CERTS)") var certs: String?
        @Option(help: "API key for those nodes.") var apiKey: String?
        @Option(help: "File with the API key, such as /dev/stdin.") var apiKeyFile: String?
        @Flag(help: "Also make it the default.") var use = false

        func validate() throws {
            guard name.wholeMatch(of: /[A-Za-z0-9][A-Za-z0-9._-]{0,63}/) != nil,
                ![SavedConnections.personal, SavedConnections.followsDefault].contains(name)
            else {
                throw ValidationError("a name has 1 to 64 letters, digits and . _ -, and is not personal or default")
            }
            guard ClientArguments.areNamed(endpoints) else { throw ValidationError("give the nodes with --endpoints") }
            guard apiKey == nil || apiKeyFile == nil else {
                throw ValidationError("give either --api-key or --api-key-file")
            }
        }

        func run() throws {
            let key = ClientOptions(apiKey: try apiKeyFile.map(KeyFile.key) ?? apiKey).apiKey
            if let key, key.isEmpty || key.contains(where: \.isNewline) {
                throw ValidationError("the API key must be one line that is not empty")
            }
            var saved = try ConnectionCommand.saved()
            let connection = SavedConnection(try ClientArguments.endpoints(endpoints, certs: certs), apiKey: key)
            let old = saved.byName.updateValue(connection, forKey: name)
            if use { saved.defaultName = name }
            try saved.save()
            print("\(old == nil ? "Saved" : "Replaced") '\(name)': \(connection.endpoints)")
            if key == nil, old?.apiKey != nil || ClientOptions.environmentKey?.isEmpty == false {
                Console.error("note: the connection has no key; to save one, give --api-key or --api-key-file")
            }
            if use { return ConnectionCommand.announceDefault(name) }
            if saved.defaultName != name { print("To make it the default, run: mneme connection use \(name)") }
        }
    }

    struct Use: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Choose the default for commands and agents.")
        @Argument(help: "A saved connection, or personal.") var name: String

        func run() throws {
            var saved = try ConnectionCommand.saved()
            _ = try saved.connection(named: name)
            saved.defaultName = name
            try saved.save()
            ConnectionCommand.announceDefault(name)
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Delete a connection and its copy of the key.")
        @Argument(help: "A saved connection.") var name: String

        func run() throws {
            var saved = try ConnectionCommand.saved()
            guard try saved.connection(named: name) != nil else {
                throw ToolError("'\(name)' is built in, so it cannot be removed")
            }
            saved.byName[name] = nil
            let wasDefault = saved.defaultName == name
            if wasDefault { saved.defaultName = nil }
            try saved.save()
            print(
                "Removed '\(name)'." + (wasDefault ? " It was the default; choose one with: mneme connection use" : ""))
        }
    }
}

/// The connection that this process uses. It is put into the environment, where every client and child process finds it.
enum ActiveConnection {
    private static let chosen = Mutex<String?>(nil)
    /// The default at the start of this process, if it named no store.
    private static let followed = Mutex<String?>(nil)

    /// The environment before a connection was put into it. `choose` reads it first.
    static let shellEnvironment = ProcessInfo.processInfo.environment

    /// The name of the connection, or nil if endpoints were given or there is no default.
    static var name: String? { chosen.withLock { $0 } }

    /// Chooses the first of `--endpoints`, `--connection`, `MNEME_ENDPOINTS`, `MNEME_CONNECTION` and the default.
    static func choose(_ flag: String?, endpoints: String?) throws {
        _ = shellEnvironment
        guard flag == nil || endpoints == nil else { throw ValidationError("give either --endpoints or --connection") }
        guard flag != "" else { throw ValidationError("--connection is empty; give the name of a connection") }
        let hasEndpoints = ClientArguments.areNamed(endpoints)
        guard name == nil, flag != nil || !hasEndpoints else { return }
        let environment = ProcessInfo.processInfo.environment
        let saved = try SavedConnections(environment)
        let named = flag ?? environment[SavedConnections.variable] ?? ""
        if ["", SavedConnections.followsDefault].contains(named) {
            followed.withLock { $0 = saved.defaultName ?? SavedConnections.personal }
        }
        guard let wanted = saved.resolving(named) else { return }
        var variables = try saved.connection(named: wanted)?.variables ?? [:]
        // The key and the certificates in the environment belong to the endpoints in it.
        let unwanted = [
            SavedConnection.endpointsVariable, ClientTrust.variable, ClientOptions.keyVariable,
            ClientOptions.keyFileVariable,
        ].filter { hasEndpoints || environment[$0] == "" }
        if environment[ClientOptions.keyFileVariable] != nil, !unwanted.contains(ClientOptions.keyFileVariable) {
            // Entries of earlier releases mask the shell's endpoints and key, but not its key file.
            if environment[SavedConnection.endpointsVariable] == "", environment[ClientOptions.keyVariable] == "",
                environment[SavedConnections.variable] == wanted
            {
                throw ToolError(
                    "cannot tell whether \(ClientOptions.keyFileVariable) comes from the agent's entry or from the "
                        + "shell; run `mneme mcp install` again, or unset the empty \(ClientOptions.keyVariable)")
            }
            variables[ClientOptions.keyVariable] = nil
        }
        // Nothing changes before the last check, because a command line that fails is parsed again and must fail again.
        for variable in unwanted { unsetenv(variable) }
        for (variable, value) in variables { setenv(variable, value, 0) }
        setenv(SavedConnections.variable, wanted, 1)
        chosen.withLock { $0 = wanted }
    }

    /// Returns what to tell the user if this process followed a default that has changed since.
    static func changeOfDefault() throws -> String? {
        guard let former = followed.withLock({ $0 }) else { return nil }
        let present = try SavedConnections(ProcessInfo.processInfo.environment).defaultName ?? SavedConnections.personal
        guard present != former else { return nil }
        return "The default connection is now '\(present)', but this agent still uses '\(former)'. Restart its client; "
            + "for Codex, also run: codex app-server daemon stop"
    }

    /// Returns the store of this user's memory commands.
    /// - Parameter server: Where they look for a server if nothing else is chosen.
    static func store(orServerAt server: Endpoint = .default) async -> StoreLocation {
        if let endpoints = ProcessInfo.processInfo.environment[SavedConnection.endpointsVariable], !endpoints.isEmpty {
            return .nodes(endpoints)
        }
        if name == nil, await PersonalNode.isServed(at: server) { return .nodes(server.description) }
        return .personal(directory: PersonalCommand.node.directory.path)
    }

    /// Returns the commands that make `store` the default of commands and agents.
    static func commands(toUse store: StoreLocation) -> String {
        guard name == nil, case .nodes(let endpoints) = store else {
            return "mneme connection use \(name ?? SavedConnections.personal)"
        }
        return "mneme connection add server --endpoints \(endpoints.shellWord) --use"
    }

    /// Returns how to make a client's agent use the store of the user's commands.
    static func advice(toShare store: StoreLocation, with client: AgentClient, _ entry: ServerEntry) -> String {
        let follow = "mneme mcp install --client \(client) --connection \(SavedConnections.followsDefault)"
        guard name == nil else { return follow }
        let namesStore = entry[.endpoints] != nil || entry[.connection] != nil
        return commands(toUse: store) + (namesStore ? " && \(follow)" : "")
    }
}
