import Client
import Foundation
import NIOCore
import NIOPosix
import Randomness

/// A TCP proxy that injects faults into the messages between nodes, separately for each direction of each pair.
///
/// Every node advertises an address of this proxy. The sender of a connection is identified from its first bytes, or
/// from the port if each pair has its own. The proxy runs on one event loop and does not carry client traffic.
public final class FaultProxy: Sendable {
    private let group: MultiThreadedEventLoopGroup
    private let core: NIOLoopBoundBox<ProxyCore>
    let eventLoop: any EventLoop

    /// - Parameters:
    ///   - seed: The seed for the random choice of which messages are affected.
    ///   - clusterSize: How many consecutive nodes form one Raft group, with terms of its own.
    public init(dialect: PeerDialect, seed: UInt64, clusterSize: Int = .max) {
        group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let loop = group.next()
        eventLoop = loop
        let rng = SplitMix64(seed: seed, stream: "proxy")
        core = NIOLoopBoundBox.makeBoxSendingValue(
            ProxyCore(dialect: dialect, clusterSize: clusterSize, rng: rng, loop: loop), eventLoop: loop)
    }

    /// Accepts connections for the node at `nodeIndex` and forwards them to `target`, where the node actually listens.
    /// - Parameter sender: The only node that connects to this port, if the port is dedicated to one pair.
    public func listen(
        for nodeIndex: Int, from sender: Int? = nil, port: Int, target: Endpoint
    ) async throws(HarnessError) {
        let core = core
        let channel: any Channel
        do {
            channel = try await ServerBootstrap(group: eventLoop)
                .serverChannelOption(.backlog, value: 256)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
                .childChannelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        let connection = ProxyConnection(core: core.value, from: sender, to: nodeIndex, target: target)
                        try channel.pipeline.syncOperations.addHandler(connection)
                    }
                }
                .bind(host: "127.0.0.1", port: port).get()
        } catch {
            throw HarnessError("the proxy cannot listen on port \(port): \(error)")
        }
        await run { $0.listeners.append(channel) }
    }

    /// Replaces the rules of the given links and leaves the other links unchanged.
    public func set(_ rules: [Link: LinkRule]) async { await run { $0.set(rules) } }

    func set(_ links: Set<Link>, _ rule: LinkRule) async {
        await set(Dictionary(uniqueKeysWithValues: links.map { ($0, rule) }))
    }

    /// Heals the links by resetting their connections, which discards delayed messages. The nodes reconnect
    /// immediately.
    func resetAndHeal(_ links: Set<Link>) async {
        await set(links, LinkRule(cut: .reset))
        await set(links, .open)
    }

    /// Returns the number of messages and connections that faults have affected on these links so far.
    func disturbed(on links: Set<Link>) async -> Int {
        let counters = await counters()
        return links.reduce(0) { $0 + (counters[$1]?.disturbed ?? 0) }
    }

    /// Removes the faults from all links.
    public func healAll() async { await run { $0.set($0.rules.mapValues { _ in .open }) } }

    public func counters() async -> [Link: LinkCounters] { await run { $0.counters } }

    /// Returns the Raft violations seen on the wire: two leaders in one term, or a term that decreased.
    public func violations() async -> [String] { await run { $0.wires.values.flatMap(\.violations) } }

    public func stop() async {
        await run { $0.stop() }
        // A shutdown error does not matter, because all channels are already closed.
        try? await group.shutdownGracefully()
    }

    private func run<Result: Sendable>(_ body: @escaping @Sendable (ProxyCore) -> Result) async -> Result {
        let core = core
        return await withCheckedContinuation { continuation in
            eventLoop.execute { continuation.resume(returning: body(core.value)) }
        }
    }
}

/// The state of `FaultProxy`, confined to its event loop.
final class ProxyCore {
    let dialect: PeerDialect
    let clusterSize: Int
    let loop: any EventLoop
    var rng: SplitMix64
    var listeners: [any Channel] = []
    private(set) var rules: [Link: LinkRule] = [:]
    var counters: [Link: LinkCounters] = [:]
    var connections: [ObjectIdentifier: ProxyConnection] = [:]
    /// The monitor of each Raft group.
    var wires: [Int: WireMonitor] = [:]
    private var isStopped = false

    init(dialect: PeerDialect, clusterSize: Int, rng: SplitMix64, loop: any EventLoop) {
        self.dialect = dialect
        self.clusterSize = clusterSize
        self.rng = rng
        self.loop = loop
    }

    func rule(_ link: Link) -> LinkRule {
        let rule = rules[link] ?? .open
        // A stream without message boundaries cannot lose bytes and continue, so any cut holds or resets both
        // directions.
        guard !dialect.hasMessages else { return rule }
        let back = rules[Link(link.to, link.from)] ?? .open
        if rule.cut == .reset || back.cut == .reset { return LinkRule(cut: .reset) }
        return rule.cut != .open || back.cut != .open ? LinkRule(cut: .hold) : rule
    }

    func set(_ changes: [Link: LinkRule]) {
        for (link, rule) in changes { rules[link] = rule }
        for connection in Array(connections.values) { connection.ruleChanged() }
    }

    func stop() {
        isStopped = true
        for listener in listeners { listener.close(promise: nil) }
        for connection in Array(connections.values) { connection.end() }
    }
}
