import API
import Federation
import Fleet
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
import Service
import Webhooks

/// Owns the threads, event loops and sockets of a running node, and shuts them down in a fixed order.
///
/// None of its components may be used after `stop`.
struct NodeRuntime {
    static let readThreadCount = ReadScheduler.threadCount(forCores: ResourceLimits.coreCount)

    let configuration: ServeConfiguration
    let directory: DataDirectory
    let store: MemoryStore
    let models: NodeModels
    let reranking: NodeReranker
    private let judge: NodeJudge
    /// Nil for a node that accepts no peers. It has no heartbeats that clients could delay, so its Raft core runs on
    /// their loop, which saves each request two changes of thread.
    private let raftLoops: MultiThreadedEventLoopGroup?
    let clientLoops = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    let readers: ReadScheduler
    let leaders = LeaderMonitor()
    let leaseTimer = LeaseTimer()
    /// Signalled after a commit, a change of leader, members, models or data files, and at least every
    /// `FolderWatch.silenceMax`.
    let activity = Activity()
    let httpPort = BoundPort()
    let gossip: GossipDriver
    let clock: SystemClock
    /// The cluster-corrected clock, used by everything except Raft.
    let clusterClock: ClusterClock
    private let trustedClock: TrustedClock
    let transport: TCPTransport
    let certificates: CertificateReloader
    private let threads: Threads
    private let logger: Logger

    /// - Parameter replicated: The configuration in the state machine, or nil if none has been applied yet.
    init(
        configuration: ServeConfiguration, directory: DataDirectory, store: MemoryStore,
        models: NodeModels, reranking: NodeReranker, judge: NodeJudge, replicated: Configuration?,
        certificates: CertificateReloader, logger: Logger
    ) throws {
        self.configuration = configuration
        self.directory = directory
        self.store = store
        self.models = models
        self.reranking = reranking
        self.judge = judge
        self.certificates = certificates
        self.logger = logger
        readers = try ReadScheduler(threads: Self.readThreadCount)
        gossip = Self.makeGossipDriver(
            configuration, disk: directory.logDisk, loop: clientLoops.next(), logger: logger)
        for warning in directory.moveWarnings(replicated: replicated) { logger.warning("\(warning)") }
        raftLoops = configuration.listen == nil ? nil : MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let loop = (raftLoops ?? clientLoops).next()
        clock = SystemClock(timerLoop: loop)
        let agreed = store.agreedTime()
        clusterClock = ClusterClock(
            base: clock, last: agreed.agreedRound > 0 ? agreed.nanoseconds : nil,
            probation: ClockProbation.read(from: directory.logDisk))
        threads = try Threads(coreLoop: loop)
        trustedClock = TrustedClock(
            clusterClock, agreed: agreed, configuration, disk: directory.logDisk, queue: threads.marks, logger: logger)
        let runs = try Self.beginRun(disk: directory.logDisk, queue: threads.marks, logger: logger)
        transport = TCPTransport(
            nodeID: NodeID(configuration.nodeID), clusterID: configuration.clusterIDBytes,
            incarnation: directory.identity.incarnation, advertised: configuration.bootstrap.address,
            committed: replicated ?? configuration.bootstrap.configuration,
            joinedIdentity: configuration.bootstrap.identity, initialMembers: directory.initialMembers,
            addressBook: directory.addressBook, runs: runs,
            security: certificates.forNodes, eventLoop: loop, options: configuration.transportOptions, logger: logger)
        // Connect to all current members, not only the initial ones, so that each can check whether this data directory
        // was replaced by an older copy.
        if let replicated { transport.updatePeers(following: replicated) }
    }

    /// Records this process start (a run) in the data directory's run history. Peers remember the runs that they have
    /// seen, so they can detect a copy of the directory that lacks this one.
    private static func beginRun(disk: PosixDisk, queue: ThreadQueue, logger: Logger) throws -> PeerRuns {
        let met = try PeerMarks.read(disk: disk)
        let own = try RunHistory.begin(disk: disk) { UInt64.random(in: 1 ... .max) }
        return PeerRuns(own: own, peerMarks: met) { marks in
            queue.submit {
                do throws(DiskError) { try marks.write(disk: disk) } catch {
                    logger.warning(
                        """
                        cannot save the peers' restart history, so after a restart this node may not detect a peer \
                        that was rolled back: \(error)
                        """
                    )
                }
            }
        }
    }

    func makeNode(
        _ started: RecoveredNode, machine: MemoryMachine, ending: StopSignal, logger: Logger
    ) throws -> RaftNode {
        var coreOptions = directory.storage.budget.fit(configuration.coreOptions)
        coreOptions.incarnation = directory.identity.incarnation
        let applied = try NodeRecovery.configuration(of: machine.appliedPosition())?.configuration
        let members = (applied ?? configuration.bootstrap.configuration).members
        return RaftNode(
            started: started, nodeID: NodeID(configuration.nodeID),
            configuration: configuration.bootstrap.configuration,
            coreOptions: coreOptions, options: directory.storage.budget.fit(configuration.nodeOptions),
            queues: threads.queues, clock: clock,
            transport: transport, machine: machine, seed: UInt64.random(in: .min ... .max),
            run: try RunCounter.next(disk: directory.logDisk, incarnation: directory.identity.incarnation),
            gauges: directory.storage.makeGauges(isAlone: members.count == 1, logger: logger),
            observers: RaftNode.Observers(
                configurationChanged: { [transport] in transport.updatePeers(following: $0) },
                configurationCommitted: { [transport] in transport.updateAdmission(committed: $0) },
                removed: { ending.end(.removed) },
                rollbackDetected: { ending.exitImmediately("\($0)", isFinal: true) },
                storageChanged: { [path = directory.logDisk.path] in Self.logDiskSpace($0, of: path, logger) },
                leadershipChanged: { [activity] in activity.signal() }),
            fail: { ending.exitImmediately($0) })
    }

    private static func logDiskSpace(_ space: DiskSpace, of path: String, _ logger: Logger) {
        guard space.isLow else {
            return logger.notice("the disk of \(path) has enough free space again: new writes are accepted")
        }
        if space.refusal != nil {
            return logger.warning("the disk of \(path) \(space.problem), so new writes are refused")
        }
        logger.warning("the disk of \(path) has too little free space for new writes: \(space.summary)")
    }

    func makeService(_ node: RaftNode, _ ending: StopSignal) -> ReplicatedMemoryService {
        let nodeContext = NodeContext(
            nodeID: configuration.nodeID, clusterName: configuration.clusterName,
            tickMilliseconds: configuration.tickMilliseconds, commandBytesMax: directory.storage.budget.commandBytesMax,
            startedNanoseconds: clock.monotonicNanoseconds(), clock: clusterClock, stopSignal: ending,
            storage: directory.storage, certificates: certificates, transport: transport, leaders: leaders,
            logSyncs: directory.logSyncs, activity: activity, logger: logger)
        return ReplicatedMemoryService(node: node, store: store, readers: readers, context: nodeContext)
    }

    /// Starts the node's background jobs. Those that use the store wait until it is readable.
    func startJobs(
        _ service: ReplicatedMemoryService, _ node: RaftNode, _ federation: Federation?, _ clockSync: ClockSyncJob,
        _ operations: MemoryOperations, logger: Logger
    ) -> [Task<Void, Never>] {
        let activity = activity
        store.observeCommits { activity.signal() }
        let migrator = makeRowMigrator(service, node, logger: logger)
        let addressUpdates = AddressUpdateJob(node: node, transport: transport, logger: logger)
        let folders = models.folders + [directory.logDisk.path, directory.storePath]
        let waitingJobs =
            storeJobs(service, node, federation, clockSync, logger: logger)
            + fleetJobs(service, node, operations, logger: logger)
        return [
            Task { await service.runWhenReadable(waitingJobs) },
            Task { await migrator.run() },
            Task { [trustedClock] in await trustedClock.run() },
            Task { await addressUpdates.run(activity) },
            Task { [certificates] in await certificates.run() },
            Task { [leaders, clusterClock] in await leaders.run(node, activity, clock: clusterClock) },
            Task { [reranking] in await reranking.run(activity, logger: logger) },
            Task { [judge] in await judge.run(activity) },
            Task { await FolderWatch.run(folders) { activity.signal() } },
            Task { await ResourceLimits().monitor(activity, logger: logger) },
            startSigningKeyRefresh(operations.authenticator),
        ]
    }

    /// Returns the jobs that read or write the store.
    private func storeJobs(
        _ service: ReplicatedMemoryService, _ node: RaftNode, _ federation: Federation?, _ clockSync: ClockSyncJob,
        logger: Logger
    ) -> [@Sendable () async -> Void] {
        let activity = activity
        let housekeeping = makeHousekeeping(service, node, logger: logger)
        let webhooks = makeWebhooks(service, node, logger: logger)
        let backlog = makeBacklog(service, node, logger: logger)
        let modelSync = ModelSyncJob(
            nodeID: configuration.nodeID, service: service, store: store, models: models, clock: clusterClock,
            logger: logger)
        let scrub = ScrubJob(
            node: node, service: service, store: store, dataDirectory: configuration.dataDirectory, logger: logger)
        return [
            { await clockSync.run() },
            { await housekeeping.run() },
            { await housekeeping.collectRecords() },
            { await webhooks.run(activity) },
            { [leaseTimer] in
                await leaseTimer.run(service, activity, isLeader: { node.status.role == .leader }, logger: logger)
            },
            { await federation?.run() },
            { await modelSync.run() },
            { await backlog?.run() },
            { await scrub.run() },
        ]
    }

    /// Keeps the signing keys of identity providers up to date. An idle node's activity is signalled often enough.
    private func startSigningKeyRefresh(_ authenticator: Authenticator) -> Task<Void, Never> {
        Task { [listener = activity.makeListener()] in
            repeat { authenticator.refreshSigningKeys() } while await listener.wait(atLeast: .milliseconds(250))
        }
    }

    /// Returns the jobs that do nothing outside a fleet, except to report a site that the flags name.
    private func fleetJobs(
        _ service: ReplicatedMemoryService, _ node: RaftNode, _ operations: MemoryOperations, logger: Logger
    ) -> [@Sendable () async -> Void] {
        let site = SiteJob(configuration: configuration, port: httpPort, node: node, service: service, logger: logger)
        let rounds = GossipJob(
            driver: gossip, operations: operations, service: service,
            save: { [disk = directory.logDisk, queue = threads.marks] records in
                queue.submit { GossipFile.write(records, to: disk, logger: logger) }
            })
        let shardJobs: @Sendable () async -> Void = { [listener = activity.makeListener()] in
            while service.fleet() == nil {
                guard await listener.wait(atLeast: .milliseconds(250)) else { return }
            }
            async let gossip: Void = rounds.run()
            async let settings: Void = FleetCoordinator(operations).followRoot { node.status.role == .leader }
            await MoveDriver(operations).run { node.status.role == .leader }
            _ = await (gossip, settings)
        }
        return [{ await site.run() }, shardJobs]
    }

    func makeHousekeeping(_ service: ReplicatedMemoryService, _ node: RaftNode, logger: Logger) -> Housekeeping {
        Housekeeping(
            service: service, intervalSeconds: configuration.collectSeconds,
            options: TimedRemoval.Options(
                archivesExpired: configuration.archivesOnCollect, archiveDaysMax: configuration.archiveDaysMax,
                step: RemovalStep(bytesMax: directory.storage.budget.removalStepBytes)),
            isLeader: { node.status.role == .leader }, clock: clusterClock, trustedClock: trustedClock, logger: logger)
    }

    func makeRowMigrator(_ service: ReplicatedMemoryService, _ node: RaftNode, logger: Logger) -> RowMigrator {
        RowMigrator(
            service: service, store: store, clock: clusterClock, isLeader: { node.status.role == .leader },
            logger: logger)
    }

    func makeClockSyncJob(_ service: ReplicatedMemoryService, _ node: RaftNode, logger: Logger) -> ClockSyncJob {
        ClockSyncJob(
            service: service, store: store, voters: { node.status.configuration.voters.map(\.rawValue).sorted() },
            save: { [disk = directory.logDisk, queue = threads.marks] probation in
                queue.submit {
                    do throws(DiskError) { try probation.write(to: disk) } catch {
                        logger.warning(
                            """
                            cannot save how long this node must still wait before it trusts its clock again, so the \
                            wait may start over after a restart: \(error)
                            """
                        )
                    }
                }
            }, logger: logger)
    }

    /// Returns nil if embeddings are off on this node.
    func makeBacklog(_ service: ReplicatedMemoryService, _ node: RaftNode, logger: Logger) -> EmbeddingBacklog? {
        guard !models.isOff else { return nil }
        return EmbeddingBacklog(
            service: service, store: store, models: models, isLeader: { node.status.role == .leader },
            members: { node.status.configuration.members.map(\.id.rawValue) }, clock: clusterClock, logger: logger)
    }

    func makeWebhooks(_ service: ReplicatedMemoryService, _ node: RaftNode, logger: Logger) -> WebhookDispatcher {
        WebhookDispatcher(
            service: service, isLeader: { node.status.role == .leader }, loops: clientLoops,
            counters: service.context.webhooks,
            clock: clusterClock, logger: logger)
    }

    /// Returns nil if no federation peers are configured.
    func makeFederation(_ service: ReplicatedMemoryService, _ node: RaftNode, logger: Logger) -> Federation? {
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
        _ service: ReplicatedMemoryService, _ node: RaftNode, _ federation: Federation?, _ clockSync: ClockSyncJob,
        listener: HTTPServerOptions, logger: Logger
    ) -> MemoryAPI {
        let membership = MembershipService(
            backend: NodeMembershipBackend(
                node: node, store: store, clock: clock, tickMilliseconds: configuration.tickMilliseconds,
                electionTimeoutMilliseconds: configuration.electionTimeoutMilliseconds,
                addressBook: directory.addressBook),
            clusterName: configuration.clusterName, nodeID: configuration.nodeID)
        let frontService: any MemoryService =
            if let federation { federation.waitingForPeers(service) } else { service }
        var options = OperationOptions(
            clockNanoseconds: { [clusterClock] in clusterClock.wallNanoseconds() },
            clockSynchronization: clockSync,
            timeToLive: configuration.timeToLive, archivesOnCollect: configuration.archivesOnCollect,
            auth: configuration.effectiveAuthOptions,
            removalStepBytes: directory.storage.budget.removalStepBytes, logger: logger)
        // Each watcher holds a connection, and other requests need some too.
        options.watchersMax = min(options.watchersMax, listener.connectionsMax / 2)
        options.unreadiness = { [certificates] in
            certificates.hasExpired ? .certificateExpired : await service.unreadiness()
        }
        options.leaseTimer = leaseTimer
        options.shardAddresses = gossip
        options.sharedIndex = configuration.sharedIndex?.client()
        options.fleetTransport = HTTPFleetTransport(
            certificates: configuration.security?.nodeFiles?.directory, loops: clientLoops)
        options.waitForNewModel = { [models, store, activity] in
            await models.waitForNewModel(in: store, waking: activity)
        }
        options.judge = { [judge] in await judge.judge }
        options.externalModels = { [models] in models.external }
        options.embeddingEnvironment = models.environment
        options.modelHint = { [models, store, isPersonal = configuration.personal != nil] in
            models.hint(for: store.modelState(), isPersonal: isPersonal)
        }
        let operations = MemoryOperations(
            service: frontService, cluster: membership,
            activeModel: { [models, store] in models.activeModel(in: store) },
            activeReranker: { [reranking] in reranking.service },
            options: options,
            peers: federation.map {
                FederationInfo(quorumWrites: $0.options.quorumWrites, health: $0.health, storeID: $0.storeID)
            })
        let backups = NodeBackups(
            store: store, applyQueue: threads.queues.apply, context: service.context, logger: logger)
        let traces = TraceLog(logger: logger) {
            let status = node.status
            return (status.term.rawValue, status.leader?.rawValue)
        }
        return MemoryAPI(
            operations, backups: backups, browsers: configuration.browserRule, traces: traces, listener: listener)
    }

    /// Shuts down all components. Call it after the Raft node and the background jobs have stopped.
    func stop() async throws {
        await transport.stop()
        threads.stop()
        await readers.stop()
        store.close()
        try await models.release(allBut: [])
        try await reranking.service?.stop()
        try await clientLoops.shutdownGracefully()
        try await raftLoops?.shutdownGracefully()
    }
}

/// The serial queues of a real node. The Raft core runs on an event loop, and every other queue has its own thread.
private struct Threads {
    let queues: RaftNode.Queues
    /// Writes the record of the peers' restarts, the clock probation and the trusted time to disk.
    let marks: ThreadQueue
    private let threads: [ThreadQueue]

    init(coreLoop: any EventLoop) throws {
        threads = try ["log", "apply", "snapshot", "marks"].map { try ThreadQueue(name: "mneme-\($0)") }
        // Tools such as `top` and `perf` then show the names.
        for thread in threads { thread.submit { Thread.current.name = thread.name } }
        queues = RaftNode.Queues(
            core: EventLoopQueue(eventLoop: coreLoop), log: threads[0], apply: threads[1], background: threads[2])
        marks = threads[3]
    }
    func stop() { for thread in threads { thread.stop() } }
}
