import ArgumentParser
import Client
import ClusterTools
import Foundation
import Logging
import Server

/// `mneme serve`: one node. Without flags it is a Raft group of one in ./mneme-data.
struct ServeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "serve",
        abstract: "Run one node.",
        discussion: """
            Without flags: a single node in ./mneme-data on http://127.0.0.1:9077.

            Examples:
              mneme serve
              mneme serve --data-dir /var/lib/mneme --port 9077
              mneme serve --node-id 1 --cluster-id prod --data-dir n1 --port 9077 \\
                --peer 1=127.0.0.1:9177 --peer 2=127.0.0.1:9178 --peer 3=127.0.0.1:9179

            Every founder is named by --peer on every founder, this one included. The directory remembers them: a restart
            needs --data-dir only. Later nodes join a running cluster by themselves:
              mneme serve --join http://127.0.0.1:9077 --data-dir n4 --port 9080 --raft-port 9180
              mneme serve --join http://127.0.0.1:9077 --data-dir n5 --port 9081 --raft-port 9181 --replaces 2

            A node ends with code 0 when the cluster removes it, with 78 when the cluster does not take it, with 70 when
            its disk fails. Without --certs the port for other nodes trusts its network; see `mneme certs create`.
            """)

    @Option(name: .customLong("data-dir"), help: "Directory for log and database; created when missing.")
    var dataDirectory = "./mneme-data"
    @Option(help: "Address for HTTP clients.")
    var host = "127.0.0.1"
    @Option(help: "Port for HTTP clients; 0 picks a free one.")
    var port = 9077
    @OptionGroup(title: "TLS and browsers") var transport: TransportFlags
    @Option(help: "This node's number, at least 1; never reuse one whose data is gone. (default: 1, or the next free)")
    var nodeID: UInt64?
    @Option(help: "Name of the cluster, the same on all its nodes. (default: mneme)")
    var clusterID: String?
    @Option(name: .customLong("peer"), help: "A founder as ID=HOST:PORT of its Raft listener; once per founder.")
    var peers: [String] = []
    @Option(help: "Port for other nodes (default: the one that --peer names for this node).")
    var raftPort: Int?
    @Option(help: "Address to listen on for other nodes (default: the one that they dial).")
    var raftHost: String?
    @Option(help: ArgumentHelp("Join a running cluster through this node, or several.", valueName: "http://a,b"))
    var join: String?
    @Option(
        help: "HOST:PORT where the others reach this node: with --join, or when its machine was given a new address.")
    var advertise: String?
    @Option(help: "With --join: 0 to 255; voters of the highest priority lead when they can. (default: 100)")
    var priority: UInt8?
    @Option(help: "With --join: the voter that leaves as soon as this node votes.")
    var replaces: UInt64?
    @Flag(help: "With --join: stay a learner until somebody promotes this node.")
    var learner = false
    @Flag(help: "Serve reads under the leader's lease; the same on all nodes. Needs clocks that run evenly.")
    var leaseReads = false
    @Option(help: "Seconds between two collections of expired memories, 1 to 86400.")
    var gcInterval: Int64 = 1_800
    @Flag(help: "Delete what expires or is forgotten instead of moving it to the archive.")
    var noArchiveOnGc = false
    @Option(help: "Purge archived memories that are older than this many days. (default: keep them)")
    var archiveMaxDays: Int64?
    @Option(
        help: """
            Name or directory of the embedding model; see `mneme model list`. \
            (default: $MNEME_MODEL_DIR, $MNEME_MODEL, or ~/.cache/mneme/model if it is there)
            """)
    var model: String?
    @Flag(help: "Recall by words alone, whether or not there is a model.")
    var noEmbeddings = false
    @OptionGroup(title: "The reranker") var reranker: RerankFlags
    @OptionGroup(title: "Stores of v0.6.3 beside this one") var federation: FederationFlags
    @OptionGroup(title: "Who is let in") var keys: KeyFlags
    @Flag(help: "End when the process that started this one ends.")
    var exitWithParent = false
    @Option(help: "trace, debug, info, notice, warning, error or critical.")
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
            if let given { throw ValidationError("\(given.0) goes with --join only") }
        }
    }

    func run() async throws { try await run { _ in } }

    /// - Parameter adjust: has the last word on the configuration.
    func run(adjust: (inout ServeConfiguration) -> Void) async throws {
        #if MUTANTS
        try ChosenMutant.choose()
        try ChosenFailpoint.choose()
        #endif
        let door = try keys.options()
        var logger = NodeOutput.logger(label: "mneme")
        logger.logLevel = Logger.Level(rawValue: logLevel) ?? .info
        var (configuration, joinCheck) = try await identified(logger: logger)
        configuration.door = door
        configuration.leaseReads = leaseReads
        configuration.collectSeconds = gcInterval
        configuration.archivesOnCollect = !noArchiveOnGc
        configuration.archiveDaysMax = archiveMaxDays
        configuration.model = noEmbeddings ? .none : model.map(ModelChoice.init(nameOrDirectory:)) ?? .usual
        configuration.reranker = reranker.choice
        configuration.federation = try federation.options()
        configuration.peerCertificates = federation.certificates
        configuration.segmentBytes = segmentBytes
        configuration.checkpointBytes = checkpointBytes
        configuration.compactionKeepEntries = keepEntries
        configuration.electionTimeoutMilliseconds = electionTimeoutMs
        configuration.heartbeatMilliseconds = max(10, electionTimeoutMs / 10)
        adjust(&configuration)
        if exitWithParent { ParentWatch.endWithParent() }
        let joinMonitor = Task { [check = joinCheck.take(), logger] in
            guard let check, let other = await check.waitForRestoredCluster() else { return }
            // No orderly stop, so that no further write is acknowledged.
            logger.critical("stopping at once: \(check.refusal(other))")
            NodeOutput.drain()
            _exit(ServeCommand.notTaken)
        }
        defer { joinMonitor.cancel() }
        let end: NodeEnd
        do {
            end = try await NodeServer(configuration: configuration, logger: logger).run()
        } catch {
            throw ServeFailure(message: "\(error)")
        }
        if case .refused(let reason) = end { ProcessLife.end(ServeCommand.notTaken, saying: "Error: \(reason)") }
    }

    /// EX_CONFIG: starting again changes nothing, so a supervisor should not try.
    private static let notTaken: Int32 = 78

    /// Who this node is: what its directory says, what the cluster it joins says, or what the flags say.
    /// - Returns: also the check of `--join` against an existing directory, which goes on while the node runs.
    private func identified(logger: Logger) async throws -> (ServeConfiguration, JoinCheck?) {
        var flags = ServeFlags(
            dataDirectory: dataDirectory, host: host, port: port, nodeID: nodeID, clusterName: clusterID, peers: peers,
            raftPort: raftPort, advertise: advertise)
        flags.raftHost = raftHost
        transport.fill(&flags)
        do {
            var founding = try ServeConfiguration.founding(of: flags)
            var check = founding.flatMap { joinCheck(flags, $0, logger: logger) }
            var unused: ExistingDirectory?
            if let other = await check?.findOtherCluster(), let failed = check.take() {
                guard failed.directory.isUnusedFounder else {
                    ProcessLife.end(ServeCommand.notTaken, saying: "Error: \(failed.refusal(other))")
                }
                _ = try SetAsideCheck.run(dataDirectory)
                unused = failed.directory
                founding = nil
            }
            if founding == nil { try flags.takeNumberOfCertificate() }
            if founding == nil, let join { founding = try await joined(flags, join) }
            if let path = try unused?.setAside() {
                logger.notice("\(dataDirectory) held a founder that never took part in a cluster; it is now \(path)")
            }
            return (try ServeConfiguration(flags: flags, founding: founding), check)
        } catch let problem as ServeConfiguration.Problem {
            if problem.isUsage { throw ValidationError(problem.description) }
            throw ServeFailure(message: problem.description)
        }
    }

    private func joinEndpoints(_ flags: ServeFlags, _ join: String) throws -> [Endpoint] {
        let trust = ClientTrust.ofEnvironment ?? flags.certificates.map(ClientTrust.directory)
        return try Endpoint.list(parsing: join, trust: trust)
    }

    private func joinCheck(_ flags: ServeFlags, _ founding: Founding, logger: Logger) -> JoinCheck? {
        guard let join else { return nil }
        do {
            let endpoints = try joinEndpoints(flags, join)
            return JoinCheck(
                path: dataDirectory, founding: founding, endpoints: endpoints,
                apiKey: try ClientOptions.environmentKey ?? keys.sharedKey(), logger: logger)
        } catch {
            logger.warning("cannot check which cluster --join leads to: \(error)")
            return nil
        }
    }

    private func joined(_ flags: ServeFlags, _ join: String) async throws -> Founding {
        let address = try flags.joinAddress()
        let endpoints: [Endpoint]
        do { endpoints = try joinEndpoints(flags, join) } catch {
            throw ValidationError("--join: \(error)")
        }
        let ticket: ClusterJoin.Ticket
        do {
            let cluster = ClusterJoin(endpoints: endpoints)
            if flags.certificates != nil { try flags.checkCertificates(joining: await cluster.name()) }
            ticket = try await cluster.ask(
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

/// Why the node could not start or had to stop; printed as it is, exit code 1.
struct ServeFailure: Error, CustomStringConvertible {
    var message: String
    var description: String { message }
}
