import Client
import Foundation
import NIOCore
import NIOPosix

/// Stands between the nodes of a cluster and does to their messages what it is told to, for each direction of each
/// pair.
///
/// Every node is known to the others by an address of this proxy. Who dialled is read from the first bytes of a
/// connection, or known by its port where each pair has one. The proxy runs on one event loop and leaves client
/// traffic alone.
public final class FaultProxy: Sendable {
    private let group: MultiThreadedEventLoopGroup
    private let core: NIOLoopBoundBox<ProxyCore>
    let eventLoop: any EventLoop

    /// - Parameter seed: of the dice that decide which messages are lost.
    public init(dialect: PeerDialect, seed: UInt64) {
        group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let loop = group.next()
        eventLoop = loop
        core = NIOLoopBoundBox.makeBoxSendingValue(
            ProxyCore(dialect: dialect, dice: Dice(seed: seed, stream: "proxy"), loop: loop), eventLoop: loop)
    }

    /// Takes connections for the node at `place` and leads them to where it really listens.
    /// - Parameter sender: the one node that dials this port, if it is for a pair.
    public func listen(for place: Int, from sender: Int? = nil, port: Int, target: Endpoint) async throws(HarnessError)
    {
        let core = core
        let channel: any Channel
        do {
            channel = try await ServerBootstrap(group: eventLoop)
                .serverChannelOption(.backlog, value: 256)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
                .childChannelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        let connection = ProxyConnection(core: core.value, from: sender, to: place, target: target)
                        try channel.pipeline.syncOperations.addHandler(connection)
                    }
                }
                .bind(host: "127.0.0.1", port: port).get()
        } catch {
            throw HarnessError("the proxy cannot listen on port \(port): \(error)")
        }
        await run { $0.listeners.append(channel) }
    }

    /// Replaces the rules of the named links; the others stay.
    public func set(_ rules: [Link: LinkRule]) async { await run { $0.set(rules) } }

    func set(_ links: Set<Link>, _ rule: LinkRule) async {
        await set(Dictionary(uniqueKeysWithValues: links.map { ($0, rule) }))
    }

    /// Heals these links by ending their connections: what was still on its way, and would come late, is lost. Nodes dial
    /// anew at once.
    func renew(_ links: Set<Link>) async {
        await set(links, LinkRule(cut: .reset))
        await set(links, .open)
    }

    /// Harm done so far on these links.
    func disturbed(on links: Set<Link>) async -> Int {
        let counters = await counters()
        return links.reduce(0) { $0 + (counters[$1]?.disturbed ?? 0) }
    }

    public func healAll() async { await run { $0.set($0.rules.mapValues { _ in .open }) } }

    public func counters() async -> [Link: LinkCounters] { await run { $0.counters } }

    /// What the messages themselves proved wrong: two leaders of one term, a term that went back.
    public func violations() async -> [String] { await run { $0.wire.violations } }

    public func stop() async {
        await run { $0.stop() }
        // Nothing is left that could fail to end.
        try? await group.shutdownGracefully()
    }

    private func run<Result: Sendable>(_ body: @escaping @Sendable (ProxyCore) -> Result) async -> Result {
        let core = core
        return await withCheckedContinuation { continuation in
            eventLoop.execute { continuation.resume(returning: body(core.value)) }
        }
    }
}

/// The state behind the proxy. Lives on one event loop.
final class ProxyCore {
    let dialect: PeerDialect
    let loop: any EventLoop
    var dice: Dice
    var listeners: [any Channel] = []
    private(set) var rules: [Link: LinkRule] = [:]
    var counters: [Link: LinkCounters] = [:]
    var connections: [ObjectIdentifier: ProxyConnection] = [:]
    var wire = WireWatch()
    private var isStopped = false

    init(dialect: PeerDialect, dice: Dice, loop: any EventLoop) {
        self.dialect = dialect
        self.dice = dice
        self.loop = loop
    }

    func rule(_ link: Link) -> LinkRule {
        let rule = rules[link] ?? .open
        // A stream without messages cannot lose some of its bytes and go on; one direction of it is never alone either.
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
