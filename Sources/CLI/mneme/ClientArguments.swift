import ArgumentParser
import Client
import ClusterTools
import Foundation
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

    @Option(name: .long, help: "Timeout of a request in seconds, including retries.")
    var timeout = ClientArguments.defaultTimeout

    @Option(name: .long, help: "API key for the nodes. (env MNEME_API_KEY, MNEME_API_KEY_FILE)")
    var apiKey: String?

    @Option(help: ArgumentHelp("Write only while this lease is held. (env MNEME_LEASE)", valueName: "name/token"))
    var ifLease: String?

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
        try ActiveConnection.choose(connection, endpoints: endpoints)
        // Some commands create further clients, which read the key and the lease from the environment.
        if let apiKey {
            setenv(ClientOptions.keyVariable, apiKey, 1)
            unsetenv(ClientOptions.keyFileVariable)
        }
        if let ifLease {
            guard !ifLease.isEmpty else { throw ValidationError("--if-lease is empty; give NAME/TOKEN") }
            setenv(ClientOptions.leaseVariable, ifLease, 1)
        }
        guard (1...3600).contains(timeout) else {
            throw ValidationError("--timeout must be 1 to 3600 seconds (got \(timeout))")
        }
        do {
            _ = try parsedEndpoints()
        } catch {
            throw ValidationError("\(error)")
        }
    }

    func parsedEndpoints() throws(EndpointError) -> [Endpoint] { try Self.endpoints(endpoints, certs: certs) }

    /// - Parameter endpoints: the value of `--endpoints`, if it was given.
    static func endpoints(_ endpoints: String?, certs: String? = nil) throws(EndpointError) -> [Endpoint] {
        let environment = ProcessInfo.processInfo.environment["MNEME_ENDPOINTS"]
        let text = endpoints ?? environment.flatMap { $0.isEmpty ? nil : $0 } ?? Endpoint.default.description
        return try Endpoint.list(parsing: text, trust: certs.map(ClientTrust.directory) ?? .ofEnvironment)
    }

    /// - Parameter agentID: sent with every request; nil sends none.
    func client(agentID: String? = nil) throws(EndpointError) -> MemoryClient {
        MemoryClient(endpoints: try parsedEndpoints(), options: options(agentID: agentID))
    }

    func options(agentID: String?) -> ClientOptions {
        let milliseconds = Int64(timeout) * 1000
        return ClientOptions(
            agentID: agentID,
            attemptTimeoutMilliseconds: min(10_000, milliseconds), callTimeoutMilliseconds: milliseconds)
    }
}

/// The consistency option of commands that read.
struct ReadArguments: ParsableArguments {
    @Option(name: .long, help: "Read consistency.")
    var consistency: ReadLevel = .linearizable
}

extension ReadLevel: ExpressibleByArgument {}
