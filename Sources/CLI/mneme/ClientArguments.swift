import ArgumentParser
import Client
import ClusterTools
import Foundation
import PersonalNode
import Posix

/// The options shared by all commands that talk to a node. They may also precede the command name.
struct ClientArguments: ParsableArguments {
    static let agentHelp: ArgumentHelp = "Agent to act as. (env AI_MEMORY_AGENT_ID)"

    @Option(
        name: .long,
        help: ArgumentHelp(
            "Comma-separated nodes, as host:port or http(s)://host:port, tried in order. (env MNEME_ENDPOINTS)",
            valueName: "a,b,c"))
    var endpoints: String?

    @Option(help: ArgumentHelp("A saved connection, or personal. (env MNEME_CONNECTION)", valueName: "name"))
    var connection: String?

    @Option(
        help: ArgumentHelp(
            "Use TLS with ca.crt, tls.crt and tls.key from this directory. (env MNEME_CERTS)", valueName: "dir"))
    var certs: String?

    @Flag(name: .long, help: "Print one line of JSON.")
    var json = false

    static let defaultTimeout = 20
    /// The variables that apply while a command line is parsed. A hook parses its entry's with those of the entry.
    @TaskLocal static var environment = ProcessInfo.processInfo.environment

    @Option(name: .long, help: "Timeout of a request in seconds, including retries.")
    var timeout = ClientArguments.defaultTimeout

    @Option(name: .long, help: "API key for the nodes. (env MNEME_API_KEY, MNEME_API_KEY_FILE)")
    var apiKey: String?

    @Option(help: ArgumentHelp("Write only while this lease is held. (env MNEME_LEASE)", valueName: "name/token"))
    var ifLease: String?

    /// What the options, the environment and the saved connections choose. `validate` sets it.
    var store = StoreConnection()

    private enum CodingKeys: CodingKey { case endpoints, connection, certs, json, timeout, apiKey, ifLease }

    /// Returns what `parse([])` does, in much less time.
    static func withoutOptions() throws -> Self {
        var arguments = Self()
        arguments.endpoints = nil
        arguments.connection = nil
        arguments.certs = nil
        arguments.json = false
        arguments.timeout = defaultTimeout
        arguments.apiKey = nil
        arguments.ifLease = nil
        try arguments.validate()
        return arguments
    }

    mutating func validate() throws {
        guard connection == nil || endpoints == nil else {
            throw ValidationError("give either --endpoints or --connection")
        }
        guard connection != "" else { throw ValidationError("--connection is empty; give the name of a connection") }
        guard ifLease != "" else { throw ValidationError("--if-lease is empty; give NAME/TOKEN") }
        store = try StoreConnection(
            .init(endpoints: endpoints, connection: connection, certificates: certs, apiKey: apiKey, lease: ifLease),
            environment: Self.environment)
        try require("--timeout", timeout, in: 1...3600, "seconds")
        do {
            if store.endpoints != nil { _ = try store.nodes() }
        } catch {
            throw ValidationError("\(error)")
        }
    }

    /// - Parameter agentID: sent with every request; nil sends none.
    func client(agentID: String? = nil) throws(EndpointError) -> MemoryClient {
        MemoryClient(endpoints: try store.nodes(), options: options(agentID: agentID))
    }

    /// Returns a command for the id of a memory, which names the store if this command line did.
    func command(_ words: [String]) -> String {
        (endpoints ?? connection ?? certs == nil ? StoreConnection() : store).command(words)
    }

    func options(agentID: String?) -> ClientOptions {
        store.options(agentID: agentID, timeoutMilliseconds: Int64(timeout) * 1000)
    }
}

extension StoreConnection {
    /// For a command that uses no saved connection: the given nodes, those of the environment, or the default address.
    init(nodes: String?, certificates: String? = nil) throws(ToolError) {
        let inherited = ProcessInfo.processInfo.environment[SavedConnection.endpointsVariable] ?? ""
        if !Self.namesNodes(nodes) {
            do { _ = try StoreConnection().nodes() } catch { throw ToolError(error.description) }
        }
        let endpoints = nodes ?? (inherited.isEmpty ? Endpoint.default.description : inherited)
        try self.init(Flags(endpoints: endpoints, certificates: certificates))
    }

    static func namesNodes(_ flag: String?) -> Bool {
        flag != nil || ProcessInfo.processInfo.environment[SavedConnection.endpointsVariable]?.isEmpty == false
    }
}

/// The consistency option of commands that read.
struct ReadArguments: ParsableArguments {
    @Option(name: .long, help: "Read consistency.")
    var consistency: ReadLevel = .linearizable
}

extension ReadLevel: ExpressibleByArgument {}
