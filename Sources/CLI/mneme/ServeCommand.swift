import ArgumentParser
import Client
import ClusterTools
import Foundation
import Logging
import Server

/// `mneme serve`: runs one node. Without flags it is a single-node cluster in ./mneme-data.
struct ServeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "serve",
        abstract: "Run a server node.",
        discussion: """
            Without flags: a single node in ./mneme-data on http://127.0.0.1:9077.

            Examples:
              mneme serve
              mneme serve --data-dir /var/lib/mneme --port 9077
              mneme serve --node-id 1 --cluster-id prod --data-dir n1 --port 9077 \\
                --peer 1=127.0.0.1:9177 --peer 2=127.0.0.1:9178 --peer 3=127.0.0.1:9179

            Give every initial member a --peer flag for each initial member, including itself. They are saved in the \
            data directory, so a restart needs only --data-dir. Further nodes join a running cluster with --join:
              mneme serve --join http://127.0.0.1:9077 --data-dir n4 --port 9080 --raft-port 9180
              mneme serve --join http://127.0.0.1:9077 --data-dir n5 --port 9081 --raft-port 9181 --replaces 2

            The exit code is 0 if the cluster removes the node, 78 if the cluster rejects it, and 70 if its disk \
            fails. Without --certs, the Raft port is not authenticated; see `mneme certs create`.
            """)

    @Option(name: .customLong("data-dir"), help: "Directory for the log and database; created if missing.")
    var dataDirectory = "./mneme-data"
    @Option(help: "Address for HTTP clients.")
    var host = "127.0.0.1"
    @Option(help: "Port for HTTP clients; 0 picks a free one.")
    var port = 9077
    @OptionGroup(title: "TLS and browsers") var transport: TransportFlags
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
    @Option(help: ArgumentHelp("Election timeout in milliseconds (each wait is 1 to 2 times it).", visibility: .hidden))
    var electionTimeoutMs: UInt64 = 500

    func validate() throws {
        guard Logger.Level(rawValue: logLevel) != nil else {
            throw ValidationError(
                "--log-level '\(logLevel)' is not one of trace debug info notice warning error critical")
        }
        guard (1...86_400).contains(gcInterval) else {
            throw ValidationError("--gc-interval must be 1 to 86400 seconds (got \(gcInterval))")
        }
        if let archiveMaxDays, !(1...36_500).contains(archiveMaxDays) {
            throw ValidationError("--archive-max-days must be 1 to 36500 (got \(archiveMaxDays))")
        }
        guard electionTimeoutMs >= 50 else { throw ValidationError("--election-timeout-ms must be at least 50") }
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
        let authOptions = try keys.options()
        var logger = NodeOutput.logger(label: "mneme")
        logger.logLevel = Logger.Level(rawValue: logLevel) ?? .info
        var (configuration, joinCheck) = try await identified(logger: logger)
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
        adjust(&configuration)
        if exitWithParent { ParentMonitor.exitWithParent() }
        let joinMonitor = Task { [check = joinCheck.take(), logger] in
            guard let check, let other = await check.waitForRestoredCluster() else { return }
            // Skip the graceful shutdown, so that no further write is acknowledged.
            logger.critical("stopping at once: \(check.refusal(other))")
            NodeOutput.drain()
            _exit(ServeCommand.rejectedExitCode)
        }
        defer { joinMonitor.cancel() }
        let end: StopReason
        do {
            end = try await NodeServer(configuration: configuration, logger: logger).run()
        } catch {
            throw ServeFailure(message: "\(error)")
        }
        if case .refused(let reason) = end {
            ProcessLifecycle.end(ServeCommand.rejectedExitCode, saying: "Error: \(reason)")
        }
    }

    /// EX_CONFIG: a restart would fail in the same way, so a supervisor should not retry.
    private static let rejectedExitCode: Int32 = 78

    /// Determines the node's identity from its directory, else from the cluster that it joins, else from the flags.
    /// - Returns: the configuration, and the check of `--join` against an existing directory, which continues while the
    ///   node runs.
    private func identified(logger: Logger) async throws -> (ServeConfiguration, JoinCheck?) {
        var flags = ServeFlags(
            dataDirectory: dataDirectory, host: host, port: port, nodeID: nodeID, clusterName: clusterID, peers: peers,
            raftPort: raftPort, advertise: advertise)
        flags.raftHost = raftHost
        transport.fill(&flags)
        do {
            var bootstrap = try ServeConfiguration.readBootstrap(of: flags)
            var check = bootstrap.flatMap { joinCheck(flags, $0, logger: logger) }
            var unused: ExistingDirectory?
            if let other = await check?.findOtherCluster(), let failed = check.take() {
                guard failed.directory.isUnusedInitialMember else {
                    ProcessLifecycle.end(ServeCommand.rejectedExitCode, saying: "Error: \(failed.refusal(other))")
                }
                _ = try SetAsideCheck.run(dataDirectory)
                unused = failed.directory
                bootstrap = nil
            }
            if bootstrap == nil { try flags.inferNodeIDFromCertificate() }
            if bootstrap == nil, let join { bootstrap = try await joined(flags, join) }
            if let path = try unused?.setAside() {
                logger.notice(
                    """
                    \(dataDirectory) belonged to a node that never took part in its cluster, so the directory was \
                    moved to \(path)
                    """
                )
            }
            return (try ServeConfiguration(flags: flags, bootstrap: bootstrap), check)
        } catch let problem as ServeConfiguration.Problem {
            if problem.isUsage { throw ValidationError(problem.description) }
            throw ServeFailure(message: problem.description)
        }
    }

    private func joinEndpoints(_ flags: ServeFlags, _ join: String) throws -> [Endpoint] {
        let trust = ClientTrust.ofEnvironment ?? flags.certificates.map(ClientTrust.directory)
        var members = try Endpoint.list(parsing: join, trust: trust)
        for index in members.indices { members[index].allowsProxy = false }
        return members
    }

    private func joinCheck(_ flags: ServeFlags, _ bootstrap: BootstrapRecord, logger: Logger) -> JoinCheck? {
        guard let join else { return nil }
        do {
            let endpoints = try joinEndpoints(flags, join)
            return JoinCheck(
                path: dataDirectory, bootstrap: bootstrap, endpoints: endpoints,
                apiKey: try ClientOptions.environmentKey ?? keys.sharedKey(), logger: logger)
        } catch {
            logger.warning("cannot check which cluster --join leads to: \(error)")
            return nil
        }
    }

    private func joined(_ flags: ServeFlags, _ join: String) async throws -> BootstrapRecord {
        let address = try flags.joinAddress()
        let endpoints: [Endpoint]
        do { endpoints = try joinEndpoints(flags, join) } catch {
            throw ValidationError("--join: \(error)")
        }
        let ticket: ClusterJoin.JoinResult
        do {
            let cluster = ClusterJoin(endpoints: endpoints)
            if flags.certificates != nil { try flags.checkCertificates(joining: await cluster.name()) }
            ticket = try await cluster.join(
                NewMember(
                    id: flags.nodeID, address: address, priority: priority, isLearner: learner, replaces: replaces))
        } catch {
            throw ServeFailure(message: "\(error)")
        }
        return try flags.joined(
            nodeID: ticket.nodeID, clusterName: ticket.clusterID, identity: ticket.identity, address: address,
            seeds: ticket.members.map { ($0.id, $0.address) })
    }
}

/// The reason why a node could not start or had to stop. The exit code is 1.
struct ServeFailure: Error, CustomStringConvertible {
    var message: String
    var description: String { message }
}
