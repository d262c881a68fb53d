import LegacySync
import Logging
import MnemeHTTPClient
import MnemeStore
import NIOCore
import Retry
import Service
import TLS

/// Replicates between this cluster and its federation peers: separate stores, either ai-memory v0.6.3 nodes or other
/// Mneme clusters, that speak the sync protocol of v0.6.3.
///
/// A change reaches a peer in these steps:
///
/// 1. When the write is applied, the state machine appends it to the change stream, a table of recent changes.
/// 2. On the leader, the peer's `PeerReplicator` reads it and converts it to a `PushItem`.
/// 3. `PushPlanner` adds the precautions that the merge rules of v0.6.3 require.
/// 4. `PushDelivery` posts it to `/api/v1/sync/push` through `PeerClient` and `PeerConnection`.
/// 5. `PeerProgressRecorder` commits the peer's new position to the Raft log.
/// 6. On the node that received the write, `QuorumGate` sees that position in `PeerProgressMonitor` and releases the
///    response.
///
/// In the other direction, `PeerCatchUp` pulls the peer's changes periodically. The push and pull tasks run only while
/// this node is the leader. `SameClusterCheck` ensures that a node of this cluster never counts as a peer.
public final class Federation: Sendable {
    private static let leadershipPoll = Duration.milliseconds(50)

    public let options: FederationOptions
    let monitor: PeerProgressMonitor
    public let health = PeerHealth()
    /// Identifies this cluster to other Mneme stores; nil until the cluster has an identity.
    public let storeID: @Sendable () -> String?
    private let service: any MemoryService
    private let leadsSince: @Sendable () -> UInt64?
    private let tls: TLSContext
    private let loops: any EventLoopGroup
    private let clock: any TimeSource
    private let logger: Logger

    /// Creates the federation and starts observing peer progress in `store`. Call `run` to start replication.
    /// - Parameter leadsSince: Returns the index of the first log entry of this node's term as leader, or nil if it is
    ///   not the leader.
    public init(
        options: FederationOptions, service: any MemoryService, store: MemoryStore,
        storeID: @escaping @Sendable () -> String? = { nil }, leadsSince: @escaping @Sendable () -> UInt64?,
        tls: TLSContext, loops: any EventLoopGroup, clock: any TimeSource, logger: Logger
    ) {
        self.options = options
        self.service = service
        self.storeID = storeID
        self.leadsSince = leadsSince
        self.tls = tls
        self.loops = loops
        self.clock = clock
        self.logger = logger
        monitor = PeerProgressMonitor(loops: loops)
        store.observePeers { [monitor] in monitor.update($0) }
    }

    /// Wraps `base` so that each write waits for a quorum of peers before it returns.
    public func waitingForPeers(_ base: some MemoryService) -> any MemoryService {
        FederatedService(base: base, gate: QuorumGate(options: options, monitor: monitor))
    }

    /// Replicates with the peers whenever this node is the leader, until the task is cancelled.
    public func run() async {
        logger.notice("federation sends the memories of every namespace to the peers, but no records, keys or history")
        while !Task.isCancelled {
            if let index = leadsSince() { await runAsLeader(since: index) }
            await Task.pause(for: Self.leadershipPoll)
        }
    }

    /// Runs the push and pull tasks of every peer until this node loses leadership.
    private func runAsLeader(since index: UInt64) async {
        let recorder = PeerProgressRecorder(service: service, clock: clock, logger: logger)
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await recorder.run() }
            for peer in options.peers {
                group.addTask { await self.makeReplicator(peer, recorder, since: index).run() }
                group.addTask { await self.catchUp(with: peer, recorder) }
            }
            while leadsSince() != nil, !Task.isCancelled { await Task.pause(for: Self.leadershipPoll) }
            group.cancelAll()
        }
    }

    private func makeReplicator(
        _ peer: PeerURL, _ recorder: PeerProgressRecorder, since index: UInt64
    ) -> PeerReplicator {
        let connection = PeerConnection(peer, options: options, tls: tls, loops: loops)
        let check = SameClusterCheck(connection, service)
        let context = context(of: peer) { request async throws(ExchangeError) in
            try check.beforePush()
            let response = try await connection.send(request)
            if request.method == "POST" { try await check.afterPush(response) }
            return response
        }
        return PeerReplicator(
            peer: context, startChange: Change.number(index: index) - 1, options: options, monitor: monitor,
            recorder: recorder,
            health: health, clock: clock, logger: logger)
    }

    private func catchUp(with peer: PeerURL, _ recorder: PeerProgressRecorder) async {
        let connection = PeerConnection(peer, options: options, tls: tls, loops: loops)
        let context = context(of: peer) { request async throws(ExchangeError) in try await connection.send(request) }
        await PeerCatchUp(context).run(options, recorder: recorder, health: health, logger: logger)
    }

    private func context(of peer: PeerURL, transport: @escaping PeerClient.Transport) -> PeerContext {
        PeerContext(
            address: peer.text,
            client: PeerClient(quorumTimeoutMilliseconds: options.quorumTimeoutMilliseconds, transport: transport),
            sender: options.sender, service: service, storeID: storeID,
            nowNanoseconds: { [clock] in clock.wallNanoseconds() }, notice: { [logger] in logger.notice("\($0)") })
    }
}
