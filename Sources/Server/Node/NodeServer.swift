import API
import Embedding
import Foundation
import HTTPServer
import Logging
import NIOCore
import NIOPosix
import Operations
import Raft
import RaftAdapter
import RaftTCP
import StateMachine
import WebConsole

/// One running node: opens its directory, joins log, store, network and HTTP, and stops them in order.
///
/// The parts start in the order store, log, consensus, peers, clients, and stop in reverse. The node serves no client
/// before the log is recovered, and stops if the log or the state machine fails.
public final class NodeServer: Sendable {
    /// How long running requests may keep a node that was told to stop.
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

    /// With another embedder than the configuration names, for tests.
    /// - Parameters:
    ///   - modelFiles: what the node can load when its cluster chooses a model.
    ///   - openEmbedder: called when the node starts; nil: words alone.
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

    /// Runs until SIGINT or SIGTERM, until `stopSignal` ends, or until the cluster has no place for this node any more.
    /// `ready` is told the HTTP port once clients are served.
    public func run(
        until stopSignal: AsyncStream<Void>? = nil, ready: (@Sendable (Int) -> Void)? = nil
    ) async throws -> NodeEnd {
        var httpOptions = HTTPServerOptions()
        httpOptions.connectionsMax = try DescriptorLimit.connectionsMax(wanted: httpOptions.connectionsMax)
        let tls = try CertificateKeeper(configuration, logger: logger)
        httpOptions.allowsPlain = tls.allowsPlainClients
        var directory = try DataDirectory.open(configuration)
        let (models, reranking) = try openModels()
        var storeOptions = directory.storage.budget.fit(StoreOptions())
        storeOptions.pinnedReadsMax = DescriptorLimit.pinnedReadsMax(connections: httpOptions.connectionsMax)
        let store = try MemoryStore.open(
            directory: directory.storePath, options: storeOptions,
            chooseModels: models.isOff ? nil : { models.begin($0, stored: $1) })
        let machine = MemoryMachine(store: store)
        let replicated = try NodeRecovery.configuration(of: machine.appliedPosition())?.configuration
        if let replicated, replicated.wasRemoved(NodeID(configuration.nodeID)) {
            store.close()
            return .refused(NodeEnd.removedText)
        }
        for note in try directory.settle(configuration, replicated: replicated) { logger.warning("\(note)") }
        // Only now: a directory that has a log also says how it came to its cluster, wherever it is stopped.
        let started = try NodeRecovery.open(
            disk: TimedDisk(directory.logDisk, syncs: directory.logSyncs), identity: directory.identity,
            logOptions: directory.storage.budget.fit(configuration.logOptions), machine: machine)
        logger.info("recovered: \(started.summary)")
        try configuration.checkDoor(store, started, logger: logger)

        let ending = EndSignal(logger: logger)
        let parts = try RunningParts(
            configuration: configuration, directory: directory, store: store, models: models, reranking: reranking,
            replicated: replicated, certificates: tls, logger: logger)
        let node = try parts.makeNode(started, machine: machine, ending: ending, logger: logger)
        node.start()
        let raftAddress = try await listen(parts, node, ending)
        let service = parts.makeService(node, ending)
        let federation = parts.makeFederation(service, node, logger: logger)
        let clockKeeper = parts.makeClockKeeper(service, node, logger: logger)
        let listeners = makeListeners(
            parts.makeAPI(service, node, federation, clockKeeper, logger: logger), options: httpOptions, tls: tls,
            loops: parts.clientLoops, raftAddress: raftAddress, ready: ready)
        var background = parts.startBackground(service, node, federation, clockKeeper, logger: logger)
        if let personal = configuration.personal {
            let vectorCount: @Sendable () -> Int = { store.vectorCount() }
            background.append(Task { await personal.watch(listeners[0], ending, vectorCount: vectorCount) })
        }
        defer { for task in background { task.cancel() } }
        let end = try await serve(listeners, node, until: stopSignal ?? TerminationSignal.stream(), ending)
        logger.info("stopping")
        for task in background { task.cancel() }
        // A node that has stopped refuses what these wait for, so they end; the loops they use end after them.
        if end != .removed { await stop(node) }
        if await !BackgroundTasks.ended(background, within: Self.stopGrace) {
            logger.warning("what runs in the background did not end within \(Self.stopGrace)")
        }
        try await parts.stop()
        logger.info("stopped")
        return end
    }

    private func openModels() throws -> (NodeModels, RerankingService?) {
        let own = try openEmbedder(logger)
        let files = modelFiles(logger)
        let hasEmbedder = own is TextEmbedder || !files.tags().isEmpty
        let reranking = try configuration.reranker.open(hasEmbedder: hasEmbedder, logger: logger)
        return (NodeModels(own: own, files: files, logger: logger), reranking)
    }

    /// - Returns: where this node listens for the others; nil for a cluster of one that nobody can join.
    private func listen(_ parts: RunningParts, _ node: RaftNode, _ ending: EndSignal) async throws -> PeerAddress? {
        guard let listen = configuration.listen else { return nil }
        do {
            return try await self.listen(on: listen, parts, node, ending)
        } catch let error as TransportError {
            guard error.isOfHost, let host = configuration.translatedHost else { throw error }
            logger.warning("\(listen.host) is no address of this machine: listening for other nodes on \(host) instead")
            return try await self.listen(on: PeerAddress(host: host, port: listen.port), parts, node, ending)
        }
    }

    private func listen(
        on listen: PeerAddress, _ parts: RunningParts, _ node: RaftNode, _ ending: EndSignal
    ) async throws -> PeerAddress {
        let port = try await parts.transport.start(
            listen: listen.host, port: listen.port,
            observe: { event in
                switch event {
                case .dismissed(let refusal): ending.end(.refused("\(refusal)"))
                case .outdated(let directory): ending.end(.refused("\(directory)"))
                default: break
                }
            },
            receive: { [leaders = parts.leaders] messages in
                node.receive(messages)
                leaders.hear(messages)
            })
        return PeerAddress(host: listen.host, port: port)
    }

    private func stop(_ node: RaftNode) async {
        await withCheckedContinuation { done in node.stop { done.resume() } }
    }

    private func serve(
        _ listeners: [HTTPServer], _ node: RaftNode, until stopSignal: AsyncStream<Void>,
        _ ending: EndSignal
    ) async throws -> NodeEnd {
        try await withThrowingTaskGroup(of: NodeEnd?.self) { group in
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
            // Whichever ends first ends the others: a signal, the cluster, or a listener that cannot be opened.
            let end = try await group.next() ?? nil
            if end == .removed { try await leave(node) }
            // Requests that run may finish, but a client that never does must not keep the node up.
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

    /// What was decided last still has to reach the others, and whoever asked for the removal through this node its
    /// answer. Requests that are under way will not be answered by anybody: they end here, so that their clients go on.
    private func leave(_ node: RaftNode) async throws {
        logger.notice("this node was removed from the cluster; it tells the others what it owes them and stops")
        try await Task.sleep(for: .milliseconds(configuration.electionTimeoutMilliseconds))
        await stop(node)
    }

    /// The Unix socket comes first, if there is one.
    private func makeListeners(
        _ api: MemoryAPI, options: HTTPServerOptions, tls: CertificateKeeper, loops: MultiThreadedEventLoopGroup,
        raftAddress: PeerAddress?, ready: (@Sendable (Int) -> Void)?
    ) -> [HTTPServer] {
        let local = configuration.personal.map { personal in
            [personal.makeServer(options: options, loops: loops, logger: logger) { await api.respond(to: $0) }]
        }
        if let local, configuration.personal?.isOnlyListener == true { return local }
        let nodeID = configuration.nodeID
        let host = configuration.host
        let group = raftAddress.map { "raft \($0)" } ?? "a group of one"
        let scheme = tls.forClients == nil ? "http" : "https"
        let http = HTTPServer(
            host: host, port: configuration.port, options: options, tls: tls.forClients, eventLoopGroup: loops,
            logger: logger,
            onBound: { port in
                let address = PeerAddress(host: host, port: port)
                // A browser cannot open the address that stands for all addresses.
                let shown = PeerAddress(host: ["0.0.0.0", "::"].contains(host) ? "localhost" : host, port: port)
                NodeOutput.announce(
                    "mneme: node \(nodeID) ready: \(scheme)://\(address) (\(group)); "
                        + "console at \(scheme)://\(shown)\(ConsolePage.path)")
                ready?(port)
            },
            handler: { request in
                tls.note(request.source)
                return await api.respond(to: request)
            })
        return (local ?? []) + [http]
    }
}

enum BackgroundTasks {
    /// Waits for cancelled tasks, without trusting them to end.
    static func ended(_ tasks: [Task<Void, Never>], within grace: Duration) async -> Bool {
        let (answers, answer) = AsyncStream.makeStream(of: Bool.self)
        Task {
            for task in tasks { await task.value }
            answer.yield(true)
        }
        let alarm = Task {
            do { try await Task.sleep(for: grace) } catch { return }
            answer.yield(false)
        }
        defer { alarm.cancel() }
        for await ended in answers { return ended }
        return false
    }
}
