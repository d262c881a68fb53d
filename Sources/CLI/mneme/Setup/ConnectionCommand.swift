// `mneme connection`, and advice on the choice of a connection.

import ArgumentParser
import Client
import ClusterTools
import Foundation
import JSON
import MCPRelay
import PersonalNode
import Posix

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
                let connection = saved.byName[name]
                let isDefault = name == saved.defaultName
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
            guard StoreConnection.namesNodes(endpoints) else {
                throw ValidationError("give the nodes with --endpoints")
            }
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
            let connection = SavedConnection(
                try StoreConnection(nodes: endpoints, certificates: certs).nodes(), apiKey: key)
            let old = saved.byName.updateValue(connection, forKey: name)
            if use { saved.setDefault(name) }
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
            saved.setDefault(name)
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
            if wasDefault { saved.setDefault(nil) }
            try saved.save()
            print(
                "Removed '\(name)'." + (wasDefault ? " It was the default; choose one with: mneme connection use" : ""))
        }
    }
}

extension StoreConnection {
    /// Returns what to tell the user if this is a default connection that has been changed since.
    func changeOfDefault() throws -> String? {
        guard let former = followedDefault else { return nil }
        let present = try SavedConnections(ProcessInfo.processInfo.environment).defaultName ?? SavedConnections.personal
        guard present != former else { return nil }
        return "The default connection is now '\(present)', but this agent still uses '\(former)'. Restart its client; "
            + "for Codex, also run: codex app-server daemon stop"
    }

    /// Returns where memory commands go.
    /// - Parameter server: Where they look for a server if nothing else is chosen.
    func location(orServerAt server: Endpoint = .default) async -> StoreLocation {
        if let endpoints { return .nodes(endpoints) }
        if name == nil, await PersonalNode.isDefaultStore(server) { return .nodes(server.description) }
        return .personal(directory: PersonalCommand.node.directory.path)
    }

    /// Returns the commands that make `store` the default of commands and agents.
    func commands(toUse store: StoreLocation) -> String {
        guard name == nil, case .nodes(let endpoints) = store else {
            return "mneme connection use \(name ?? SavedConnections.personal)"
        }
        return "mneme connection add server --endpoints \(endpoints.shellWord) --use"
    }

    /// Returns how to make a client's agent use the store of the user's commands.
    func advice(toShare store: StoreLocation, with client: AgentClient, _ entry: ServerEntry) -> String {
        let follow = "mneme mcp install --client \(client) --connection \(SavedConnections.followsDefault)"
        guard name == nil else { return follow }
        let namesStore = entry[.endpoints] != nil || entry[.connection] != nil
        return commands(toUse: store) + (namesStore ? " && \(follow)" : "")
    }
}
