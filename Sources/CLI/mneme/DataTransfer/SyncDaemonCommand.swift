import ArgumentParser
import Client
import ClusterTools
import Foundation
import Import
import PersonalNode
import Posix

/// `mneme sync-daemon`: keeps a cluster in sync with running v0.6.3 nodes.
///
/// Its flags are those of v0.6.3, so `--api-key` is the key for the peers.
struct SyncDaemonCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "sync-daemon",
        abstract: "Sync continuously with v0.6.3 servers.",
        discussion: """
            mneme sync-daemon --peers http://old-a:9077,http://old-b:9077 --endpoints 127.0.0.1:9077,127.0.0.1:9078

            It copies the memories of every namespace in both directions, but no correction or removal. It refuses a \
            Mneme server: to share one memory between your machines, see the guide "Several machines".

            In each cycle it pulls from every peer and then pushes to it, until Ctrl-C. The --state file records which \
            version of each memory was sent to each cluster and peer. Keep that file, so that a restart neither \
            repeats work nor brings back deleted memories. Certificates of HTTPS peers are verified \
            unless --insecure-skip-server-verify is given.
            """)

    @Option(
        help: ArgumentHelp("Comma-separated base URLs of the v0.6.3 nodes.", valueName: "http://a:9077,http://b:9077"))
    var peers = ""
    @Option(help: "Seconds between sync cycles, at least 1.")
    var interval = 2
    @Option(help: "Rows per request, at least 1.")
    var batchSize = 500
    @Option(help: "Key sent to the peers as X-API-Key. The cluster's key is read from MNEME_API_KEY.")
    var apiKey: String?
    @Option(help: ArgumentHelp("Client certificate (PEM) presented to HTTPS peers.", valueName: "file"))
    var clientCert: String?
    @Option(help: ArgumentHelp("Private key (PEM) for --client-cert.", valueName: "file"))
    var clientKey: String?
    @Option(help: ArgumentHelp("CA certificate (PEM) used to verify HTTPS peers.", valueName: "file"))
    var caCert: String?
    @Flag(help: "Do not verify the certificates of HTTPS peers; requires --client-cert and --client-key.")
    var insecureSkipServerVerify = false
    @Option(help: ArgumentHelp("File that records sync progress.", valueName: "file"))
    var state = "mneme-sync.state"
    @Option(help: "Comma-separated nodes of the cluster, as host:port. (env MNEME_ENDPOINTS)")
    var endpoints: String?
    @Option(help: "Agent id of this daemon on both sides; mneme-sync by default. (env AI_MEMORY_AGENT_ID)")
    var agentId: String?

    func validate() throws {
        guard (clientCert == nil) == (clientKey == nil) else {
            throw ValidationError("--client-cert and --client-key are required together")
        }
        do { _ = try StoreConnection(nodes: endpoints).nodes() } catch { throw ValidationError("\(error)") }
    }

    func run() async throws {
        do {
            let daemon = try SyncDaemon(try options()) { Console.error("mneme sync-daemon: \($0)") }
            guard let refused = await SignalTrap.run({ await daemon.run() }).0 else { return }
            throw ToolError(
                """
                \(refused) is a Mneme store, which would get every namespace and no correction. To share all memories, \
                start both with `mneme serve --quorum-peers URL`. To copy some, use `mneme export` and `mneme import`
                """)
        } catch let error as ToolError {
            Console.error(block: "Error: \(error)")
            throw ExitCode(ExitStatus.failure)
        }
    }

    private func options() throws -> SyncDaemon.Options {
        let store = try StoreConnection(.init(endpoints: endpoints))
        let environment = ProcessInfo.processInfo.environment
        var options = SyncDaemon.Options(
            peers: try SyncPeer.list(parsing: peers), endpoints: try store.nodes(),
            stateFile: state)
        options.cluster = store.options()
        options.apiKey = apiKey
        options.refusesMnemePeers = true
        options.interval = .seconds(max(1, interval))
        options.batchSize = max(1, batchSize)
        options.certificateFile = clientCert
        options.keyFile = clientKey
        options.caFile = caCert
        options.verifiesServers = !insecureSkipServerVerify
        if let name = [agentId, environment["AI_MEMORY_AGENT_ID"]].compactMap({ $0 }).first(where: { !$0.isEmpty }) {
            try CallerIdentity.validate(name)
            options.agentID = name
        }
        return options
    }
}
