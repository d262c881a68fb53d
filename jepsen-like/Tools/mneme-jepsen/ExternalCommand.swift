import ArgumentParser
import Client
import ClusterTools
import Foundation
import Harness
import Posix

/// `mneme-jepsen external`: checks a cluster that the user runs.
struct ExternalCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "external", abstract: "Check a cluster of your own, while you cause the faults.",
        discussion: """
            Runs the workload 'changes' and its checkers on the given nodes, and injects nothing. It writes only below a \
            new namespace, and removes that after a run that passes. Ctrl-C ends the load early, and the checks follow.

            If the cluster requires keys, set MNEME_API_KEY or MNEME_API_KEY_FILE to a key with the role admin in **.
            """)

    @Option(help: "Comma-separated addresses of all nodes, such as a:9077,b:9077,c:9077.")
    var endpoints: String
    @Option(help: "Directory with ca.crt, and with tls.crt and tls.key if needed. Enables TLS. (default: MNEME_CERTS)")
    var certs: String?
    @Option(help: "Duration of the load, in seconds.")
    var seconds = 120
    @OptionGroup var load: LoadOptions
    @Flag(help: "Keep the namespace even if the run passes.")
    var keep = false
    @Option(help: ArgumentHelp("Lie that a proxy tells the clients.", visibility: .hidden))
    var sabotage: String?

    func run() async throws {
        let nodes: [Endpoint]
        do throws(EndpointError) {
            nodes = try Endpoint.list(parsing: endpoints, trust: certs.map(ClientTrust.directory) ?? .ofEnvironment)
        } catch {
            throw ValidationError("--endpoints: \(error)")
        }
        let seed = load.freshSeed()
        var options = load.runOptions(workload: ChangesWorkload().name, faults: [], seed: seed)
        options.endpoints = nodes
        options.seconds = seconds
        options.keepsData = keep
        options.lie = try Selection.lie(sabotage)
        if let certs { options.pathArguments += ["--certs", certs] }
        let key = ClientOptions.environmentKey?.trimmingCharacters(in: .whitespacesAndNewlines)
        if key == nil, ProcessInfo.processInfo.environment[ClientOptions.keyFileVariable]?.isEmpty == false {
            throw ValidationError("the file that \(ClientOptions.keyFileVariable) names cannot be read, or is empty")
        }
        options = try load.claimingDirectory(options, "external-\(seed)")
        defer { RunDirectory.releaseIfEmpty(options.directory) }
        let console = Console()
        let run = ExternalRun(options, key: key == "" ? nil : key) { console.step($0) }
        let (outcome, _) = await SignalTrap.run { () async -> Result<RunResult, HarnessError> in
            do throws(HarnessError) { return .success(try await run.run()) } catch { return .failure(error) }
        }
        try Runner.conclude(try outcome.get(), console: console)
    }
}
