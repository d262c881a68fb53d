import Client
import ClusterTools
import Foundation
import JSON
import NIOCore
import Posix
import SocketOwner
import TextFormats

/// The store of a command, and what the command may send to it.
///
/// **A key travels with the endpoints that it belongs to, in this one value.** Clients get it, and child processes get its
/// `environment`.
public struct StoreConnection: Equatable, Sendable {
    /// The options of a command line.
    public struct Flags: Sendable {
        public var endpoints: String?
        public var connection: String?
        public var certificates: String?
        public var apiKey: String?
        public var lease: String?

        public init(
            endpoints: String? = nil, connection: String? = nil, certificates: String? = nil, apiKey: String? = nil,
            lease: String? = nil
        ) {
            self.endpoints = endpoints
            self.connection = connection
            self.certificates = certificates
            self.apiKey = apiKey
            self.lease = lease
        }
    }

    /// The variables from which a connection is chosen.
    public static let variables = [
        SavedConnection.endpointsVariable, SavedConnections.variable, ClientTrust.variable, ClientOptions.keyVariable,
        ClientOptions.keyFileVariable,
    ]

    /// A saved connection or `personal`. It is nil if endpoints were given, or there is no default.
    public private(set) var name: String?
    /// The default connection, if the command named no store.
    public private(set) var followedDefault: String?
    /// Comma-separated nodes, or nil for the store on this machine.
    public private(set) var endpoints: String?
    public private(set) var certificates: String?
    public private(set) var apiKey: String?
    public private(set) var apiKeyFile: String?
    public private(set) var lease: String?
    private var saved: SavedConnection?
    /// Set if the key is a saved one. A key that the user gives has none, even if it equals a saved one.
    private var keyScope: SavedKeyScope?

    public static let personal = StoreConnection(name: SavedConnections.personal)

    public init() {}
    private init(name: String) { self.name = name }

    /// Chooses the first of `--endpoints`, `--connection`, `MNEME_ENDPOINTS`, `MNEME_CONNECTION` and the default.
    /// - Parameter readSaved: It is called only if a saved connection may apply.
    public init(
        _ flags: Flags, environment: [String: String], readSaved: () throws(ToolError) -> SavedConnections
    ) throws(ToolError) {
        let value = { (variable: String) in environment[variable].flatMap { $0.isEmpty ? nil : $0 } }
        endpoints = flags.endpoints ?? value(SavedConnection.endpointsVariable)
        certificates = value(ClientTrust.variable)
        apiKey = environment[ClientOptions.keyVariable]
        apiKeyFile = value(ClientOptions.keyFileVariable)
        keyScope = SavedKeyScope(environment: environment)
        if flags.connection != nil || endpoints == nil {
            try choose(flags.connection ?? value(SavedConnections.variable), among: try readSaved(), environment)
        }
        certificates = flags.certificates ?? certificates
        if keyScope?.allows(endpoints ?? "", trust: trust) == false { useSavedKey() }
        if flags.apiKey != nil { keyScope = nil }
        if apiKey?.allSatisfy(\.isWhitespace) == false || flags.apiKey != nil { apiKeyFile = nil }
        apiKey = flags.apiKey ?? (apiKeyFile == nil ? apiKey : nil)
        lease = flags.lease ?? value(ClientOptions.leaseVariable)
    }

    /// Uses this process's variables and the user's saved connections.
    public init(_ flags: Flags, environment: [String: String] = ProcessInfo.processInfo.environment) throws(ToolError) {
        try self.init(flags, environment: environment) { () throws(ToolError) in try SavedConnections(environment) }
    }

    private mutating func choose(
        _ named: String?, among connections: SavedConnections, _ environment: [String: String]
    ) throws(ToolError) {
        if named == nil || named == SavedConnections.followsDefault {
            followedDefault = connections.defaultName ?? SavedConnections.personal
        }
        guard let wanted = connections.resolving(named) else { return }
        saved = try connections.connection(named: wanted)
        // The key and the certificates in the environment belong to the endpoints in it.
        let keepsOwn = endpoints == nil
        let keyFile = keepsOwn ? apiKeyFile : nil
        // Entries of earlier releases mask the shell's endpoints and key, but not its key file.
        if keyFile != nil, environment[SavedConnection.endpointsVariable] == "", apiKey == "",
            environment[SavedConnections.variable] == wanted
        {
            throw ToolError(
                "cannot tell whether \(ClientOptions.keyFileVariable) comes from the agent's entry or from the "
                    + "shell; run `mneme mcp install` again, or unset the empty \(ClientOptions.keyVariable)")
        }
        name = wanted
        endpoints = saved?.endpoints
        certificates = (keepsOwn ? certificates : nil) ?? saved?.certificates
        apiKeyFile = keyFile
        if keepsOwn, apiKey?.isEmpty == false { return }
        apiKey = nil
        keyScope = nil
        if keyFile == nil { useSavedKey() }
    }

    private mutating func useSavedKey() {
        apiKey = saved?.apiKey
        keyScope = saved.flatMap { saved in saved.apiKey.map { SavedKeyScope(key: $0, endpoints: saved.endpoints) } }
    }

    /// Returns the same store with another key.
    public func using(apiKey: String) -> StoreConnection {
        var other = self
        other.apiKey = apiKey
        other.apiKeyFile = nil
        other.keyScope = nil
        return other
    }

    // MARK: Clients

    public var trust: ClientTrust? { certificates.map(ClientTrust.directory) }

    /// Returns the named nodes, or else the default address, unless another person listens there.
    public func nodes() throws(EndpointError) -> [Endpoint] {
        if endpoints == nil, Endpoint.default.belongsToAnotherPerson {
            throw EndpointError(
                text: Endpoint.default.description,
                reason: "another user listens there; to use that server, name it with --endpoints")
        }
        return try Endpoint.list(parsing: endpoints ?? Endpoint.default.description, trust: trust)
    }

    public func options(agentID: String? = nil, timeoutMilliseconds: Int64 = 20_000) -> ClientOptions {
        // Each request reads the file again, and reports it if that fails.
        let key = apiKey ?? apiKeyFile.flatMap { try? APIKeyFile.key(at: $0) }
        var options = ClientOptions(
            agentID: agentID, apiKey: key, attemptTimeoutMilliseconds: min(10_000, timeoutMilliseconds),
            callTimeoutMilliseconds: timeoutMilliseconds)
        options.apiKeyFile = apiKeyFile
        options.ifLease = lease
        return options
    }

    // MARK: Other processes

    /// The variables that make a child use this connection. Nil removes a variable.
    public var environment: [String: String?] {
        var variables: [String: String?] = [
            SavedConnection.endpointsVariable: endpoints, ClientTrust.variable: absoluteCertificates,
            ClientOptions.keyVariable: apiKey, ClientOptions.keyFileVariable: apiKeyFile,
            ClientOptions.leaseVariable: lease, SavedKeyScope.variable: keyScope?.text,
        ]
        if let name { variables[SavedConnections.variable] = name }
        return variables
    }

    /// The options that select this store in any directory, without a key.
    public var arguments: [String] {
        let store = name.map { ["--connection", $0] } ?? endpoints.map { ["--endpoints", $0] } ?? []
        return store
            + (absoluteCertificates.flatMap { certificates == saved?.certificates ? nil : ["--certs", $0] } ?? [])
    }

    /// Returns a command of `mneme` for this store that is safe to paste. It never has a secret.
    public func command(_ words: [String]) -> String {
        let end = words.firstIndex(of: "--") ?? words.endIndex
        return (["mneme"] + words[..<end] + arguments + words[end...]).shellCommand
    }

    private var absoluteCertificates: String? { certificates.map { URL(fileURLWithPath: $0).path } }
}

extension Endpoint {
    /// Whether this is a port of this machine on which another person listens. Only a command that names it may use it.
    public var belongsToAnotherPerson: Bool {
        // It fails for a host name, which a user has named.
        guard let address = try? SocketAddress(ipAddress: host, port: port), address.isLoopback else { return false }
        return SocketOwner(ofListenerAt: address)?.isAnotherPerson == true
    }
}
