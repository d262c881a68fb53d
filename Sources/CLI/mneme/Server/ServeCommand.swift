import ArgumentParser
import Client
import ClusterTools
import Foundation
import JSON
import Logging
import PersonalNode
import Server

/// `mneme serve`: runs one node. Without flags it is a single-node cluster in ./mneme-data.
struct ServeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "serve",
        abstract: "Run a server node.",
        discussion: """
            Without flags: a single node in ./mneme-data on http://127.0.0.1:9077, which serves only you and root.

            Examples:
              mneme serve
              mneme serve --data-dir /var/lib/mneme --port 9077
              mneme serve --node-id 1 --cluster-id prod --data-dir n1 --port 9077 \\
                --peer 1=127.0.0.1:9177 --peer 2=127.0.0.1:9178 --peer 3=127.0.0.1:9179

            Give every initial member a --peer flag for each initial member, including itself. They are saved in the \
            data directory, so a restart needs only --data-dir. Further nodes join a running cluster with --join:
              mneme serve --join http://127.0.0.1:9077 --data-dir n4 --port 9080 --raft-port 9180
              mneme serve --join http://127.0.0.1:9077 --data-dir n5 --port 9081 --raft-port 9181 --replaces 2

            With --discover beside --peer, the same command line bootstraps the cluster, joins it or resumes.

            The exit code is 0 if the cluster removes the node, 78 if the cluster rejects it or a setting cannot \
            work, and 70 if its disk fails. Nodes on several machines need --certs; see `mneme certs create`.
            """)

    @Option(name: .customLong("data-dir"), help: "Directory for the log and database; created if missing.")
    var dataDirectory = "./mneme-data"
    @Option(help: "Address for HTTP clients.")
    var host = "127.0.0.1"
    @Option(help: "Port for HTTP clients; 0 picks a free one.")
    var port = 9077
    @OptionGroup(title: "TLS and browsers") var transport: TransportFlags
    @OptionGroup(title: "Load balancers and connections") var listener: ListenerFlags
    @Option(
        help:
            """
            Id of this node, at least 1. Never reuse the id of a node whose data is lost. (default: 1, or the next \
            free id)
            """
    )
    var nodeID: UInt64?
    @Option(help: "Name of the cluster, the same on all its nodes. (default: mneme)")
    var clusterID: String?
    @Option(
        name: .customLong("peer"),
        help: "An initial member as ID=HOST:PORT of its Raft listener; repeat for each member.")
    var peers: [String] = []
    @Option(help: "Port for Raft connections. (default: this node's port in --peer)")
    var raftPort: Int?
    @Option(help: "Address to listen on for Raft connections. (default: the address that other nodes connect to)")
    var raftHost: String?
    @Option(help: ArgumentHelp("Join a running cluster through these nodes.", valueName: "http://a,b"))
    var join: String?
    @Option(
        help: "HOST:PORT at which other nodes reach this one. Use it with --join, or after the address has changed.")
    var advertise: String?
    @Option(help: "With --join: leader priority, 0 to 255; the available voter with the highest leads. (default: 100)")
    var priority: UInt8?
    @Option(help: "With --join: the voter to remove once this node votes.")
    var replaces: UInt64?
    @Flag(help: "With --join: stay a learner until promoted.")
    var learner = false
    @OptionGroup(title: "Containers and supervisors") var discoveryFlags: DiscoveryFlags
    @OptionGroup(title: "Regions and fleets") var site: SiteFlags
    @Flag(help: "Serve reads under the leader lease. Set it on all nodes; it requires bounded clock drift.")
    var leaseReads = false
    @Option(help: "Seconds between removals of expired memories, 1 to 86400.")
    var gcInterval: Int64 = 1_800
    @Flag(help: "Delete expired and forgotten memories instead of archiving them.")
    var noArchiveOnGc = false
    @Option(help: "Purge archived memories that are older than this many days. (default: keep them)")
    var archiveMaxDays: Int64?
    @Option(
        help: """
            Name or directory of the embedding model; see `mneme model list`. \
            (default: $MNEME_MODEL_DIR, $MNEME_MODEL, or ~/.cache/mneme/model if it is there)
            """)
    var model: String?
    @Flag(help: "Use keyword recall only, even if a model is available.")
    var noEmbeddings = false
    @OptionGroup(title: "Reranking") var reranker: RerankFlags
    @OptionGroup(title: "Federation with v0.6.3 peers") var federation: FederationFlags
    @OptionGroup(title: "Authentication") var keys: AuthFlags
    @Flag(help: "Exit when the parent process exits.")
    var exitWithParent = false
    @Option(help: "Log level: trace, debug, info, notice, warning, error or critical.")
    var logLevel = "info"
    @Option(help: ArgumentHelp("Bytes of one log segment.", visibility: .hidden))
    var segmentBytes = 64 << 20
    @Option(help: ArgumentHelp("Bytes of applied entries between two checkpoints.", visibility: .hidden))
    var checkpointBytes = 64 << 20
    @Option(help: ArgumentHelp("Entries kept in the log below a checkpoint.", visibility: .hidden))
    var keepEntries = 20_000
    @Option(
        help: """
            Milliseconds without a leader before an election, at least 50; each wait is 1 to 2 times it. Set it on all \
            nodes, to at least three round trips between voters.
            """)
    var electionTimeoutMs: UInt64 = 500

    func validate() throws {
        guard Logger.Level(rawValue: logLevel) != nil else {
            throw ValidationError(
                "--log-level '\(logLevel)' is not one of trace debug info notice warning error critical")
        }
        try require("--gc-interval", gcInterval, in: 1...86_400, "seconds")
        try require("--archive-max-days", archiveMaxDays, in: 1...36_500)
        guard listener.probePort != port else { throw ValidationError("--probe-port must differ from --port") }
        guard electionTimeoutMs >= 50 else { throw ValidationError("--election-timeout-ms must be at least 50") }
        guard join == nil || discoveryFlags.discover == nil else {
            throw ValidationError("--discover cannot be combined with --join; it joins by itself if the cluster exists")
        }
        if let store = PersonalDirectory(path: dataDirectory).dataDirectory, !ExistingDirectory.holdsData(dataDirectory)
        {
            throw ValidationError(
                """
                \(dataDirectory) is the directory of a personal node. Stop that node, and serve its data with \
                --data-dir \(store.shellWord)
                """)
        }
        if join == nil {
            let given = [
                ("--priority", priority != nil), ("--replaces", replaces != nil), ("--learner", learner),
            ].first { $0.1 }
            if let given { throw ValidationError("\(given.0) requires --join") }
        }
    }

    func run() async throws { try await run { _ in } }

    /// - Parameter adjust: modifies the configuration after all flags have been applied.
    func run(adjust: (inout ServeConfiguration) -> Void) async throws {
        #if MUTANTS
        try ChosenMutant.choose()
        try ChosenFailpoint.choose()
        #endif
        umask(0o077)
        let authOptions = try keys.options()
        var logger = NodeOutput.logger(label: "mneme")
        logger.logLevel = Logger.Level(rawValue: logLevel) ?? .info
        if exitWithParent { ParentMonitor.exitWithParent() }
        let (start, discovery) = try await identified(logger: logger)
        var configuration = start.configuration
        configuration.auth = authOptions
        configuration.leaseReads = leaseReads
        configuration.collectSeconds = gcInterval
        configuration.archivesOnCollect = !noArchiveOnGc
        configuration.archiveDaysMax = archiveMaxDays
        configuration.model = noEmbeddings ? .none : model.map(ModelChoice.init(nameOrDirectory:)) ?? .automatic
        configuration.reranker = reranker.choice
        configuration.federation = try federation.options()
        configuration.peerCertificates = federation.certificates
        configuration.segmentBytes = segmentBytes
        configuration.checkpointBytes = checkpointBytes
        configuration.compactionKeepEntries = keepEntries
        configuration.electionTimeoutMilliseconds = electionTimeoutMs
        configuration.heartbeatMilliseconds = max(10, electionTimeoutMs / 10)
        configuration.sharedIndex = try site.sharedIndexOptions()
        configuration.site = try site.options(usesTLS: configuration.security != nil)
        listener.fill(&configuration)
        adjust(&configuration)
        try await serve(configuration, check: start.check, discovery: discovery, logger: logger)
    }

    private func serve(
        _ configuration: ServeConfiguration, check: JoinCheck?, discovery: Discovery?, logger: Logger
    ) async throws {
        let monitor = Task {
            await discovery?.exitIfClusterAppears(configuration.bootstrap)
            guard let check, let other = await check.waitForRestoredCluster() else { return }
            // Skip the graceful shutdown, so that no further write is acknowledged.
            logger.critical("stopping at once: \(check.refusal(other))")
            NodeOutput.drain()
            _exit(ServeCommand.rejectedExitCode)
        }
        defer { monitor.cancel() }
        let end: StopReason
        do {
            end = try await NodeServer(configuration: configuration, logger: logger).run()
        } catch  where NodeServer.isCausedBySettings(error) {
            ProcessLifecycle.end(ServeCommand.rejectedExitCode, saying: "Error: \(error)")
        } catch {
            throw ServeFailure(message: "\(error)")
        }
        if end == .removed { try await discovery?.idleUntilStopped() }
        if case .refused(let reason) = end {
            if discovery?.isBootstrapping(configuration.bootstrap) == true { Discovery.exitToJoin() }
            ProcessLifecycle.end(ServeCommand.rejectedExitCode, saying: "Error: \(reason)")
        }
    }

    /// EX_CONFIG: a restart would fail in the same way, so a supervisor should not retry.
    static let rejectedExitCode: Int32 = 78

    /// Determines the node's identity, which may require joining a cluster.
    private func identified(logger: Logger) async throws -> (NodeStartup.Outcome, Discovery?) {
        var flags = ServeFlags(
            dataDirectory: dataDirectory, host: host, port: port, nodeID: nodeID, clusterName: clusterID, peers: peers,
            raftPort: raftPort, advertise: advertise)
        flags.raftHost = raftHost
        transport.fill(&flags)
        let role = NewMember(address: "", priority: priority, isLearner: learner, replaces: replaces)
            .located(in: site.region)
        let startup = NodeStartup(flags: flags, role: role, logger: logger)
        do {
            if let join { return (try await startup.joining(through: survey(of: join, flag: "--join")), nil) }
            guard let nodes = discoveryFlags.discover else { return (try startup.alone(), nil) }
            let discovery = try Discovery(
                startup, options: discoveryFlags, survey: survey(of: nodes, flag: "--discover"))
            return (try await discovery.run(), discovery)
        } catch let problem as ServeConfiguration.Problem {
            if problem.isUsage { throw ValidationError(problem.description) }
            if problem.isPermanent { ProcessLifecycle.end(ServeCommand.rejectedExitCode, saying: "Error: \(problem)") }
            throw ServeFailure(message: problem.description)
        }
    }

    private func survey(of nodes: String, flag: String) throws -> ClusterSurvey {
        let trust = ClientTrust.ofEnvironment ?? transport.certs.map(ClientTrust.directory)
        var endpoints: [Endpoint]
        do { endpoints = try Endpoint.list(parsing: nodes, trust: trust) } catch {
            throw ValidationError("\(flag): \(error)")
        }
        for index in endpoints.indices { endpoints[index].allowsProxy = false }
        let apiKey = try StoreConnection(nodes: nodes).options().apiKey ?? keys.sharedKey()
        return ClusterSurvey(endpoints: endpoints, apiKey: apiKey, trust: trust)
    }
}

/// The reason why a node could not start or had to stop. The exit code is 1.
struct ServeFailure: Error, CustomStringConvertible {
    var message: String
    var description: String { message }
}
