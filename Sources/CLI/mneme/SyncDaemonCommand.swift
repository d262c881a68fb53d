import ArgumentParser
import Client
import ClusterTools
import Foundation
import Import
import Posix

/// `mneme sync-daemon` keeps a cluster in step with running nodes of v0.6.3.
///
/// Its flags are those of v0.6.3, so here `--api-key` is the key for the peers.
struct SyncDaemonCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "sync-daemon",
        abstract: "Keep the cluster and nodes of v0.6.3 at the same memories.",
        discussion: """
            mneme sync-daemon --peers http://old-a:9077,http://old-b:9077 --endpoints 127.0.0.1:9077,127.0.0.1:9078

            Every few seconds it reads what each peer has, then tells it what the cluster has, until Ctrl-C. The file
            --state remembers which version of each memory went where, for each cluster and peer address: keep it, and a
            restart sends nothing twice and brings back nothing that was deleted. Deletions themselves are not carried over.
            Certificates of https peers are always checked, but for --insecure-skip-server-verify.
            """)

    @Option(help: ArgumentHelp("Base addresses of the v0.6.3 nodes.", valueName: "http://a:9077,http://b:9077"))
    var peers = ""
    @Option(help: "Seconds between two cycles, at least 1.")
    var interval = 2
    @Option(help: "Rows asked for and sent at once, at least 1.")
    var batchSize = 500
    @Option(help: "Sent to the peers as X-API-Key; that of the cluster is MNEME_API_KEY.")
    var apiKey: String?
    @Option(help: ArgumentHelp("PEM file of the certificate shown to https peers.", valueName: "file"))
    var clientCert: String?
    @Option(help: ArgumentHelp("PEM file of its key.", valueName: "file"))
    var clientKey: String?
    @Option(help: ArgumentHelp("PEM file of an authority that https peers are trusted by.", valueName: "file"))
    var caCert: String?
    @Flag(help: "Speak to https peers whatever certificate they show; only with --client-cert and --client-key.")
    var insecureSkipServerVerify = false
    @Option(help: ArgumentHelp("Where progress is kept.", valueName: "file"))
    var state = "mneme-sync.state"
    @Option(help: "Comma list of the cluster's nodes, host:port. (env MNEME_ENDPOINTS)")
    var endpoints: String?
    @Option(help: "Name of this daemon for both sides; mneme-sync unless given. (env AI_MEMORY_AGENT_ID)")
    var agentId: String?

    func validate() throws {
        guard (clientCert == nil) == (clientKey == nil) else {
            throw ValidationError("--client-cert and --client-key are required together")
        }
        do { _ = try ClientArguments.endpoints(endpoints) } catch { throw ValidationError("\(error)") }
    }

    func run() async throws {
        do {
            let daemon = try SyncDaemon(try options()) { Console.error("mneme sync-daemon: \($0)") }
            _ = await SignalTrap.run { await daemon.run() }
        } catch let error as ToolError {
            Console.error(block: "Error: \(error)")
            throw ExitCode(ExitStatus.failure)
        }
    }

    private func options() throws -> SyncDaemon.Options {
        let environment = ProcessInfo.processInfo.environment
        var options = SyncDaemon.Options(
            peers: try SyncPeer.list(parsing: peers), endpoints: try ClientArguments.endpoints(endpoints),
            stateFile: state)
        options.clusterAPIKey = environment["MNEME_API_KEY"]
        options.apiKey = apiKey
        options.interval = .seconds(max(1, interval))
        options.batchSize = max(1, batchSize)
        options.certificateFile = clientCert
        options.keyFile = clientKey
        options.authorityFile = caCert
        options.verifiesServers = !insecureSkipServerVerify
        if let name = [agentId, environment["AI_MEMORY_AGENT_ID"]].compactMap({ $0 }).first(where: { !$0.isEmpty }) {
            try CallerIdentity.validate(name)
            options.agentID = name
        }
        return options
    }
}
