import Logging
/// The stores of v0.6.3 beside this one: the leader of the cluster tells them and reads them, every node waits for
/// them.
///
/// The tasks for each peer run only while this node leads. Another node of this cluster must never count as a peer,
/// because it is not another store.
import MnemeHTTPClient
import NIOCore
import Service
import StateMachine
import TLS

public final class Federation: Sendable {
    public let options: FederationOptions
    let watch: StandingWatch
    public let health = PeerHealth()
    /// Identifies this cluster to other Mneme stores; nil until the cluster has an identity.
    public let storeID: @Sendable () -> String?
    private let service: any MemoryService
    private let leadsSince: @Sendable () -> UInt64?
    private let tls: TLSContext
    private let loops: any EventLoopGroup
    private let clock: any TimeSource
    private let logger: Logger

    /// - Parameter leadsSince: the index of the first entry of this node's term as leader; nil while it does not lead.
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
        watch = StandingWatch(loops: loops)
        store.observePeers { [watch] in watch.update($0) }
    }

    /// The same service, but its writes are answered only when enough peers have them.
    public func waitingForPeers(_ base: some MemoryService) -> any MemoryService {
        FederatedService(base: base, gate: QuorumGate(options: options, watch: watch))
    }

    /// Until the task is cancelled.
    public func run() async {
        var hasSaid = false
        while !Task.isCancelled {
            if let index = leadsSince() {
                if service.featureLevel() >= FeatureLevel.changes {
                    await lead(since: index)
                } else if !hasSaid {
                    hasSaid = true
                    logger.notice(
                        "peers are told nothing, and no write waits for them, until every member runs this build")
                }
            }
            await pause()
        }
    }

    /// Until this node leads no more.
    private func lead(since index: UInt64) async {
        let notes = PeerNotes(service: service, clock: clock, loops: loops, logger: logger)
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await notes.run() }
            for peer in options.peers {
                group.addTask { await self.makeTeller(peer, notes, since: index).run() }
                group.addTask { await self.catchUp(with: peer, notes) }
            }
            while leadsSince() != nil, !Task.isCancelled { await pause() }
            group.cancelAll()
        }
    }

    private func pause() async {
        do { try await Task.sleep(for: .milliseconds(50)) } catch { return }
    }

    private func makeTeller(_ peer: PeerURL, _ notes: PeerNotes, since index: UInt64) -> PeerTeller {
        let connection = PeerConnection(peer, options: options, tls: tls, loops: loops)
        let sibling = SiblingCheck(connection, service)
        let context = context(of: peer) { request async throws(ExchangeError) in
            try sibling.beforePush()
            let answer = try await connection.send(request)
            if request.method == "POST" { try await sibling.afterPush(answer) }
            return answer
        }
        return PeerTeller(
            peer: context, startChange: Change.number(index: index) - 1, options: options, watch: watch, notes: notes,
            health: health, clock: clock, logger: logger)
    }

    private func catchUp(with peer: PeerURL, _ notes: PeerNotes) async {
        let connection = PeerConnection(peer, options: options, tls: tls, loops: loops)
        let context = context(of: peer) { request async throws(ExchangeError) in try await connection.send(request) }
        await PeerCatchUp(context).run(options, notes: notes, health: health, logger: logger)
    }

    private func context(of peer: PeerURL, transport: @escaping PeerClient.Transport) -> PeerContext {
        PeerContext(
            address: peer.text,
            client: PeerClient(quorumTimeoutMilliseconds: options.quorumTimeoutMilliseconds, transport: transport),
            sender: options.sender, service: service, storeID: storeID,
            nowNanoseconds: { [clock] in clock.wallNanoseconds() })
    }
}
