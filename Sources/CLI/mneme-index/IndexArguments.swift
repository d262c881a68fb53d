// The options that name the two sides: the database and the cluster.

import ArgumentParser
import Client
import Foundation
import PersonalNode
import SharedIndex

/// The options of every command. Those for the cluster mean the same as in `mneme`.
struct IndexArguments: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The database, as a libpq URL or key=value string. Put its password in PGPASSWORD or ~/.pgpass. "
                + "(env MNEME_INDEX_POSTGRES)", valueName: "url"))
    var postgres: String?

    @Option(
        help: ArgumentHelp(
            "Comma-separated nodes, as host:port or http(s)://host:port, tried in order. (env MNEME_ENDPOINTS)",
            valueName: "a,b,c"))
    var endpoints: String?

    @Option(help: ArgumentHelp("A connection that mneme has saved. (env MNEME_CONNECTION)", valueName: "name"))
    var connection: String?

    @Option(
        help: ArgumentHelp(
            "Use TLS with ca.crt, tls.crt and tls.key from this directory. (env MNEME_CERTS)", valueName: "dir"))
    var certs: String?

    @Option(help: "API key for the nodes. (env MNEME_API_KEY, MNEME_API_KEY_FILE)")
    var apiKey: String?

    @Option(help: "The database's region. Subtrees bound to other regions are left out. (env MNEME_INDEX_REGION)")
    var region: String?

    @Option(help: "Seconds to wait for a node, or for the index to catch up.")
    var timeout = 20

    func validate() throws {
        guard connection == nil || endpoints == nil else {
            throw ValidationError("give either --endpoints or --connection")
        }
        guard (1...3600).contains(timeout) else {
            throw ValidationError("--timeout must be 1 to 3600 seconds (got \(timeout))")
        }
    }

    func address() throws -> DatabaseAddress {
        guard let text = postgres ?? variable("MNEME_INDEX_POSTGRES"), !text.isEmpty else {
            throw IndexError.permanent(
                "no database is named; give --postgres postgresql://USER@HOST/DATABASE, or set MNEME_INDEX_POSTGRES")
        }
        return try DatabaseAddress(text)
    }

    func database(writes: Bool) throws -> Database { try Database(address(), writes: writes) }

    func feed() throws -> Feed {
        do {
            let environment = ProcessInfo.processInfo.environment.filter { !$0.value.allSatisfy(\.isWhitespace) }
            let flags = StoreConnection.Flags(
                endpoints: endpoints, connection: connection, certificates: certs, apiKey: apiKey)
            let store = try StoreConnection(flags, environment: environment)
            guard store.name != SavedConnections.personal else {
                throw IndexError(
                    "the personal node cannot be indexed; start one with `mneme serve`, and give --endpoints")
            }
            let options = store.options(timeoutMilliseconds: Int64(timeout) * 1000)
            return Feed(
                MemoryClient(endpoints: try store.nodes(), options: options),
                region: region ?? variable("MNEME_INDEX_REGION"))
        } catch {
            throw IndexError.permanent(DatabaseAddress.redacting([endpoints ?? ""], in: "\(error)"))
        }
    }
}
