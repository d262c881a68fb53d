// Options that every command of a client takes, and that may also stand before the command.

import ArgumentParser
import Client
import ClusterTools
import Foundation
import Posix

struct ClientArguments: ParsableArguments {
    @Option(
        name: .long,
        help: ArgumentHelp(
            "Comma list of nodes, host:port or http(s)://host:port, tried in order. (env MNEME_ENDPOINTS)",
            valueName: "a,b,c"))
    var endpoints: String?

    @Option(
        help: ArgumentHelp("Speak TLS with the ca.crt, tls.crt and tls.key here. (env MNEME_CERTS)", valueName: "dir"))
    var certs: String?

    @Flag(name: .long, help: "One line of JSON on standard output.")
    var json = false

    @Option(name: .long, help: "Seconds that all attempts of a call may take together.")
    var timeout = 20

    @Option(name: .long, help: "API key of the nodes. (env MNEME_API_KEY)")
    var apiKey: String?

    mutating func validate() throws {
        // The tools behind some commands make their own clients, which all take the key from here.
        if let apiKey { setenv(ClientOptions.keyVariable, apiKey, 1) }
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

    /// - Parameter endpoints: as given on the command line, if they were.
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

/// How fresh a read must be.
struct ReadArguments: ParsableArguments {
    @Option(name: .long, help: "linearizable, lease or stale.")
    var consistency: ReadLevel = .linearizable
}

extension ReadLevel: ExpressibleByArgument {}

/// Lets options of the whole program stand before the command, as in `mneme --json store …`.
enum ArgumentOrder {
    private static let flags: Set<String> = ["--json"]
    private static let options: Set<String> = [
        "--endpoints", "--agent-id", "--timeout", "--api-key", "--db", "--certs",
    ]
    /// Commands that only hold others: their options belong behind the second word.
    private static let groups: Set<String> = ["cluster", "drill", "log", "help", "personal", "keys", "signers"]

    static func globalsBehindCommand(_ arguments: [String]) -> [String] {
        var globals: [String] = []
        var rest = arguments[...]
        while let word = rest.first {
            if flags.contains(word) || options.contains(where: { word.hasPrefix($0 + "=") }) {
                globals.append(word)
                rest = rest.dropFirst()
            } else if options.contains(word), rest.count >= 2 {
                globals += rest.prefix(2)
                rest = rest.dropFirst(2)
            } else {
                break
            }
        }
        guard !globals.isEmpty, let command = rest.first else { return arguments }
        let hasSubcommand = ["mcp", "backup"].contains(command) && rest.dropFirst().first?.hasPrefix("-") == false
        let words = rest.prefix(hasSubcommand || groups.contains(command) ? 2 : 1)
        return Array(words) + globals + rest.dropFirst(words.count)
    }
}

/// Output of the memory commands.
enum Output {
    /// One line of canonical JSON.
    static func json(_ text: String) { print(text) }

    static var memoryText: MemoryText {
        MemoryText(now: Int64(Date().timeIntervalSince1970), usesColor: SystemText.isTerminal(1))
    }
}
