import API
import Federation
import Foundation
import Logging
import NIOCore
import NIOPosix
import Operations
import Raft
import RaftAdapter
import RaftTCP
import Service
import StateMachine
import Webhooks

/// Owns the threads, event loops and sockets of a running node, and shuts them down in a fixed order.
///
/// None of its components may be used after `stop`.
struct RunningParts {
    let configuration: ServeConfiguration
    let directory: DataDirectory
    let store: MemoryStore
    let models: NodeModels
    let reranking: RerankingService?
    let raftLoops = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    let clientLoops = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    let readers = ReadScheduler()
    let resolvers = ResolverPool()
    let leaders = LeaderWatch()
    let clock: SystemClock
    /// The cluster-corrected clock, used by everything except Raft.
    let clusterClock: ClusterClock
    let transport: TCPTransport
    let certificates: CertificateKeeper
    private let threads: Threads

    /// - Parameter replicated: The configuration in the state machine, or nil if none has been applied yet.
    init(
        configuration: ServeConfiguration, directory: DataDirectory, store: MemoryStore,
        models: NodeModels, reranking: RerankingService? = nil, replicated: Configuration?,
        certificates: CertificateKeeper, logger: Logger
    ) throws {
        self.configuration = configuration
        self.directory = directory
        self.store = store
        self.models = models
        self.reranking = reranking
        self.certificates = certificates
        let loop = raftLoops.next()
        clock = SystemClock(timerLoop: loop)
        let agreed = store.agreedTime()
        clusterClock = ClusterClock(
            base: clock, last: agreed.agreedRound > 0 ? agreed.nanoseconds : nil,
            probation: ClockProbation.read(from: directory.logDisk))
        threads = try Threads(coreLoop: loop)
        let runs = try Self.beginRun(disk: directory.logDisk, lane: threads.marks, logger: logger)
        let seeds = configuration.founding.seeds
        transport = TCPTransport(
            nodeID: NodeID(configuration.nodeID), clusterID: configuration.clusterIDBytes,
            incarnation: directory.identity.incarnation, advertised: configuration.founding.address,
            committed: replicated ?? configuration.founding.configuration,
            joinedIdentity: configuration.founding.identity, peers: seeds, runs: runs, security: certificates.forNodes,
            eventLoop: loop, options: configuration.transportOptions, logger: logger)
        // Connect to all current members, not only the initial ones, so that each can check this directory for a
        // rollback.
        if let replicated {
            transport.updatePeers(following: Self.redirected(replicated, namedPeers), seeds: seeds)
        }
    }

    /// Records a new run in the data directory. From now on, peers can detect any other copy of it as diverged.
    private static func beginRun(disk: PosixDisk, lane: ThreadLane, logger: Logger) throws -> PeerRuns {
        let met = try PeerMarks.read(disk: disk)
        let own = try RunHistory.begin(disk: disk) { UInt64.random(in: 1 ... .max) }
        return PeerRuns(own: own, met: met) { marks in
            lane.submit {
                do throws(DiskError) { try marks.write(disk: disk) } catch {
                    logger.warning(
                        """
                        cannot save the peers' run history, so after a restart this node may not detect a peer that \
                        was rolled back: \(error)
                        """
                    )
                }
            }
        }
    }

    /// The member addresses given by `--peer`.
    private var namedPeers: [NodeID: PeerAddress] {
        configuration.peersWereNamed && !configuration.founding.isJoining ? configuration.founding.seeds : [:]
    }

    func makeNode(
        _ started: RecoveredNode, machine: MemoryMachine, ending: EndSignal, logger: Logger
    ) throws -> RaftNode {
        var coreOptions = directory.storage.budget.fit(configuration.coreOptions)
        coreOptions.incarnation = directory.identity.incarnation
        let seeds = configuration.founding.seeds
        let applied = try NodeRecovery.configuration(of: machine.appliedPosition())?.configuration
        let members = (applied ?? configuration.founding.configuration).members
        let named = namedPeers
        return RaftNode(
            started: started, nodeID: NodeID(configuration.nodeID),
            configuration: configuration.founding.configuration,
            coreOptions: coreOptions, options: directory.storage.budget.fit(configuration.nodeOptions),
            lanes: threads.lanes, clock: clock,
            transport: transport, machine: machine, seed: UInt64.random(in: .min ... .max),
            run: try RunCounter.next(disk: directory.logDisk, incarnation: directory.identity.incarnation),
            gauges: directory.storage.makeGauges(isAlone: members.count == 1, logger: logger),
            observers: RaftNode.Observers(
                configurationChanged: { [transport] in
                    transport.updatePeers(following: Self.redirected($0, named), seeds: seeds)
                },
                configurationCommitted: { [transport] in transport.updateAdmission(committed: $0) },
                removed: { ending.end(.removed) },
                contradicted: { ending.stopAtOnce("\($0)", isFinal: true) },
                storageChanged: { [path = directory.logDisk.path] in Self.tell($0, of: path, logger) }),
            fail: { ending.stopAtOnce($0) })
    }

    private static func tell(_ room: StorageRoom, of path: String, _ logger: Logger) {
        guard room.isLow else {
            return logger.notice("the disk of \(path) has enough free space again: new writes are accepted")
        }
        logger.warning("the disk of \(path) has too little free space for new writes: \(room.words)")
    }

    /// Overrides member addresses with those from the command line, so that a cluster whose machines got new addresses
    /// can still start. The command line never changes who is a member.
    static func redirected(_ configuration: Configuration, _ named: [NodeID: PeerAddress]) -> Configuration {
        guard !configuration.isNone, !named.isEmpty else { return configuration }
        let members = configuration.members.map { member in
            var member = member
            if let address = named[member.id] { member.address = "\(address)" }
            return member
        }
        return Configuration(
            members: members, voters: configuration.voters, outgoing: configuration.outgoing,
            usedThrough: configuration.usedThrough, skipped: configuration.skipped,
            featureLevel: configuration.featureLevel, identity: configuration.identity)
    }

    func makeService(_ node: RaftNode, _ ending: EndSignal) -> MemoryCluster {
        let facts = NodeFacts(
            nodeID: configuration.nodeID, clusterName: configuration.clusterName,
            tickMilliseconds: configuration.tickMilliseconds, commandBytesMax: NodeOptions().commandBytesMax,
            startedNanoseconds: clock.monotonicNanoseconds(), clock: clusterClock, ending: ending,
            storage: directory.storage, certificates: certificates, transport: transport, leaders: leaders,
            logSyncs: directory.logSyncs)
        return MemoryCluster(node: node, store: store, readers: readers, facts: facts)
    }

    /// Starts the node's background jobs.
    func startBackground(
        _ service: MemoryCluster, _ node: RaftNode, _ federation: Federation?, _ clockSync: ClockKeeper,
        logger: Logger
    ) -> [Task<Void, Never>] {
        let housekeeping = makeHousekeeping(service, node, logger: logger)
        let webhooks = makeWebhooks(service, node, logger: logger)
        let migrator = makeRowMigrator(service, node, logger: logger)
        let addressUpdates = AddressKeeper(node: node, transport: transport, logger: logger)
        var tasks = [
            Task { await housekeeping.run() }, Task { await webhooks.run() }, Task { await clockSync.run() },
            Task { await migrator.run() }, Task { await addressUpdates.run() },
        ]
        tasks.append(Task { [certificates] in await certificates.run() })
        tasks.append(Task { [leaders, clusterClock] in await leaders.run(node, clock: clusterClock) })
        if let federation { tasks.append(Task { await federation.run() }) }
        let modelSync = ModelKeeper(
            nodeID: configuration.nodeID, service: service, store: store, models: models, clock: clusterClock,
            logger: logger)
        tasks.append(Task { await modelSync.run() })
        if let backlog = makeBacklog(service, node, logger: logger) { tasks.append(Task { await backlog.run() }) }
        return tasks
    }

    func makeHousekeeping(_ service: MemoryCluster, _ node: RaftNode, logger: Logger) -> Housekeeping {
        Housekeeping(
            service: service,
            options: Housekeeping.Options(
                intervalSeconds: configuration.collectSeconds, archivesOnCollect: configuration.archivesOnCollect,
                archiveDaysMax: configuration.archiveDaysMax,
                step: RemovalStep(bytesMax: directory.storage.budget.removalStepBytes)),
            isLeader: { node.status.role == .leader }, clock: clusterClock, logger: logger)
    }

    func makeRowMigrator(_ service: MemoryCluster, _ node: RaftNode, logger: Logger) -> RowMigrator {
        RowMigrator(
            service: service, store: store, clock: clusterClock, isLeader: { node.status.role == .leader },
            logger: logger)
    }

    func makeClockKeeper(_ service: MemoryCluster, _ node: RaftNode, logger: Logger) -> ClockKeeper {
        ClockKeeper(
            service: service, store: store, voters: { node.status.configuration.voters.map(\.rawValue).sorted() },
            save: { [disk = directory.logDisk, lane = threads.marks] probation in
                lane.submit {
                    do throws(DiskError) { try probation.write(to: disk) } catch {
                        logger.warning(
                            "cannot save the clock probation, so it may start over after a restart: \(error)")
                    }
                }
            }, logger: logger)
    }

    /// Returns nil if embeddings are off on this node.
    func makeBacklog(_ service: MemoryCluster, _ node: RaftNode, logger: Logger) -> EmbeddingBacklog? {
        guard !models.isOff else { return nil }
        return EmbeddingBacklog(
            service: service, store: store, models: models, isLeader: { node.status.role == .leader },
            members: { node.status.configuration.members.map(\.id.rawValue) }, clock: clusterClock, logger: logger)
    }

    func makeWebhooks(_ service: MemoryCluster, _ node: RaftNode, logger: Logger) -> WebhookDispatcher {
        WebhookDispatcher(
            service: service, isLeader: { node.status.role == .leader }, loops: clientLoops, resolvers: resolvers,
            clock: clusterClock, logger: logger)
    }

    /// Returns nil if no federation peers are configured.
    func makeFederation(_ service: MemoryCluster, _ node: RaftNode, logger: Logger) -> Federation? {
        guard let options = configuration.federation, let tls = certificates.forFederation else { return nil }
        return Federation(
            options: options, service: service, store: store,
            storeID: {
                let identity = node.status.configuration.identity
                return identity == 0 ? nil : String(identity, radix: 16)
            },
            leadsSince: {
                let status = node.status
                return status.role == .leader ? status.lastTermStart.rawValue : nil
            },
            tls: tls, loops: clientLoops, clock: clusterClock,
            logger: logger)
    }

    func makeAPI(
        _ service: MemoryCluster, _ node: RaftNode, _ federation: Federation?, _ clockSync: ClockKeeper,
        logger: Logger
    ) -> MemoryAPI {
        let membership = MembershipService(
            door: NodeMembershipDoor(node: node, clock: clock, tickMilliseconds: configuration.tickMilliseconds),
            clusterName: configuration.clusterName, nodeID: configuration.nodeID)
        let answering: any MemoryService =
            if let federation { federation.waitingForPeers(service) } else { service }
        let operations = MemoryOperations(
            service: answering, cluster: membership,
            answeringModel: { [models, store] in models.answering(in: store) }, reranking: reranking,
            options: OperationOptions(
                clockNanoseconds: { [clusterClock] in clusterClock.wallNanoseconds() },
                clockSynchronization: clockSync,
                timeToLive: configuration.timeToLive, archivesOnCollect: configuration.archivesOnCollect,
                door: configuration.doorOptions,
                removalStepBytes: directory.storage.budget.removalStepBytes, logger: logger),
            peers: federation.map {
                PeerFacts(quorumWrites: $0.options.quorumWrites, health: $0.health, storeID: $0.storeID)
            },
            backups: NodeBackups(store: store, applyLane: threads.lanes.apply, facts: service.facts, logger: logger))
        let traces = TraceLog(logger: logger) {
            let status = node.status
            return (status.term.rawValue, status.leader?.rawValue)
        }
        return MemoryAPI(operations, browsers: configuration.browserRule, traces: traces)
    }

    /// Shuts down all components. Call it after the Raft node and the background jobs have stopped.
    func stop() async throws {
        await transport.stop()
        resolvers.stop()
        threads.stop()
        await readers.stop()
        store.close()
        try await models.release(allBut: [])
        try await reranking?.stop()
        try await clientLoops.shutdownGracefully()
        try await raftLoops.shutdownGracefully()
    }
}

/// The serial queues of a real node. The Raft core runs on an event loop, and every other queue has its own thread.
private struct Threads {
    let lanes: RaftNode.Lanes
    /// Writes the peers' run history and the clock probation to disk.
    let marks: ThreadLane
    private let threads: [ThreadLane]

    init(coreLoop: any EventLoop) throws {
        threads = try ["log", "apply", "snapshot", "marks"].map { try ThreadLane(name: "mneme-\($0)") }
        lanes = RaftNode.Lanes(
            core: EventLoopLane(eventLoop: coreLoop), log: threads[0], apply: threads[1], background: threads[2])
        marks = threads[3]
    }
    func stop() { for thread in threads { thread.stop() } }
}
