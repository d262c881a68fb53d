import API
import Embedding
import Foundation
import HTTPServer
import Logging
import MnemeStore
import NIOCore
import NIOPosix
import Operations
import Raft
import RaftAdapter
import RaftTCP
import Retry
import TLS
import WebConsole

/// Runs one node: opens its data directory, connects log, store, network and HTTP, and shuts them down in order.
///
/// The components start in the order store, log, Raft, peers, clients, and stop in reverse. The node serves no client
/// before the log is recovered, and stops if the log or the state machine fails.
public final class NodeServer: Sendable {
    /// How long in-flight requests may delay a shutdown.
    private static let stopGrace = Duration.seconds(5)

    private let configuration: ServeConfiguration
    private let logger: Logger
    private let openEmbedder: @Sendable (Logger) throws -> (any TextEmbedding)?
    private let modelFiles: @Sendable (Logger) -> ModelFiles

    public convenience init(configuration: ServeConfiguration, logger: Logger) {
        self.init(
            configuration: configuration, logger: logger, modelFiles: { configuration.model.files(logger: $0) },
            openEmbedder: { try configuration.model.open(logger: $0) })
    }

    /// Creates a server with a custom embedder, for tests.
    /// - Parameters:
    ///   - modelFiles: The models that the node can load when its cluster chooses one.
    ///   - openEmbedder: Called when the node starts. Returns nil for keyword search only.
    init(
        configuration: ServeConfiguration, logger: Logger,
        modelFiles: @escaping @Sendable (Logger) -> ModelFiles = { _ in ModelFiles() },
        openEmbedder: @escaping @Sendable (Logger) throws -> (any TextEmbedding)?
    ) {
        self.configuration = configuration
        self.openEmbedder = openEmbedder
        self.modelFiles = modelFiles
        var logger = logger
        logger[metadataKey: "node"] = "\(configuration.nodeID)"
        self.logger = logger
    }

    /// Runs until SIGINT or SIGTERM, until `stopSignal` finishes, or until the cluster removes or rejects this node.
    /// - Parameter ready: Called with the HTTP port once the node serves clients.
    public func run(
        until stopSignal: AsyncStream<Void>? = nil, ready: (@Sendable (Int) -> Void)? = nil
    ) async throws -> StopReason {
        if configuration.transportOptions.requiresOwnPeers, let problem = configuration.listen?.exposureProblem {
            throw ServeConfiguration.Problem(problem)
        }
        var httpOptions = try makeListenerOptions()
        let tls = try CertificateReloader(configuration, logger: logger)
        httpOptions.allowsPlain = tls.allowsPlainClients
        var directory = try DataDirectory.open(configuration)
        let (models, reranking, judge) = try openModels()
        let store = try openStore(in: directory, models, connections: httpOptions.connectionsMax)
        let machine = MemoryMachine(store: store)
        let replicated = try NodeRecovery.configuration(of: machine.appliedPosition())?.configuration
        if store.applied().index > 0, try directory.isLogMissing {
            store.close()
            throw directory.missingLog
        }
        if let replicated, replicated.wasRemoved(NodeID(configuration.nodeID)) {
            store.close()
            return .refused(StopReason.removedText)
        }
        for note in try directory.reconcile(configuration, replicated: replicated) { logger.warning("\(note)") }
        // Open the log only now, so that a crash at any point never leaves a log without a bootstrap record.
        let logDisk = ObservedDisk(directory.logDisk, syncs: directory.logSyncs)
        let started = try NodeRecovery.open(
            disk: logDisk, identity: directory.identity,
            logOptions: directory.storage.budget.fit(configuration.logOptions), machine: machine)
        logger.info("recovered: \(started.summary)")
        configuration.warnIfExposed(store, logger: logger)

        let ending = StopSignal(logger: logger)
        let runtime = try NodeRuntime(
            configuration: configuration, directory: directory, store: store, models: models, reranking: reranking,
            judge: judge, replicated: replicated, certificates: tls, logger: logger)
        let node = try runtime.makeNode(started, machine: machine, ending: ending, logger: logger)
        let files = DataFilesCheck(log: logDisk, storePath: directory.storePath, store: store, ending: ending)
        node.start()
        let raftAddress = try await listen(runtime, node, ending)
        do { try directory.recordListening(with: configuration.peerFlags) } catch {
            logger.warning("cannot save the --peer flags, so the next start takes them for new ones: \(error)")
        }
        let service = runtime.makeService(node, ending)
        let federation = runtime.makeFederation(service, node, logger: logger)
        let clockSync = runtime.makeClockSyncJob(service, node, logger: logger)
        let api = runtime.makeAPI(service, node, federation, clockSync, listener: httpOptions, logger: logger)
        let listeners = makeListeners(api, runtime, files, options: httpOptions, raftAddress: raftAddress, ready: ready)
        // The HTTP ports are still closed, so a former shard acknowledges nothing that it could have refused.
        await FleetCoordinator(api.operations).confirmMembership()
        var background = runtime.startJobs(service, node, federation, clockSync, api.operations, logger: logger)
        background.append(Task { [activity = runtime.activity] in await files.monitor(activity) })
        if let personal = configuration.personal {
            let leases = runtime.leaseTimer
            background.append(
                Task { await personal.monitor(listeners[0], ending, files, leases) { store.vectorCount() } })
        }
        defer { for task in background { task.cancel() } }
        store.startVerifyingVectors()
        let end = try await serve(listeners, service, until: stopSignal ?? TerminationSignal.stream(), ending)
        try await shutDown(runtime, service, background, after: end)
        return end
    }

    private func shutDown(
        _ runtime: NodeRuntime, _ service: ReplicatedMemoryService, _ background: [Task<Void, Never>],
        after end: StopReason
    ) async throws {
        logger.info("stopping")
        if end == .stopped { await service.touches.drain() }
        for task in background { task.cancel() }
        // Stopping the node fails the proposals that the background tasks wait for. Their event loops stop afterwards.
        if end != .removed { await stop(service.node) }
        if await !BackgroundTasks.waitUntilFinished(background, within: Self.stopGrace) {
            logger.warning("background tasks did not stop within \(Self.stopGrace)")
        }
        try await runtime.stop()
        logger.info("stopped")
    }

    private func openStore(in directory: DataDirectory, _ models: NodeModels, connections: Int) throws -> MemoryStore {
        var options = directory.storage.budget.fit(StoreOptions())
        options.loadsTextsInBackground = true
        // The event loop and the loader of the caches read too.
        options.readConnections = NodeRuntime.readThreadCount + 2
        options.pinnedReadsMax = DescriptorLimit.pinnedReadsMax(connections: connections)
        let store = try MemoryStore.open(
            directory: directory.storePath, options: options,
            chooseModels: models.isOff ? nil : { models.begin($0, stored: $1) })
        do { try store.countCommonWords() } catch { logger.warning("the first recalls may be slow: \(error)") }
        return store
    }

    /// Whether `run` failed because of a setting or a file that a setting names, so that a restart would fail too.
    public static func isCausedBySettings(_ error: any Error) -> Bool {
        error is ModelProblem || error is EmbeddingError || error is TLSError
            || (error as? ServeConfiguration.Problem)?.isPermanent == true
    }

    private func makeListenerOptions() throws -> HTTPServerOptions {
        var options = HTTPServerOptions()
        let limit = try DescriptorLimit.connectionsMax(wanted: configuration.connectionsMax ?? options.connectionsMax)
        if let wanted = configuration.connectionsMax, limit < wanted {
            logger.warning(
                "--max-connections is \(wanted), but the open file limit leaves room for \(limit); raise ulimit -n")
        }
        options.connectionsMax = limit
        return options
    }

    private func openModels() throws -> (NodeModels, NodeReranker, NodeJudge) {
        let own = try openEmbedder(logger)
        let files = modelFiles(logger)
        let models = NodeModels(own: own, files: files, logger: logger)
        let hasOwn = own is TextEmbedder
        let folders = ModelFolders(environment: ProcessInfo.processInfo.environment)
        let hasEmbedder: @Sendable () -> Bool = { hasOwn || !files.tags().isEmpty || !models.external.isEmpty }
        let judge = NodeJudge(
            directory: {
                hasEmbedder() && folders.isComplete(.defaultReranker) ? folders.installed(.defaultReranker) : nil
            },
            logger: logger)
        let reranking = try NodeReranker {
            NodeReranker.Installed(
                hasEmbedder: hasEmbedder(),
                rerankers: KnownModel.all.filter { $0.role == .reranker && folders.isComplete($0) })
        } open: { [configuration, logger] in
            try configuration.reranker.open(hasEmbedder: $0.hasEmbedder, logger: logger)
        }
        return (models, reranking, judge)
    }

    /// - Returns: The address of the Raft listener, or nil for a single-node cluster that cannot be joined.
    private func listen(_ runtime: NodeRuntime, _ node: RaftNode, _ ending: StopSignal) async throws -> PeerAddress? {
        guard let listen = configuration.listen else { return nil }
        do {
            return try await self.listen(on: listen, runtime, node, ending)
        } catch let error as TransportError {
            if runtime.directory.isUnused, configuration.peersWereNamed, configuration.fallbackListenHost == nil {
                throw configuration.firstStartProblem(error)
            }
            guard error.isHostProblem, let host = configuration.fallbackListenHost else { throw error }
            logger.warning(
                "\(listen.host) is not an address of this machine: listening for other nodes on \(host) instead")
            return try await self.listen(on: PeerAddress(host: host, port: listen.port), runtime, node, ending)
        }
    }

    private func listen(
        on listen: PeerAddress, _ runtime: NodeRuntime, _ node: RaftNode, _ ending: StopSignal
    ) async throws -> PeerAddress {
        let port = try await runtime.transport.start(
            listen: listen.host, port: listen.port,
            observe: { event in
                switch event {
                case .dismissed(let refusal): ending.end(.refused("\(refusal)"))
                case .outdated(let directory): ending.end(.refused("\(directory)"))
                default: break
                }
            },
            receive: { [leaders = runtime.leaders] messages in
                node.receive(messages)
                leaders.recordHeartbeats(messages)
            })
        return PeerAddress(host: listen.host, port: port)
    }

    private func stop(_ node: RaftNode) async {
        await withCheckedContinuation { done in node.stop { done.resume() } }
    }

    private func serve(
        _ listeners: [HTTPServer], _ service: ReplicatedMemoryService, until stopSignal: AsyncStream<Void>,
        _ ending: StopSignal
    ) async throws -> StopReason {
        try await withThrowingTaskGroup(of: StopReason?.self) { group in
            for http in listeners {
                group.addTask {
                    try await http.run()
                    return nil
                }
            }
            group.addTask {
                for await _ in stopSignal {}
                return .stopped
            }
            group.addTask { await ending.value() }
            // The first task to finish stops the others: a signal, the cluster, or a listener that failed to bind.
            let end = try await group.next() ?? nil
            ending.beginStopping()
            if end == .removed { try await leave(service.node) }
            if end == .stopped { try await drain(service.node) }
            service.mediumWrites.close()
            service.largeWrites.close()
            // In-flight requests get a grace period, so that a stalled client cannot keep the node running.
            group.addTask {
                for http in listeners { try await http.stop() }
                return nil
            }
            group.addTask {
                try await Task.sleep(for: Self.stopGrace)
                return nil
            }
            _ = try await group.next()
            group.cancelAll()
            do { try await group.waitForAll() } catch is CancellationError { return end ?? .stopped }
            return end ?? .stopped
        }
    }

    /// Keeps serving until load balancers have seen `/readyz` fail, and until a leader has handed over. That spares an
    /// election, which broken links between the others could prevent. The transfer has a deadline.
    private func drain(_ node: RaftNode) async throws {
        node.beginStopping()
        if configuration.shutdownDelay > .zero {
            logger.info("no longer ready; serving for \(configuration.shutdownDelay) more")
            try await Task.sleep(for: configuration.shutdownDelay)
        }
        while await node.currentStatus().isTransferring {
            try await Task.sleep(for: .milliseconds(configuration.tickMilliseconds))
        }
    }

    /// Stops a removed node after one election timeout. The delay lets the last commit reach the other members, and
    /// lets the client that requested the removal get its response. Stopping then fails the remaining in-flight
    /// requests, which could never complete, so that their clients can move on.
    private func leave(_ node: RaftNode) async throws {
        logger.notice("this node was removed from the cluster; it will send its remaining messages and stop")
        try await Task.sleep(for: .milliseconds(configuration.electionTimeoutMilliseconds))
        await stop(node)
    }

    /// Creates the HTTP listeners. The Unix socket, if any, is the first.
    private func makeListeners(
        _ api: MemoryAPI, _ runtime: NodeRuntime, _ files: DataFilesCheck, options: HTTPServerOptions,
        raftAddress: PeerAddress?,
        ready: (@Sendable (Int) -> Void)?
    ) -> [HTTPServer] {
        let tls = runtime.certificates
        let loops = runtime.clientLoops
        let bound = runtime.httpPort
        var options = options
        options.allowsLargeBody = { api.allowsLargeBody($0) }
        let local = configuration.personal.map { personal in
            [
                personal.makeServer(options: options, loops: loops, logger: logger, files: files) {
                    await api.respond(to: $0)
                }
            ]
        }
        if let local, configuration.personal?.isOnlyListener == true { return local }
        let nodeID = configuration.nodeID
        let host = configuration.host
        let group = raftAddress.map { "raft \($0)" } ?? "a single node"
        let scheme = tls.forClients == nil ? "http" : "https"
        let http = HTTPServer(
            host: host, port: configuration.port, options: options, tls: tls.forClients, eventLoopGroup: loops,
            logger: logger,
            onBound: { port in
                bound.value.store(port, ordering: .relaxed)
                let address = PeerAddress(host: host, port: port)
                // A browser cannot open a wildcard address.
                let shown = PeerAddress(host: ["0.0.0.0", "::"].contains(host) ? "localhost" : host, port: port)
                NodeOutput.announce(
                    "mneme: node \(nodeID) ready: \(scheme)://\(address) (\(group)); "
                        + "console at \(scheme)://\(shown)\(ConsolePage.path)")
                ready?(port)
            },
            handler: { request in
                tls.recordPlainClient(request.source)
                return await api.respond(to: request)
            })
        return (local ?? []) + [http] + makeProbeListener(api, loops: loops)
    }

    /// A separate listener, so that probes need no client certificate and do not wait behind clients. Its connections
    /// come out of `DescriptorLimit.reserve`.
    private func makeProbeListener(_ api: MemoryAPI, loops: MultiThreadedEventLoopGroup) -> [HTTPServer] {
        guard let port = configuration.probePort else { return [] }
        var options = HTTPServerOptions(idleTimeoutSeconds: 10, headTimeoutSeconds: 10, bodyTimeoutSeconds: 2)
        options.connectionsMax = 32
        options.bodyBytesMax = 0
        var logger = logger
        logger[metadataKey: "listener"] = "probes"
        let probes = HTTPServer(
            host: configuration.host, port: port, options: options, eventLoopGroup: loops, logger: logger,
            handler: { await api.respondToProbe($0) })
        return [probes]
    }
}

enum BackgroundTasks {
    /// Waits up to `grace` for cancelled tasks to finish, and returns whether they all did.
    static func waitUntilFinished(_ tasks: [Task<Void, Never>], within grace: Duration) async -> Bool {
        let (results, continuation) = AsyncStream.makeStream(of: Bool.self)
        Task {
            for task in tasks { await task.value }
            continuation.yield(true)
        }
        let alarm = Task {
            guard await Task.pause(for: grace) else { return }
            continuation.yield(false)
        }
        defer { alarm.cancel() }
        for await ended in results { return ended }
        return false
    }
}
