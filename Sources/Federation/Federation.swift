/// The stores of v0.6.3 beside this one: the leader of the cluster tells them and reads them, every node waits for
/// them.
///
/// The tasks for each peer run only while this node leads. Another node of this cluster must never count as a peer,
/// because it is not another store.
import Exchange
import JSON
import Logging
import NIOCore
import Raft
import Service
import StateMachine
import TLS

public final class Federation: Sendable {
    public let options: FederationOptions
    let watch: StandingWatch
    public let health = PeerHealth()
    private let service: any MemoryService
    private let leadsSince: @Sendable () -> UInt64?
    private let tls: TLSContext
    private let loops: any EventLoopGroup
    private let clock: any Clock
    private let logger: Logger

    /// - Parameter leadsSince: the index of the first entry of this node's term as leader; nil while it does not lead.
    public init(
        options: FederationOptions, service: any MemoryService, store: MemoryStore,
        leadsSince: @escaping @Sendable () -> UInt64?,
        tls: TLSContext, loops: any EventLoopGroup, clock: any Clock, logger: Logger
    ) {
        self.options = options
        self.service = service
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
                group.addTask { await self.makeCatchUp(peer, notes).run() }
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
        let (service, timeout) = (service, max(1_000, options.quorumTimeoutMilliseconds))
        let delivery = PeerDelivery(
            sender: options.sender, nowNanoseconds: { [clock] in clock.wallNanoseconds() },
            post: { (body, key, itemsCount) async throws(ExchangeError) in
                try sibling.beforePush()
                // v0.6.3 writes items one by one.
                let answer = try await connection.send(
                    "POST", "/api/v1/sync/push", body: body, key: key,
                    timeoutMilliseconds: timeout + Int64(itemsCount) * 20)
                try await sibling.afterPush(answer)
                return answer
            },
            related: { item in await Self.related(to: item, service) })
        return PeerTeller(
            address: peer.text, startChange: Change.number(index: index) - 1, options: options, service: service,
            delivery: delivery,
            watch: watch, notes: notes,
            health: health, clock: clock, logger: logger)
    }

    private func makeCatchUp(_ peer: PeerURL, _ notes: PeerNotes) -> PeerCatchUp {
        PeerCatchUp(
            address: peer.text, options: options,
            connection: PeerConnection(peer, options: options, tls: tls, loops: loops), service: service, notes: notes,
            health: health, clock: clock, logger: logger)
    }

    /// What a peer lacks that cannot take an item.
    private static func related(to item: PushItem, _ service: any MemoryService) async -> [PushItem] {
        do throws(ServiceError) {
            return try await service.read { (reader) throws(StoreError) in try reader.related(to: item) }
        } catch {
            return []
        }
    }
}

extension StoreReader {
    /// Of a link both memories, of a standard its memory, of a memory that was made anew its links, of one that is archived
    /// what it was.
    fileprivate func related(to item: PushItem) throws(StoreError) -> [PushItem] {
        let value: JSONValue
        do throws(JSONError) { value = try JSONValue.parse(item.json) } catch { return [] }
        let change = Change(number: item.change, kind: item.kind, id: item.id)
        if item.list == .archives {
            return try archivedMemory(id: item.id).map { [.memory($0, change)] } ?? []
        }
        if item.list == .memories {
            return try links(of: item.id).map { link in
                .link(
                    LinkRow(
                        key: LinkKey(sourceID: link.sourceID, targetID: link.targetID, relation: link.relation),
                        createdAt: link.createdAt, validUntil: nil), change)
            }
        }
        var found: [PushItem] = []
        for field in ["source_id", "target_id", "standard_id"] {
            guard let id = value[field]?.stringValue, let memory = try memory(id: id) else { continue }
            found.append(.memory(memory, change))
        }
        return found
    }
}
