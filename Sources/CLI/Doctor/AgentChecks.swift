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

    /// - Parameter environment: The shell's variables, without those of a saved connection.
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
            var started = entry
            // The shell's key and certificates belong to its endpoints, if it has any.
            if environment[SavedConnection.endpointsVariable, default: endpoints] == endpoints {
                started.environment.merge(environment.filter { !withheld.contains($0.key) }) { own, _ in own }
            }
            let saved = try SavedConnections(environment.merging(entry.environment) { $1 })
            let name = entry[.endpoints] == nil ? saved.resolving(entry[.connection]) : nil
            let store = try Self.store(at: endpoints, of: started, name.flatMap { saved.byName[$0] })
            await check(
                store, of: client, flags: name.map { "--connection \($0)" } ?? "--endpoints \(endpoints.shellWord)")
        }
    }

    private static func store(
        at endpoints: String, of entry: ServerEntry, _ saved: SavedConnection?
    ) throws -> StoreClient {
        var options = ClientOptions(
            apiKey: entry[.apiKey] ?? saved?.apiKey, attemptTimeoutMilliseconds: timeoutMilliseconds / 3,
            callTimeoutMilliseconds: timeoutMilliseconds)
        options.apiKeyFile =
            entry.hasKey && entry[.apiKey] == nil ? entry.environment[ClientOptions.keyFileVariable] : nil
        let trust = (entry[.certificates] ?? saved?.certificates).map(ClientTrust.directory)
        return StoreClient(endpoints: try Endpoint.list(parsing: endpoints, trust: trust), options: options)
    }

    private mutating func check(_ store: StoreClient, of client: AgentClient, flags: String) async {
        do {
            _ = try await store.agentOfKey()
            stores.append(.nodes(store, flags: flags))
        } catch let refused as ErrorResponse where [401, 403].contains(refused.status) {
            let advice =
                "replace the key of its saved connection with mneme connection add, or give it one of its own: "
                + "mneme mcp install --client \(client) --api-key KEY"
            findings.append(
                .problem(.agent, "the store of \(client) refuses its key (HTTP status \(refused.status))", advice))
        } catch {
            findings.append(.warning(.agent, "\(client) cannot reach its store: \(error)", "mneme doctor \(flags)"))
        }
    }
}
