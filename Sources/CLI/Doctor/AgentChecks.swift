import Client
import ClusterTools
import JSON
import MCPRelay
import PersonalNode
import Posix
import Projects
import StoreAccess

/// Checks that the user's agents can use their stores and hooks.
struct AgentChecks {
    private static let timeoutMilliseconds: Int64 = 5_000

    private(set) var findings: [Finding] = []
    /// The stores of the agents, except those that do not answer.
    private(set) var stores: [CaptureChecks.Store] = []

    /// - Parameter environment: The shell's variables.
    init(_ environment: [String: String]) async {
        for client in AgentClient.allCases {
            do { try await check(client, environment) } catch {
                findings.append(.warning(.agent, "cannot check \(client): \(error)", "correct its configuration"))
            }
        }
        if let failure = Checkout().gitFailure {
            findings.append(.warning(.agent, "agents get no memories in this directory", failure))
        }
    }

    private mutating func check(_ client: AgentClient, _ environment: [String: String]) async throws {
        let file = ClientFile(client, path: client.paths(environment)[0])
        // A disabled entry needs no check, and one that cannot be read has a finding about its store.
        guard let (entry, withheld) = try? file.startedEntry(environment, in: []) else { return }
        if client == .codex, let path = client.hooksPath(environment) {
            let events = try ClientFile(client, path: path).unapprovedHooks(in: file)
            let text = "codex skips Mneme's hooks for \(events.joined(separator: ", ")), which are not approved"
            if !events.isEmpty { findings.append(.warning(.agent, text, "start codex, and approve them with /hooks")) }
        }
        switch try StoreLocation(of: entry, environment) {
        case .unknown: break
        case .personal(let directory): stores.append(.personal(PersonalDirectory(path: directory)))
        case .nodes(let endpoints):
            // The shell's key and certificates belong to its endpoints, if it has any.
            let isShared = environment[SavedConnection.endpointsVariable, default: endpoints] == endpoints
            let hidden = [SavedConnection.endpointsVariable, SavedConnections.variable]
            let inherited = environment.filter {
                !hidden.contains($0.key) && !withheld.contains($0.key) && (isShared || !$0.key.hasPrefix("MNEME_"))
            }
            let flags = StoreConnection.Flags(
                endpoints: entry[.endpoints], connection: entry[.endpoints] == nil ? entry[.connection] : nil,
                certificates: entry[.certificates], apiKey: entry[.apiKey])
            let connection = try StoreConnection(flags, environment: inherited.merging(entry.environment) { $1 })
            try await check(connection, of: client)
        }
    }

    private mutating func check(_ connection: StoreConnection, of client: AgentClient) async throws {
        var options = connection.options(timeoutMilliseconds: Self.timeoutMilliseconds)
        options.attemptTimeoutMilliseconds = Self.timeoutMilliseconds / 3
        let store = StoreClient(endpoints: try connection.nodes(), options: options)
        do {
            _ = try await store.agentOfKey()
            stores.append(.nodes(store, connection))
        } catch let refused as ClientError where [401, 403].contains(refused.status) {
            let advice =
                "replace the key of its saved connection with mneme connection add, or give it one of its own: "
                + "mneme mcp install --client \(client) --api-key KEY"
            findings.append(
                .problem(.agent, "the store of \(client) refuses its key (HTTP status \(refused.status ?? 0))", advice))
        } catch {
            findings.append(
                .warning(.agent, "\(client) cannot reach its store: \(error)", connection.command(["doctor"])))
        }
    }
}
