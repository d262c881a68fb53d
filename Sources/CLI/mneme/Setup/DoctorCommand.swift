import ArgumentParser
import Client
import ClusterTools
import Doctor
import Embedding
import Foundation
import MCPRelay
import PersonalNode
import Posix
import Version

/// `mneme doctor`: diagnoses this machine and running nodes, and suggests fixes.
struct DoctorCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "doctor",
        abstract: "Diagnose problems and suggest fixes.",
        discussion: """
            mneme doctor
            mneme doctor --data-dir /var/lib/mneme --port 9077
            mneme doctor --endpoints 10.0.0.1:9077,10.0.0.2:9077,10.0.0.3:9077

            It checks file limits, clocks, disks, the log of a stopped node, ports, certificates, versions, members, the
            embedding model's files or endpoint, and ports that are open without keys. It changes nothing and starts no
            node. The exit code is 1 if it finds a problem, and 0 if it finds none, or only warnings.
            """)
    private static let defaultDirectory = "./mneme-data"

    @Option(
        name: .customLong("data-dir"),
        help:
            "Data directory to check. (default without endpoints: ./mneme-data and your personal node's, if they exist)"
    )
    var dataDirectory: String?
    @Option(help: "Address of the node to check, if no endpoints are given.")
    var host = Endpoint.default.host
    @Option(help: "Port of that node.")
    var port = Endpoint.default.port
    @Flag(help: "Also exit with 1 if there are warnings.")
    var strict = false
    @OptionGroup var client: ClientArguments

    func validate() throws {
        try require("--port", port, in: 1...65_535)
    }

    func run() async throws {
        let areNamed = client.store.endpoints != nil
        let trust = client.store.trust
        let server = Endpoint(host: host.trimmingCharacters(in: ["[", "]"]), port: port, trust: trust)
        let isPassedOver = port == Endpoint.default.port && server.belongsToAnotherPerson
        let local = isPassedOver ? PersonalCommand.node.directory.endpoint : server
        let nodes = MemoryClient(
            endpoints: areNamed ? try client.store.nodes() : [local], options: client.options(agentID: nil))
        var examination = Examination(nodes, expectsNodes: areNamed, version: productVersion)
        examination.directories = dataDirectory.map { [$0] } ?? (areNamed ? [] : Self.defaultDirectories)
        examination.lacksModel = !areNamed && ModelOffer.isModelMissing
        let environment = ProcessInfo.processInfo.environment
        if environment["MNEME_EMBEDDINGS"] != "off" {
            examination.modelFolders = ModelFolders(environment: environment)
        }
        if case .directory(let path) = trust { examination.certificates = path }
        if client.endpoints == nil, client.connection == nil, dataDirectory == nil {
            examination.otherStores = await Self.otherStores(than: client.store, orServerAt: server)
            examination.agentEnvironment = environment
        }
        if examination.agentEnvironment != nil || client.connection == SavedConnections.personal {
            examination.personal = PersonalCommand.node.directory
        }
        examination.store =
            areNamed ? client.store : try StoreConnection(nodes: local.description, certificates: client.certs)

        let progress = ProgressLine()
        progress.show("checking")
        let diagnosis = await examination.run()
        progress.finish()
        let usesColor = SystemText.isTerminal(1) && environment["NO_COLOR", default: ""].isEmpty
        if client.json {
            print(diagnosis.document.text)
        } else {
            Console.write(styled: diagnosis.text(usesColor: usesColor) + "\n")
        }
        if diagnosis.count(.problem) > 0 || (strict && diagnosis.count(.warning) > 0) {
            throw ExitCode(ExitStatus.failure)
        }
    }

    /// Finds the agents whose store is not that of the user's commands, and a personal node that a server hides.
    private static func otherStores(
        than commands: StoreConnection, orServerAt server: Endpoint
    ) async -> [(text: String, advice: String)] {
        let environment = ProcessInfo.processInfo.environment
        let own = await commands.location(orServerAt: server)
        var found = [(text: String, advice: String)]()
        for client in AgentClient.allCases {
            do {
                guard let entry = try ClientFile(client, path: client.paths(environment)[0]).entry() else { continue }
                let store = try StoreLocation(of: entry, environment)
                if case .unknown = store, entry.intermediary == nil {
                    found.append(
                        ("\(client) uses \(store)", "mneme mcp install --client \(client) --connection default"))
                }
                guard store.isApart(from: own) else { continue }
                let advice = commands.advice(toShare: own, with: client, entry)
                found.append(("\(client) uses \(store), but your commands use \(own)", advice))
            } catch {
                found.append(("cannot tell which store \(client) uses: \(error)", "correct that file"))
            }
        }
        let personal = PersonalCommand.node.directory.path
        if found.isEmpty, commands.endpoints == nil, case .nodes = own, access(personal + "/data", F_OK) == 0 {
            let text = "`mneme mcp` uses your personal node in \(personal), but your commands use \(own)"
            found.append((text, commands.commands(toUse: own)))
        }
        return found
    }

    /// The default data directories that exist, or else the one that `mneme serve` would create.
    private static var defaultDirectories: [String] {
        let candidates: [String] = [defaultDirectory, PersonalCommand.node.directory.path + "/data"]
        let found = candidates.filter { FileManager.default.fileExists(atPath: $0) }
        return found.isEmpty ? [defaultDirectory] : found
    }
}
